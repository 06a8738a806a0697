/** upsmon, with the timer and the script that start the shutdown. */
import { serviceLabPath, template, type HostAction, type ManagedFile } from '../renderer.ts'
import { plainFile, unitFile } from '../shared/units/script-part.ts'
import { enableAndRestartActions } from '../shared/units/unit-actions.ts'
import handleEvent from './handle-event.sh'
import { nutConfigFile, nutPasswordPlaceholder } from './nut-file.ts'
import nutConf from './nut.conf.njk'
import type { UpsMonitorSettings } from './settings.ts'
import upsmonConf from './upsmon.conf.njk'
import upsschedConf from './upssched.conf.njk'

export const nutMonitorUnit = 'nut-monitor.service'
export const shutdownTriggerUnit = 'quorate-battery-shutdown.path'

const script = '/etc/nut/quorate-handle-event'
const events = ['ONBATT', 'ONLINE', 'LOWBATT', 'FSD', 'COMMBAD', 'COMMOK']
const restart: readonly HostAction[] = [
  { unit: 'nut.target', do: 'enable' },
  ...enableAndRestartActions(nutMonitorUnit),
]

/**
 * upsmon exits with 0 after SHUTDOWNCMD and must then stay stopped, because a start removes /etc/killpower. A flag
 * that upsmon has not written would make it run without one.
 */
const formatDropIn = (hasTrigger: boolean) => `[Unit]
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

export function renderNutMonitorFiles(monitor: UpsMonitorSettings, hasCable: boolean): readonly ManagedFile[] {
  const origin = serviceLabPath('ups')
  const { ups, user, secret, shutdownAfterSeconds: seconds } = monitor
  const login = { ups, user, password: nutPasswordPlaceholder(secret), role: hasCable ? 'primary' : 'secondary' }
  const files = [
    unitFile(origin, `${nutMonitorUnit}.d/quorate.conf`, formatDropIn(!hasCable), restart),
    ...(hasCable ? [] : [unitFile(origin, shutdownTriggerUnit, trigger, restart)]),
    nutConfigFile('nut.conf', template(nutConf, { mode: hasCable ? 'netserver' : 'netclient' }), restart),
    nutConfigFile('upsmon.conf', template(upsmonConf, { ...login, script, events, isFed: seconds !== null }), restart),
  ]
  if (seconds === null) return files
  return [
    ...files,
    // upssched reads its file at each event, so a running timer is not disturbed.
    nutConfigFile('upssched.conf', template(upsschedConf, { script, seconds }), []),
    { ...plainFile(origin, script, handleEvent.text), mode: '0755' },
  ]
}
