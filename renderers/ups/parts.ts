/** NUT's files: upsmon with the script that starts the shutdown, and the driver and upsd on the node with the cable. */
import {
  serviceLabPath,
  template,
  noEffect,
  type HostAction,
  type Part,
  type PartTask,
  type ManagedFile,
  type FileContent,
  type SecretPlaceholder,
} from '../renderer.ts'
import { tcpListenProbe } from '../shared/network/probes.ts'
import { renderPowerParts } from '../shared/power/power-parts.ts'
import {
  hostPart,
  plainFile,
  unitFile,
  stopAndDisableActions,
  unitActiveProbe,
  enableAndRestartActions,
} from '../shared/units/systemd.ts'
import { defineProbe, defineFile } from '../shared/model/defaults.ts'
import { layers } from '../shared/model/part.ts'
import { nutPort, type UpsMonitorSettings, type UpsServerSettings, type UpsSettings } from './settings.ts'
import handleEvent from './handle-event.sh'
import nutConf from './nut.conf.njk'
import upsmonConf from './upsmon.conf.njk'
import upsschedConf from './upssched.conf.njk'
import { grantDeviceAccess, type DeviceAccess } from './device-access.ts'
import upsConf from './ups.conf.njk'
import upsdConf from './upsd.conf.njk'
import upsdUsers from './upsd.users.njk'

const nutMonitorUnit = 'nut-monitor.service'
const shutdownTriggerUnit = 'quorate-battery-shutdown.path'

const nutDriverUnit = 'nut-driver@ups.service'
const nutServerUnit = 'nut-server.service'

/** Never before the shutdown program, which upsmon must be able to start. */
const layer = layers.nameServices
const origin = serviceLabPath('ups')

export function renderUpsParts(_node: string, { monitor, server, power }: UpsSettings): readonly Part[] {
  const parts = power === null ? [] : [...renderPowerParts('ups', power)]
  if (monitor !== null) parts.push(monitorPart(monitor, server !== null))
  if (server !== null) parts.push(serverPart(server))
  return parts
}

