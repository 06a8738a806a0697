/** Checks the timing of the knet pings with which corosync detects whether a link is up. */
import { warningFinding, errorFinding, serviceLabPath, serviceDefinition, type Finding, type Lab } from '../renderer.ts'
import type { CorosyncService } from './schema.ts'
import { corosyncLinks, corosyncNodes, corosyncTokenTimeoutMs } from './settings.ts'

/**
 * The shortest ping interval that knet's timer supports. By default, a link counts as down after one lost ping (two
 * intervals), and as up again after two responses (corosync 3.1.9, totemconfig.c; libknet, threads_heartbeat.c). For
 * measurements see docs/figures.md, "Lost pings".
 */
export const minKnetPingIntervalMs = 200

/**
 * Suggests more frequent pings if the lab sets no ping times and a link runs over a VPN, which drops a packet
 * occasionally.
 */
export function suggestFasterKnetPings(lab: Lab): readonly Finding[] {
  const service = serviceDefinition<CorosyncService>(lab, 'corosync')
  if (service === null || service.pingInterval !== undefined || service.pingTimeout !== undefined) return []
  const link = corosyncLinks(service).find(
    ({ network }) => (lab.networks[network]?.carrier ?? 'physical') !== 'physical',
  )
  // The default pings are frequent enough if the token timeout is short.
  if (
    link === undefined ||
    corosyncTokenTimeoutMs(service, corosyncNodes(lab, service).length) <= 8 * minKnetPingIntervalMs
  )
    return []
  const message = `a single lost ping in the VPN "${link.network}" takes the corosync link down for several seconds`
  const help = `add  pingInterval: ${minKnetPingIntervalMs}  to this file; corosync applies it without a restart`
  return [warningFinding('rare-pings', serviceLabPath('corosync', 'links'), message, help)]
}

/** Validates the ping interval and timeout, because `corosync -t` accepts any combination (3.1.7). */
export function validateKnetPingTimes(lab: Lab, service: CorosyncService): readonly Finding[] {
  const { pingInterval, pingTimeout } = service
  if (pingInterval === undefined && pingTimeout === undefined) return []
  const token = corosyncTokenTimeoutMs(service, corosyncNodes(lab, service).length)
  const [interval, timeout] = [pingInterval ?? Math.floor(token / 4), pingTimeout ?? Math.floor(token / 2)]
  const at = serviceLabPath('corosync', pingTimeout === undefined ? 'pingInterval' : 'pingTimeout')
  // A ping is delayed until the next tick of knet's timer.
  if (timeout <= Math.ceil(interval / minKnetPingIntervalMs) * minKnetPingIntervalMs) {
    const message = `the link would not stay up, because corosync pings every ${interval} ms and marks a link as down after ${timeout} ms without a reply`
    const help = 'remove pingInterval and pingTimeout, or set both, with a timeout of at least three intervals'
    return [errorFinding('pings-too-rare', at, message, help)]
  }
  if (timeout < token || service.links.length < 2) return []
  const message = `failover to the next link would be too late, because corosync detects a broken link after ${timeout} ms but drops a node after ${token} ms`
  return [
    warningFinding('ping-timeout-too-long', at, message, 'remove pingTimeout; the default is half the token timeout'),
  ]
}
