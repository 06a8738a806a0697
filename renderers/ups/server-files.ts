/** The driver and upsd, on the node with the cable. */
import { serviceLabPath, template, type HostAction, type ManagedFile } from '../renderer.ts'
import { unitFile } from '../shared/units/script-part.ts'
import { stopAndDisableUnitActions } from '../shared/units/stop-and-disable.ts'
import { enableAndRestartActions } from '../shared/units/unit-actions.ts'
import { nutPort } from './definition.ts'
import { grantDeviceAccess, type DeviceAccess } from './device-access.ts'
import { nutConfigFile, nutPasswordPlaceholder } from './nut-file.ts'
import type { UpsServerSettings } from './settings.ts'
import upsConf from './ups.conf.njk'
import upsdConf from './upsd.conf.njk'
import upsdUsers from './upsd.users.njk'

export const nutDriverUnit = 'nut-driver@ups.service'
export const nutServerUnit = 'nut-server.service'

/**
 * The enumerator creates and restarts driver units whenever ups.conf changes, which a rollback could not undo.
 * Stopping the target frees the UPS from a driver that was set up by hand.
 */
const restartDriver: readonly HostAction[] = [
  ...stopAndDisableUnitActions('nut-driver-enumerator.path'),
  ...stopAndDisableUnitActions('nut-driver-enumerator.service'),
  { unit: 'nut-driver.target', do: 'stop' },
  ...enableAndRestartActions(nutDriverUnit),
]
const restartServer = enableAndRestartActions(nutServerUnit)

export function renderNutServerFiles(server: UpsServerSettings): readonly ManagedFile[] {
  const origin = serviceLabPath('ups')
  const roles = server.clients.length === 0 ? ['primary'] : ['primary', 'secondary']
  const users = roles.map((role) => ({ role, password: nutPasswordPlaceholder(`ups.${role}`) }))
  const access = grantDeviceAccess(server)
  return [
    unitFile(origin, nutDriverUnit, formatDriverUnit(server, access), restartDriver),
    unitFile(origin, `${nutServerUnit}.d/quorate.conf`, formatServerDropIn(server), restartServer),
    nutConfigFile('ups.conf', template(upsConf, { ...server, options: access.options }), [
      ...restartDriver,
      ...restartServer,
    ]),
    nutConfigFile('upsd.conf', template(upsdConf, { address: nutListenAddress(server), port: nutPort }), restartServer),
    nutConfigFile('upsd.users', template(upsdUsers, { users }), restartServer),
  ]
}

export function nutListenAddress({ clients }: UpsServerSettings): string {
  return clients.length === 0 ? '127.0.0.1' : '0.0.0.0'
}

export function nutDriverPath({ driver }: UpsServerSettings): string {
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