function monitorPart(monitor: UpsMonitorSettings, hasCable: boolean): Part {
  const removalActions: readonly HostAction[] = [
    ...(hasCable ? [] : [{ unit: shutdownTriggerUnit, do: 'stop' } as const]),
    ...stopAndDisableActions(nutMonitorUnit),
    // It starts NUT's units even if they are disabled.
    { unit: 'nut.target', do: 'disable' },
  ]
  return {
    ...hostPart('ups.monitor', renderNutMonitorFiles(monitor, hasCable), removalActions),
    layer,
    afterwards: 'the node does not shut down on battery',
    needs: { packages: { 'nut-client': '/sbin/upsmon' }, directories: [] },
    probe: [unitActiveProbe(nutMonitorUnit, 10)],
    task: contactTask(monitor, hasCable),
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

const script = '/etc/nut/quorate-handle-event'
const events = ['ONBATT', 'ONLINE', 'LOWBATT', 'FSD', 'COMMBAD', 'COMMOK']
const restartMonitor: HostAction[] = [{ unit: 'nut.target', do: 'enable' }, ...enableAndRestartActions(nutMonitorUnit)]

function renderNutMonitorFiles(monitor: UpsMonitorSettings, hasCable: boolean): readonly ManagedFile[] {
  const { ups, user, secret, shutdownAfterSeconds: seconds } = monitor
  const login = { ups, user, password: nutPasswordPlaceholder(secret), role: hasCable ? 'primary' : 'secondary' }
  const monitorConf = template(upsmonConf, { ...login, script, events, isFed: seconds !== null })
  const files = [
    unitFile(origin, `${nutMonitorUnit}.d/quorate.conf`, formatMonitorDropIn(!hasCable), restartMonitor),
    ...(hasCable ? [] : [unitFile(origin, shutdownTriggerUnit, trigger, restartMonitor)]),
    nutConfigFile('nut.conf', template(nutConf, { mode: hasCable ? 'netserver' : 'netclient' }), restartMonitor),
    nutConfigFile('upsmon.conf', monitorConf, restartMonitor),
  ]
  if (seconds === null) return files
  return [
    ...files,
    // upssched reads its file at each event, so a running timer is not disturbed.
    nutConfigFile('upssched.conf', template(upsschedConf, { script, seconds }), []),
    { ...plainFile(origin, script, handleEvent.text), mode: '0755' },
  ]
}

/**
 * upsmon exits with 0 after SHUTDOWNCMD and must then stay stopped, because a start removes /etc/killpower. A flag
 * that upsmon has not written would make it run without one.
 */
const formatMonitorDropIn = (hasTrigger: boolean) => `[Unit]
StartLimitIntervalSec=0
${hasTrigger ? `Wants=${shutdownTriggerUnit}\n` : ''}
[Service]
ExecStartPre=/bin/rm -f /etc/killpower /run/nut/quorate-on-battery
Restart=on-failure
RestartSec=5
`

/** Not on the node with the cable, whose upsmon must first write /etc/killpower. */
const trigger = `[Unit]
Description=Watch for the decision to shut down on battery
PartOf=${nutMonitorUnit}

[Path]
PathExists=/run/nut/quorate-shut-down
`

/**
 * Must be deployed and removed in one step with the monitor's nut.conf. With Debian's MODE=none, `upsmon -K` succeeds,
 * so the nutshutdown hook would switch off the UPS in ups.conf at every reboot.
 */
function serverPart(server: UpsServerSettings): Part {
  const removalActions = [nutServerUnit, nutDriverUnit].flatMap(stopAndDisableActions)
  const title = `NUT has the driver ${server.driver}`
  return {
    ...hostPart('ups.server', renderNutServerFiles(server), removalActions),
    layer,
    needs: { packages: { 'nut-server': '/sbin/upsd' }, directories: [] },
    // NUT has no command that only checks its configuration.
    check: [defineProbe({ title, run: ['test', '-x', nutDriverPath(server)] })],
    probe: [
      unitActiveProbe(nutServerUnit, 10),
      tcpListenProbe('upsd accepts connections', `${nutListenAddress(server)}:${nutPort}`),
    ],
  }
}

/**
 * The enumerator creates and restarts driver units whenever ups.conf changes, which a rollback could not undo.
 * Stopping the target frees the UPS from a driver that was set up by hand.
 */
const restartDriver: readonly HostAction[] = [
  ...stopAndDisableActions('nut-driver-enumerator.path'),
  ...stopAndDisableActions('nut-driver-enumerator.service'),
  { unit: 'nut-driver.target', do: 'stop' },
  ...enableAndRestartActions(nutDriverUnit),
]
const restartServer = enableAndRestartActions(nutServerUnit)

function renderNutServerFiles(server: UpsServerSettings): readonly ManagedFile[] {
  const roles = server.clients.length === 0 ? ['primary'] : ['primary', 'secondary']
  const users = roles.map((role) => ({ role, password: nutPasswordPlaceholder(`ups.${role}`) }))
  const access = grantDeviceAccess(server)
  const driverConf = template(upsConf, { ...server, options: access.options })
  return [
    unitFile(origin, nutDriverUnit, formatDriverUnit(server, access), restartDriver),
    unitFile(origin, `${nutServerUnit}.d/quorate.conf`, formatServerDropIn(server), restartServer),
    nutConfigFile('ups.conf', driverConf, [...restartDriver, ...restartServer]),
    nutConfigFile('upsd.conf', template(upsdConf, { address: nutListenAddress(server), port: nutPort }), restartServer),
    nutConfigFile('upsd.users', template(upsdUsers, { users }), restartServer),
  ]
}

export function nutListenAddress({ clients }: UpsServerSettings): string {
  return clients.length === 0 ? '127.0.0.1' : '0.0.0.0'
}

function nutDriverPath({ driver }: UpsServerSettings): string {
  return `/lib/nut/${driver}`
}

/** Unlike Debian's unit, it starts even if the UPS does not answer, and keeps trying. */
function formatDriverUnit(server: UpsServerSettings, { unitLines, driverArgs = [] }: DeviceAccess): string {
  return `[Unit]
Description=Network UPS Tools - driver of the UPS
Before=${nutServerUnit}
StartLimitIntervalSec=0

[Service]
${['Type=exec', ...unitLines].join('\n')}
ExecStart=${[nutDriverPath(server), ...driverArgs].join(' ')} -a ups -F
Restart=always
RestartSec=5

[Install]
WantedBy=nut.target
`
}

function formatServerDropIn({ clients }: UpsServerSettings): string {
  return `[Unit]
StartLimitIntervalSec=0

[Service]
Restart=on-failure
RestartSec=5
IPAddressDeny=any
IPAddressAllow=${['localhost', ...clients].join(' ')}
`
}

/** Only root and the user nut can read the file. */
function nutConfigFile(name: string, text: FileContent, acts: readonly HostAction[]): ManagedFile {
  const onChange = { ...noEffect, acts }
  return defineFile({ path: `/etc/nut/${name}`, mode: '0640', owner: 'root:nut', text, from: [origin], onChange })
}

/**
 * NUT's parser gives `"`, `\` and `#` a meaning inside quotation marks. upsmon sends the password to upsd without
 * them, where a space or `=` ends it.
 */
export function nutPasswordPlaceholder(secret: string): SecretPlaceholder {
  // An external server's password cannot be generated.
  const format = secret === 'ups.password' ? {} : ({ format: 'password' } as const)
  return { secret, kind: 'text', half: 'whole', without: String.raw`"\# =`, ...format }
}
