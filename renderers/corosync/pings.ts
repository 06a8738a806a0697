/** knet's pings, by which corosync knows whether a link is up. */
import { doubt, mistake, servicePlace, serviceOf, type Finding, type Lab } from '../renderer.ts'
import type { CorosyncService } from './schema.ts'
import { linksOf, nodesOf, tokenOf } from './settings.ts'

/**
 * Milliseconds; knet's clock is no finer. By default a link is given up after two intervals, so after one lost ping, and comes back with two answers
 * (corosync 3.1.9, totemconfig.c; libknet, threads_heartbeat.c). Measured in docs/figures.md, "Lost pings".
 */
export const often = 200

/** Advice where a link goes through a VPN, which loses a packet now and then, and the lab says nothing of pings. */
export function morePings(lab: Lab): readonly Finding[] {
  const service = serviceOf<CorosyncService>(lab, 'corosync')
  if (service === null || service.pingInterval !== undefined || service.pingTimeout !== undefined) return []
  const link = linksOf(service).find(({ network }) => (lab.networks[network]?.carrier ?? 'physical') !== 'physical')
  // With a token as short as that they go often enough.
  if (link === undefined || tokenOf(service, nodesOf(lab, service).length) <= 8 * often) return []
  const message = `one ping that is lost in the VPN "${link.network}" takes corosync's link down for seconds`
  const help = `add  pingInterval: ${often}  to this file; corosync takes it without a restart`
  return [doubt('rare-pings', servicePlace('corosync', 'links'), message, help)]
}

/** corosync -t takes any pair of times without a word (3.1.7). */
export function pingProblems(lab: Lab, service: CorosyncService): readonly Finding[] {
  const { pingInterval, pingTimeout } = service
  if (pingInterval === undefined && pingTimeout === undefined) return []
  const token = tokenOf(service, nodesOf(lab, service).length)
  const [interval, timeout] = [pingInterval ?? Math.floor(token / 4), pingTimeout ?? Math.floor(token / 2)]
  const at = servicePlace('corosync', pingTimeout === undefined ? 'pingInterval' : 'pingTimeout')
  // A ping waits for the next tick of that clock.
  if (timeout <= Math.ceil(interval / often) * often) {
    const message = `a ping goes every ${interval} ms, and a link counts as down after ${timeout} ms without an answer: it would not stay up`
    const help = 'leave pingInterval and pingTimeout out, or set both, the timeout to three intervals or more'
    return [mistake('pings-too-rare', at, message, help)]
  }
  if (timeout < token || service.links.length < 2) return []
  const message = `a broken link is noticed after ${timeout} ms, and a node is given up after ${token} ms: the next link takes over too late`
  return [doubt('ping-timeout-too-long', at, message, 'leave pingTimeout out: then it is half the token')]
}
