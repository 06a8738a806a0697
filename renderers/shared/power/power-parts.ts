/** The program and the units with which a node takes part in a shutdown and a startup. None runs when it is deployed. */
import { serviceLabPath, type Part } from '../../renderer.ts'
import { hostPart, plainFile, unitFile, daemonReloadAction } from '../units/systemd.ts'
import { powerFolder, type PowerSettings } from './power-settings.ts'
import ceph from './program/ceph.py'
import cluster from './program/cluster.py'
import guests from './program/guests.py'
import ha from './program/ha.py'
import host from './program/host.py'
import main from './program/main.py'
import powerOff from './program/power_off.py'
import problems from './program/problems.py'
import qemu from './program/qemu.py'
import record from './program/record.py'
import report from './program/report.py'
import shutdown from './program/shutdown.py'
import startup from './program/startup.py'
import stopGuests from './program/stop_guests.py'
import tasks from './program/tasks.py'
import ups from './program/ups.py'

const program = `/usr/bin/python3 -B ${powerFolder}/main.py`

const programFiles: Readonly<Record<string, string>> = {
  'ceph.py': ceph.text,
  'cluster.py': cluster.text,
  'guests.py': guests.text,
  'ha.py': ha.text,
  'host.py': host.text,
  'main.py': main.text,
  'power_off.py': powerOff.text,
  'problems.py': problems.text,
  'qemu.py': qemu.text,
  'record.py': record.text,
  'report.py': report.text,
  'shutdown.py': shutdown.text,
  'startup.py': startup.text,
  'stop_guests.py': stopGuests.text,
  'tasks.py': tasks.text,
  'ups.py': ups.text,
}

/** `service` is the one that deploys the part: power, or ups in a lab without it. */
export function renderPowerParts(service: string, settings: PowerSettings): readonly Part[] {
  const origin = serviceLabPath(service)
  const files = [
    ...Object.entries(programFiles).map(([name, text]) => plainFile(origin, `${powerFolder}/${name}`, text)),
    plainFile(origin, `${powerFolder}/settings.json`, `${JSON.stringify(settings, null, 2)}\n`),
    unitFile(origin, 'quorate-shutdown.service', shutdownService, []),
    ...(settings.ups === null ? [] : [unitFile(origin, 'quorate-battery-shutdown.service', batteryService, [])]),
    unitFile(origin, 'quorate-startup.service', formatStartupService(settings), []),
    unitFile(origin, 'multi-user.target.d/quorate-startup.conf', '[Unit]\nWants=quorate-startup.service\n', []),
  ]
  const packages = { python3: '/usr/bin/python3', 'iputils-ping': '/bin/ping' }
  const part = hostPart(`${service}.shutdown`, files, [daemonReloadAction])
  return [{ ...part, needs: { packages, directories: [] } }]
}

/** Without default dependencies, the unit outlasts the node's shutdown, and can force it if it hangs. */
const shutdownService = `[Unit]
Description=Shut down the lab
DefaultDependencies=no

[Service]
ExecStart=${program} shutdown
ExecStopPost=${program} stopped
KillMode=process
`

const batteryService = `[Unit]
Description=Shut down the lab, because the UPS is on battery
DefaultDependencies=no
FailureAction=poweroff

[Service]
ExecStart=${program} battery
RuntimeMaxSec=2h
`

/** With a UPS, the unit runs at every boot, to wait for mains power. */
const startupConditions = `ConditionPathExists=|/var/lib/quorate-power/record.json
ConditionPathExists=|/run/quorate-power/manual
`

/** The program extends the time limit while there is no quorum or no mains power. */
function formatStartupService(settings: PowerSettings): string {
  return `[Unit]
Description=Start the lab after a shutdown
After=pve-cluster.service pveproxy.service pvestatd.service pve-firewall.service pve-ha-crm.service pve-ha-lrm.service
Before=pve-guests.service
${settings.ups === null ? startupConditions : ''}
[Service]
Type=oneshot
ExecStart=${program} startup
ExecStopPost=${program} stopped
NotifyAccess=main
TimeoutStartSec=${settings.startupSeconds}
KillMode=process
`
}
