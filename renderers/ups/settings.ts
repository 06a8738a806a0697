/** Decides how each node reaches the UPS, and when its shutdown starts. The latter needs `lab.guestOrder`. */
import { hostSourceAddresses, selectHosts, serviceDefinition, type Lab, type PerHost, type Host } from '../renderer.ts'
import { firstIpInNetwork } from '../shared/network/attachments.ts'
import { powerSettingsByHost, type PowerSettings } from '../shared/power/power-settings.ts'
import { estimateShutdownSeconds } from '../shared/power/shutdown-time.ts'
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

export const nutPort = 3493

export function upsSettingsByHost(lab: Lab): PerHost<UpsSettings> {
  const service = upsDefinition(lab)
  if (service === null) return {}
  const poweredNodes = listFedNames(lab)
  const power = Object.hasOwn(lab.services, 'power') ? {} : powerSettingsByHost(lab)
  const delay = shutdownAfterSeconds(lab, service)
  const nodes = new Set([...poweredNodes, ...(service.host === undefined ? [] : [service.host]), ...Object.keys(power)])
  const byHost: Record<string, UpsSettings> = {}
  for (const node of [...nodes].toSorted()) {
    const isFed = poweredNodes.includes(node)
    const server = node === service.host ? serverSettings(lab, service) : null
    const timer = { shutdownAfterSeconds: isFed ? delay : null }
    const monitor = isFed || server !== null ? { ...monitorLogin(lab, service, node), ...timer } : null
    byHost[node] = { monitor, server, power: power[node] ?? null }
  }
  return byHost
}

function monitorLogin(lab: Lab, service: UpsService, node: string): Omit<UpsMonitorSettings, 'shutdownAfterSeconds'> {
  if (service.server !== undefined) {
    const { name = 'ups', address, port = nutPort, user } = service.server
    return { ups: `${name}@${address}:${port}`, user, secret: 'ups.password' }
  }
  if (node === service.host) return { ups: `ups@127.0.0.1:${nutPort}`, user: 'primary', secret: 'ups.primary' }
  const address = firstIpInNetwork(lab.hosts[service.host!]!, upsNetwork(lab, service))
  return { ups: `ups@${address}:${nutPort}`, user: 'secondary', secret: 'ups.secondary' }
}

function serverSettings(lab: Lab, service: UpsService): UpsServerSettings {
  const { driver = 'usbhid-ups', port = 'auto', options = {} } = service
  const all = { ...(driver === 'usbhid-ups' ? usbhidDelays(options['offdelay']) : {}), ...options }
  const sources = hostSourceAddresses(lab, listUpsClients(lab, service), upsNetwork(lab, service))
  return { driver, port, options: listDriverOptions(all), clients: sources.filter((address) => !address.includes(':')) }
}

/**
 * Many CyberPower models round both delays down to minutes, so the driver's offdelay of 20 s cuts the power at once.
 * The outlets come back on only if ondelay is the greater one (usbhid-ups(8)). Other drivers use other units, or exit
 * if they get these options.
 */
function usbhidDelays(offdelay: string | number | boolean = 60): Readonly<Record<string, number>> {
  return { offdelay: 60, ondelay: Math.max(60, Number(offdelay) || 0) + 60 }
}

/** POLLFREQ and HOSTSYNC in upsmon.conf, and the time until every node has joined the shutdown. */
const upsmonDelaySeconds = 20
/** Outlasts a self-test of the UPS, and the reclosing of a power line. */
export const minDefaultSeconds = 60

/** The default leaves half of the spare time for an aged battery, or for a second outage before it has recharged. */
export function shutdownAfterSeconds(lab: Lab, service: UpsService): number {
  if (service.shutdownAfter !== undefined) return parseUpsSeconds(service.shutdownAfter)
  const spareSeconds = parseUpsSeconds(service.batteryTime) - upsShutdownSeconds(lab)
  return Math.max(minDefaultSeconds, Math.floor(spareSeconds / 2 / 60) * 60)
}

export function upsShutdownSeconds(lab: Lab): number {
  return upsmonDelaySeconds + estimateShutdownSeconds(lab, listFedNames(lab))
}

export function parseUpsSeconds(duration: string): number {
  return Number.parseInt(duration, 10) * (duration.endsWith('h') ? 3600 : duration.endsWith('m') ? 60 : 1)
}

export function upsDefinition(lab: Lab): UpsService | null {
  return serviceDefinition<UpsService>(lab, 'ups')
}

/** Guests in a group are left out, because their node shuts them down. */
export function listFedNames(lab: Lab): readonly string[] {
  const hosts = selectHosts(lab, upsDefinition(lab)?.feeds ?? [])
  return hosts.filter(({ kind }) => kind === 'node').map(({ name }) => name)
}

/** Returns the nodes that connect to `host` over the network. */
export function listUpsClients(lab: Lab, { host }: UpsService): readonly Host[] {
  const clients = listFedNames(lab).filter((name) => name !== host)
  return clients.map((name) => lab.hosts[name]!)
}

export function upsNetwork(lab: Lab, { network }: UpsService): string {
  return network ?? lab.management.network
}
