/** A server in the place of a node that the others still count on. */
import { refusedRun } from '../../failure.ts'
import type { Facts } from '../state/facts.ts'
import type { DeployRequest } from '../request.ts'

/**
 * Throws a FailureError, before anything else is asked of it: without its keys and files it would look like a host that has lost them. One whose join broke off
 * is brought to an end before.
 */
export function refuseNewcomer(
  facts: ReadonlyMap<string, Facts>,
  { target, renderers }: Pick<DeployRequest, 'target' | 'renderers'>,
): void {
  const inside = [...facts.values()].filter(({ pve }) => pve !== null && pve.cluster !== null)
  const members = new Set(inside.flatMap(({ pve }) => pve?.nodes ?? []))
  const joins = renderers.filter(({ cluster }) => cluster !== undefined).map(({ service }) => service)
  const newcomer = [...facts.values()].find(
    ({ host, pve }) =>
      pve !== null &&
      pve.cluster === null &&
      pve.move === 'none' &&
      members.has(host) &&
      joins.some((service) => target.hosts[host]?.services[service] !== undefined),
  )
  if (newcomer === undefined) return
  const others = inside.map(({ host }) => host)
  throw refusedRun(
    'node-needs-replace',
    `${others.join(', ')} ${others.length === 1 ? 'counts' : 'count'} on ${newcomer.host}, and the server in its place is in no cluster: it is a new one, or was installed anew`,
    newcomer.host,
    `where the old one is gone for good: quorate replace ${newcomer.host}`,
  )
}

/** What the others will say once they have forgotten it. */
export function withoutMember(facts: ReadonlyMap<string, Facts>, gone: string): ReadonlyMap<string, Facts> {
  const all = [...facts].map(([host, fact]): readonly [string, Facts] => {
    if (fact.pve === null) return [host, fact]
    return [host, { ...fact, pve: { ...fact.pve, nodes: fact.pve.nodes.filter((node) => node !== gone) } }]
  })
  return new Map(all)
}

/** The new server does not lack the quorum device's certificates if a member has them, because `replace` copies them. */
export function withCopiedCertificates(
  facts: ReadonlyMap<string, Facts>,
  node: string | undefined,
): ReadonlyMap<string, Facts> {
  const own = facts.get(node ?? '')
  const isCertificate = (path: string) => path.startsWith('/etc/corosync/qdevice/net/nssdb/')
  const hasSource = [...facts.values()].some(
    ({ host, pve, missing }) => host !== node && (pve?.cluster ?? null) !== null && !missing.some(isCertificate),
  )
  if (own === undefined || !hasSource) return facts
  return new Map(facts).set(own.host, { ...own, missing: own.missing.filter((path) => !isCertificate(path)) })
}
