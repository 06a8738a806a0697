/** Finds virtual IPs that stay on a host at which their service does not answer. */
import { isAsFound, serviceDefinition, serviceLabPath, type Finding, type Host, type Lab } from '../renderer.ts'
import { unique } from '../shared/collections.ts'
import { collectFindings, type Reporter } from '../shared/model/findings.ts'
import { isServiceHost } from '../shared/model/lab.ts'
import { listIpsInNetwork } from '../shared/network/attachments.ts'
import { joinWithOr } from '../shared/words.ts'
import type { KeepalivedService } from './schema.ts'
import {
  listHolders,
  listLikelyDaemons,
  listProxyFlows,
  listRouterIps,
  listUsedDaemons,
  type ServedDaemon,
} from './served-daemons.ts'
import { keepalivedConfPath, routerVipName, type VrrpRouter } from './settings.ts'

const rule = 'virtual-address-untracked'

export function findUntrackedDaemons(lab: Lab): readonly Finding[] {
  const routers = serviceDefinition<KeepalivedService>(lab, 'keepalived')?.routers ?? {}
  return collectFindings(serviceLabPath('keepalived', 'routers'), (report) => {
    for (const [name, router] of Object.entries(routers)) checkRouter(report.at(name), lab, router)
  })
}

/** Returns the "unit" that a new router should have, if any. */
export function suggestTrackedUnit(lab: Lab, router: VrrpRouter): string | undefined {
  if (isGateway(lab, router)) return undefined
  return listUntrackedDaemons(lab, router, listUsedDaemons(lab, router))[0]?.unit
}

function checkRouter(report: Reporter, lab: Lab, router: VrrpRouter): void {
  const ips = listRouterIps(lab, router).join(', ')
  const adviseOwnAddresses = (daemon: ServedDaemon): string => {
    const own = listDaemonHosts(lab, router, daemon).flatMap((host) => listIpsInNetwork(host, router.network)[0] ?? [])
    return `give its clients the hosts' own addresses instead:  [${own.join(', ')}]`
  }

  const used = listUsedDaemons(lab, router)
  // With a tracked unit of its own, the router may serve a proxy that the lab does not describe.
  for (const daemon of used.filter(({ unit, bindsOwnAddress }) => bindsOwnAddress && (router.unit ?? unit) === unit)) {
    const message = `the lab uses ${daemon.unit} at ${ips}, but it listens only on its hosts' own addresses`
    report.acceptableKeyError('virtual-address-unserved', message, adviseOwnAddresses(daemon))
  }

  const untracked = listUntrackedDaemons(lab, router, used)
  const [first] = untracked
  if (first === undefined) return

  const units = unique(untracked.map(({ unit }) => unit))
  const message = `if ${joinWithOr(units)} stops on the host that holds ${ips}, the address does not fail over`
  if (isGateway(lab, router))
    report.keyWarning(rule, message, `a gateway should not depend on ${first.unit}, so ${adviseOwnAddresses(first)}`)
  else if (router.unit === undefined) report.keyWarning(rule, message, `add this to the router:  unit: ${first.unit}`)
  else
    report.keyWarning(
      rule,
      message,
      `a router has only one "unit", so use another virtual IP and router with  unit: ${first.unit}`,
    )
}

function listUntrackedDaemons(lab: Lab, router: VrrpRouter, used: readonly ServedDaemon[]): readonly ServedDaemon[] {
  const service = serviceDefinition<KeepalivedService>(lab, 'keepalived')
  if (service !== null && hasOwnTracking(lab, service, router)) return []

  const proxies = listProxyFlows(lab, router).map(({ to, moving }): ServedDaemon => ({ unit: moving!.unit, hosts: to }))
  const hasKnownPurpose = used.length + proxies.length > 0 || router.unit !== undefined || isGateway(lab, router)
  // Tracking a proxy is one of quorate's additions.
  const known = service?.additions === false ? [...proxies, ...used] : used
  return (hasKnownPurpose ? known : listLikelyDaemons(lab, router)).filter(
    (daemon) =>
      !daemon.bindsOwnAddress && daemon.unit !== router.unit && listDaemonHosts(lab, router, daemon).length > 1,
  )
}

/** What the user's own scripts test is unknown. Outside an instance, such a line belongs to a sync group. */
function hasOwnTracking(lab: Lab, service: KeepalivedService, router: VrrpRouter): boolean {
  return Object.keys(router.priorities).some((host) => {
    const lines = [...(service.options?.[host] ?? []), ...(router.options?.[host] ?? [])]
    return (
      isAsFound(lab, host, keepalivedConfPath) || lines.some((line) => /^\s*track_(?:script|process|file)\b/.test(line))
    )
  })
}

function listDaemonHosts(lab: Lab, router: VrrpRouter, { hosts }: ServedDaemon): readonly Host[] {
  return listHolders(lab, router).filter((host) => isServiceHost(host, hosts))
}

/** If the tracked unit failed on all hosts, none would hold the gateway. */
function isGateway(lab: Lab, router: VrrpRouter): boolean {
  if (routerVipName(router) === 'router') return true

  // The replies to ZeroTier's users are routed through the address that ZeroTier follows.
  const zerotier = serviceDefinition<{ router?: { network: string; follows?: string } }>(lab, 'zerotier')?.router
  if (zerotier?.network === router.network && zerotier.follows === routerVipName(router)) return true

  const ofHosts = Object.values(lab.hosts).flatMap(({ addresses }) => addresses[router.network]?.gateways ?? [])
  const gateways = new Set([...(lab.networks[router.network]?.gateway ?? []), ...ofHosts])
  return listRouterIps(lab, router).some((ip) => gateways.has(ip))
}
