/** Refuses to import servers that cannot be one lab. Pure. */
import type { RunningHost } from '../../../../renderers/renderer.ts'
import {
  findConfEntry,
  parseCorosyncConfs,
  type CorosyncConfNode,
  type ParsedCorosyncConf,
} from '../../../../renderers/corosync/parse-corosync-conf.ts'
import { inflect, joinWithAnd } from '../../../../renderers/shared/words.ts'
import { isProxmoxPlatform } from '../answers.ts'
import type { IdentifiedServer } from './read-server-facts.ts'
import { serverError } from './server-failures.ts'

/**
 * Throws a FailureError (exit 4) unless the Proxmox VE servers are all the nodes of one cluster, or are in none and
 * share no VMID. `hosts` are the same servers, as the import has read them.
 */
export function requireOneWholeCluster(servers: readonly IdentifiedServer[], hosts: readonly RunningHost[]): void {
  const proxmoxHosts = hosts.filter(({ platform }) => isProxmoxPlatform(platform))
  const nodes = servers.filter(({ name }) => proxmoxHosts.some((host) => host.name === name))
  const confs = parseCorosyncConfs(proxmoxHosts).filter(({ at }) => at.path.startsWith('/etc/pve/'))
  const [conf] = confs
  if (conf === undefined) return requireDistinctVmids(nodes)

  const cluster = readClusterName(conf)
  const outsider = nodes.find(({ name }) => readClusterName(confs.find(({ at }) => at.host === name)) !== cluster)
  if (outsider !== undefined) {
    const what = `${outsider.name} is not in the cluster "${cluster}" of ${conf.at.host}, and a lab has only one cluster`
    const next = `omit ${outsider.label}; import it into a repository of its own, or add it later (docs/operate/nodes.md)`
    throw serverError('cluster-mismatch', outsider.login, what, next)
  }

  const missing = conf.nodes.filter((member) => !nodes.some((node) => isSameNode(member, node)))
  if (missing.length === 0) return
  const names = joinWithAnd(missing.map(({ name }) => name))
  const what = `${names} ${inflect(missing, 'is', 'are')} also in the cluster "${cluster}", and quorate needs every node to protect the quorum`
  const addresses = missing.map(({ name }) => nodes[0]?.memberAddresses.get(name) ?? `ADDRESS_OF_${name}`)
  const next = `run init again with --server ${[...servers.map(({ label }) => label), ...addresses].join(' ')}; first start any node that is off, or remove it with "pvecm delnode" if it is gone for good`
  throw serverError('node-excluded', nodes[0]!.login, what, next)
}

function readClusterName(conf: ParsedCorosyncConf | undefined): string | undefined {
  return conf && (findConfEntry(conf.settings, 'totem.cluster_name')?.value ?? '')
}

function isSameNode(member: CorosyncConfNode, node: IdentifiedServer): boolean {
  return member.name.split('.')[0]?.toLowerCase() === node.name.toLowerCase()
}

function requireDistinctVmids(nodes: readonly IdentifiedServer[]): void {
  for (const [index, node] of nodes.entries())
    for (const other of nodes.slice(0, index)) {
      const vmid = node.usedVmids.find((each) => other.usedVmids.includes(each))
      if (vmid === undefined) continue
      const what = `${other.name} and ${node.name} are not in a cluster, and both have a guest with the VMID ${vmid}`
      throw serverError('cluster-mismatch', node.login, what, 'import each server into a repository of its own')
    }
}
