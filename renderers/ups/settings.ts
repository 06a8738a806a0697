import { hostSourceAddresses, type Lab, type PerHost } from '../renderer.ts'
import { firstHostAddressInNetwork } from '../shared/network/host-address.ts'
import { powerSettingsByHost, type PowerSettings } from '../shared/power/power-settings.ts'
import { shutdownAfterSeconds } from './battery-time.ts'
import { listFedNodes, listUpsClients, nutPort, upsDefinition, upsNetwork } from './definition.ts'
import { listDriverOptions } from './driver-options.ts'
import type { UpsService } from './schema.ts'

export type UpsSettings = {
  /** Null on a node that the UPS does not feed, unless it has the cable. */
  readonly monitor: UpsMonitorSettings | null
  /** Set on the node with the cable. */
  readonly server: UpsServerSettings | null
  /** Set if this service deploys the shutdown program, because the lab has no power service. */
  readonly power: PowerSettings | null
}

export type UpsMonitorSettings = {
  /** NAME@ADDRESS:PORT */
  readonly ups: string
  readonly user: string
  /** The ID of the password. */
  readonly secret: string
  /** Null if the UPS does not feed the node, which then never shuts down. */
  readonly shutdownAfterSeconds: number | null
}

export type UpsServerSettings = {
  readonly driver: string
  readonly port: string
  /** Sorted by name. A flag has the value null. */
  readonly options: readonly { readonly name: string; readonly value: string | null }[]
  /** The addresses of the other nodes that connect. */
  readonly clients: readonly string[]
}

export function upsSettingsByHost(lab: Lab): PerHost<UpsSettings> {
  const service = upsDefinition(lab)
  if (service === null) return {}
  const poweredNodes = listFedNodes(lab).map(({ name }) => name)
  const power = Object.hasOwn(lab.services, 'power') ? {} : powerSettingsByHost(lab)
  const delay = shutdownAfterSeconds(lab, service)
  const nodes = new Set([...poweredNodes, ...(service.host === undefined ? [] : [service.host]), ...Object.keys(power)])
  const nodeSettings = (node: string): UpsSettings => {
    const [isFed, hasCable] = [poweredNodes.includes(node), node === service.host]
    return {
      monitor:
        isFed || hasCable ? { ...monitorLogin(lab, service, node), shutdownAfterSeconds: isFed ? delay : null } : null,
      server: hasCable ? serverSettings(lab, service) : null,
      power: power[node] ?? null,
    }
  }
  return Object.fromEntries([...nodes].toSorted().map((node) => [node, nodeSettings(node)]))
}

function monitorLogin(lab: Lab, service: UpsService, node: string): Omit<UpsMonitorSettings, 'shutdownAfterSeconds'> {
  if (service.server !== undefined) {
    const { name = 'ups', address, port = nutPort, user } = service.server
    return { ups: `${name}@${address}:${port}`, user, secret: 'ups.password' }
  }
  if (node === service.host) return { ups: `ups@127.0.0.1:${nutPort}`, user: 'primary', secret: 'ups.primary' }
  const address = firstHostAddressInNetwork(lab.hosts[service.host!]!, upsNetwork(lab, service))
  return { ups: `ups@${address}:${nutPort}`, user: 'secondary', secret: 'ups.secondary' }
}

function serverSettings(lab: Lab, service: UpsService): UpsServerSettings {
  const { driver = 'usbhid-ups', port = 'auto', options = {} } = service
  const all = { ...(driver === 'usbhid-ups' ? usbhidDelays(options['offdelay']) : {}), ...options }
  const sources = hostSourceAddresses(lab, listUpsClients(lab, service), upsNetwork(lab, service))
  return {
    driver,
    port,
    options: listDriverOptions(all),
    clients: sources.filter((address) => !address.includes(':')),
  }
}

/**
 * Many CyberPower models round both delays down to minutes, so the driver's offdelay of 20 s cuts the power at once.
 * The outlets come back on only if ondelay is the greater one (usbhid-ups(8)). Other drivers use other units, or exit
 * if they get these options.
 */
function usbhidDelays(offdelay: string | number | boolean = 60): Readonly<Record<string, number>> {
  return { offdelay: 60, ondelay: Math.max(60, Number(offdelay) || 0) + 60 }
}
