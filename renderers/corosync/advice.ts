/** The links and timers that quorate recommends: as the defaults of a new lab, and as advice for an existing one. */
import {
  warningFinding,
  serviceLabPath,
  serviceDefinition,
  type Renderer,
  type Advice,
  type Lab,
  type Finding,
} from '../renderer.ts'
import {
  minKnetPingIntervalMs,
  corosyncLinks,
  corosyncNodes,
  corosyncTokenTimeoutMs,
  type CorosyncLink,
} from './settings.ts'
import type { CorosyncService } from './schema.ts'

/** Generates the content of lab/services/corosync.yaml for a new lab. */
export const corosyncDefinitionForNewLab: NonNullable<Renderer['clustering']> = (lab, networks, device, canReroute) => {
  // knet uses the link with the highest priority. Without explicit priorities, all links are equal.
  const ranked = networks.map((network, index) => ({ network, priority: (networks.length - index) * 10 }))
  return {
    // `pvecm create` accepts at most 15 characters, ending in a letter or digit.
    cluster: lab.slice(0, 15).replace(/-+$/, ''),
    links: networks.length === 1 ? networks : ranked,
    ...(canReroute === true && { token: reroutingTokenMs }),
    pingInterval: minKnetPingIntervalMs,
    ...(device !== null && { device }),
  } satisfies CorosyncService
}

/**
 * The token timeout for a VPN that reroutes around a broken link, which takes about 5 s. knet then needs two ping
 * responses to use the link again, and pings every quarter of the token timeout. Measured with 3 % packet loss and a
 * 0.1 s round trip: a link cut can cost a node its quorum at 5000 ms, but not at 8000 ms. A failed node is still
 * detected within 20 s, well before the HA watchdog's 60 s.
 */
const reroutingTokenMs = 8000

/**
 * Suggests a second link if all corosync traffic goes through one VPN, and so depends on one VPN daemon per node. With
 * a link on another network, no vote is lost while that daemon is down (measured: 10 s down, no membership change).
 * Link i uses port 5405 + i (corosync.conf(5)).
 */
export function suggestSecondCorosyncLink(lab: Lab): readonly Advice[] {
  const service = serviceDefinition<CorosyncService>(lab, 'corosync')
  const [link, ...others] = service === null ? [] : corosyncLinks(service)
  if (service === null || link === undefined || others.length > 0 || !isVpnLink(lab, link)) return []
  const nodes = corosyncNodes(lab, service)
  const physicalNetwork = Object.values(lab.networks).find(({ name, carrier }) => {
    const families = new Set(nodes.map((node) => node.addresses[name]?.addresses[0]?.family ?? null))
    return carrier === 'physical' && families.size === 1 && !families.has(null)
  })
  const number = link.number === 0 ? 1 : 0
  const message = `all votes depend on the VPN "${link.network}", so a node loses quorum if its VPN daemon stops or hangs`
  const cost = `this needs UDP port ${5405 + number} open between the nodes`
  const help =
    physicalNetwork === undefined
      ? `add a second VPN and a link over it; ${cost}, and one more daemon on each node`
      : `add a second link:  links: [{ network: ${link.network}, priority: 20 }, { network: ${physicalNetwork.name}, priority: 10 }];  ${cost} in "${physicalNetwork.name}"`
  return [{ ...warningFinding('one-link', serviceLabPath('corosync', 'links'), message, help), takesNetwork: true }]
}

/**
 * Suggests more frequent pings if the lab sets no ping times and a link runs over a VPN, which drops a packet
 * occasionally.
 */
export function suggestFasterKnetPings(lab: Lab): readonly Finding[] {
  const service = serviceDefinition<CorosyncService>(lab, 'corosync')
  if (service === null || service.pingInterval !== undefined || service.pingTimeout !== undefined) return []
  const link = corosyncLinks(service).find((each) => isVpnLink(lab, each))
  const token = corosyncTokenTimeoutMs(service, corosyncNodes(lab, service).length)
  // The default pings are frequent enough if the token timeout is short.
  if (link === undefined || token <= 8 * minKnetPingIntervalMs) return []
  const message = `a single lost ping in the VPN "${link.network}" takes the corosync link down for several seconds`
  const help = `add  pingInterval: ${minKnetPingIntervalMs}  to this file; corosync applies it without a restart`
  return [warningFinding('rare-pings', serviceLabPath('corosync', 'links'), message, help)]
}

function isVpnLink(lab: Lab, { network }: CorosyncLink): boolean {
  return (lab.networks[network]?.carrier ?? 'physical') !== 'physical'
}
