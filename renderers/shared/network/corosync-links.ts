/** The links in services/corosync.yaml, for the other services that depend on them. */
import { serviceDefinition, type Lab } from '../model/lab.ts'

type ClusterLink = { readonly network: string; readonly number?: number; readonly priority?: number }

export function listCorosyncNetworks(lab: Lab): readonly string[] {
  return listCorosyncLinks(lab).map(({ network }) => network)
}

/** Returns the links in the lab's order, with corosync's defaults. Empty if the lab has no corosync service. */
export function listCorosyncLinks(lab: Lab): readonly Required<ClusterLink>[] {
  const { links = [] } = serviceDefinition<{ readonly links: readonly (string | ClusterLink)[] }>(lab, 'corosync') ?? {}
  return links.map((link, number) => ({
    number,
    priority: 1,
    ...(typeof link === 'string' ? { network: link } : link),
  }))
}
