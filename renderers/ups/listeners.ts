/**
 * upsd tells the state of the UPS without a login. Its unit's IPAddressAllow does not replace a firewall, because systemd
 * starts the unit anyway if it cannot install that filter (systemd.resource-control(5)).
 */
import { serviceLabPath, type Lab } from '../renderer.ts'
import type { Listener } from '../shared/model/listener.ts'
import { nutListenAddress } from './parts.ts'
import { nutPort, upsSettingsByHost } from './settings.ts'

export function listNutListeners(lab: Lab): readonly Listener[] {
  const at = serviceLabPath('ups', 'host')
  return Object.entries(upsSettingsByHost(lab)).flatMap(([host, { server }]): readonly Listener[] => {
    if (server === null) return []
    return [{ title: 'NUT', host, addresses: [nutListenAddress(server)], protocol: 'tcp', port: nutPort, at }]
  })
}
