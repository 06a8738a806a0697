/** Handles a new or reinstalled server that has the name of a node that the cluster still lists. */
import { refused } from '../../failure.ts'
import type { HostFacts, LabFacts } from '../../hosts/state/facts.ts'
import type { LabRendering } from '../../bundle/rendering.ts'
import type { Renderer } from '../../../../renderers/renderer.ts'
import { inflect } from '../../../../renderers/shared/words.ts'

/**
 * Throws a FailureError if a new or reinstalled server has the name of a node that the cluster still lists. Must run
 * before other checks, because the server would look like a host that has lost its keys and files. Interrupted joins
 * are recovered before this check.
 */
export function refuseReinstalledClusterNode(
  facts: LabFacts,
  { target, renderers }: { readonly target: LabRendering; readonly renderers: readonly Renderer[] },
): void {
  const clustered = [...facts.values()].filter(({ pve }) => pve !== null && pve.cluster !== null)
  const members = new Set(clustered.flatMap(({ pve }) => pve?.nodes ?? []))
  const clusterServices = renderers.filter(({ cluster }) => cluster !== undefined).map(({ service }) => service)
  const reinstalled = [...facts.values()].find(
    ({ host, pve }) =>
      pve !== null &&
      pve.cluster === null &&
      pve.pvecmStatus === 'none' &&
      members.has(host) &&
      clusterServices.some((service) => target.hosts[host]?.services[service] !== undefined),
  )
  if (reinstalled === undefined) return
  const others = clustered.map(({ host }) => host)
  throw refused('node-needs-replace', reinstalled.host, {
    what: `${others.join(', ')} ${inflect(others, 'lists', 'list')} ${reinstalled.host} as a member, but that server is not in a cluster, so it is new or was reinstalled`,
    next: `if the old server is permanently gone: quorate replace ${reinstalled.host}`,
  })
}

/** Predicts what the other nodes will report once the node has been deleted from the cluster. */
export function predictFactsAfterNodeRemoval(facts: LabFacts, removedNode: string): LabFacts {
  const entries = [...facts].map(([host, fact]): readonly [string, HostFacts] => {
    if (fact.pve === null) return [host, fact]
    return [host, { ...fact, pve: { ...fact.pve, nodes: fact.pve.nodes.filter((node) => node !== removedNode) } }]
  })
  return new Map(entries)
}

/**
 * If another cluster member has the quorum device's certificates, treats them as present on the new server too, because
 * `replace` copies them there.
 */
export function assumeQdeviceCertificatesCopied(facts: LabFacts, node: string | undefined): LabFacts {
  const nodeFacts = facts.get(node ?? '')
  const isCertificate = (path: string) => path.startsWith('/etc/corosync/qdevice/net/nssdb/')
  const hasSource = [...facts.values()].some(
    ({ host, pve, missing }) => host !== node && (pve?.cluster ?? null) !== null && !missing.some(isCertificate),
  )
  if (nodeFacts === undefined || !hasSource) return facts
  return new Map(facts).set(nodeFacts.host, {
    ...nodeFacts,
    missing: nodeFacts.missing.filter((path) => !isCertificate(path)),
  })
}
