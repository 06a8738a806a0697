import type { HostAction, Part, PartTask } from '../renderer.ts'
import { tcpListenProbe } from '../shared/network/listen-probe.ts'
import { renderPowerParts } from '../shared/power/power-parts.ts'
import { hostPart } from '../shared/units/script-part.ts'
import { stopAndDisableUnitActions } from '../shared/units/stop-and-disable.ts'
import { systemdUnitActiveProbe } from '../shared/units/unit-active-probe.ts'
import { defineProbe } from '../shared/model/defaults.ts'
import { nutPort } from './definition.ts'
import { nutMonitorUnit, renderNutMonitorFiles, shutdownTriggerUnit } from './monitor-files.ts'
import { nutDriverPath, nutDriverUnit, nutListenAddress, nutServerUnit, renderNutServerFiles } from './server-files.ts'
import type { UpsMonitorSettings, UpsServerSettings, UpsSettings } from './settings.ts'

export function renderUpsParts(_node: string, { monitor, server, power }: UpsSettings): readonly Part[] {
  return [
    ...(power === null ? [] : renderPowerParts('ups', power)),
    ...(monitor === null ? [] : [monitorPart(monitor, server !== null)]),
    ...(server === null ? [] : [serverPart(server)]),
  ]
}

/** Never before the shutdown program, which upsmon must be able to start. */
const layer = 2

function monitorPart(monitor: UpsMonitorSettings, hasCable: boolean): Part {
  const removalActions: readonly HostAction[] = [
    ...(hasCable ? [] : [{ unit: shutdownTriggerUnit, do: 'stop' } as const]),
    ...stopAndDisableUnitActions(nutMonitorUnit),
    // It starts NUT's units even if they are disabled.
    { unit: 'nut.target', do: 'disable' },
  ]
  return {
    ...hostPart('ups.monitor', renderNutMonitorFiles(monitor, hasCable), removalActions),
    layer,
    afterwards: 'the node does not shut down on battery',
    needs: { packages: { 'nut-client': '/sbin/upsmon' }, directories: [] },
    probe: [systemdUnitActiveProbe(nutMonitorUnit, 10)],
    task: contactTask(monitor, hasCable),
  }
}

/**
 * Must be deployed and removed in one step with the monitor's nut.conf. With Debian's MODE=none, `upsmon -K` succeeds,
 * so the nutshutdown hook would switch off the UPS in ups.conf at every reboot.
 */
function serverPart(server: UpsServerSettings): Part {
  const removalActions = [nutServerUnit, nutDriverUnit].flatMap(stopAndDisableUnitActions)
  const title = `NUT has the driver ${server.driver}`
  return {
    ...hostPart('ups.server', renderNutServerFiles(server), removalActions),
    layer,
    needs: { packages: { 'nut-server': '/sbin/upsd' }, directories: [] },
    // NUT has no command that only checks its configuration.
    check: [defineProbe({ title, run: ['test', '-x', nutDriverPath(server)] })],
    probe: [
      systemdUnitActiveProbe(nutServerUnit, 10),
      tcpListenProbe('upsd accepts connections', `${nutListenAddress(server)}:${nutPort}`),
    ],
  }
}

/** Only warns, because an unplugged UPS, or a rehearsal without one, must not block deployments. */
function contactTask({ ups }: UpsMonitorSettings, hasCable: boolean): PartTask {
  const help = hasCable ? `journalctl -u ${nutDriverUnit}` : `upsc ${ups}`
  const query = `timeout 10 sh -c 'until upsc "$0" ups.status; do sleep 1; done' "$1" >/dev/null 2>&1 || echo "$2"`
  const warning = `the UPS does not answer, so a power failure would not shut this node down: ${help}`
  const status = ['sh', '-c', query, 'sh', ups, warning]
  return { title: 'checking that the UPS answers', status, run: status, retry: status, help }
}
