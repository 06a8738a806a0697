/** Checks what identifies hosts, and whether the nodes can run their guests. */
import { showValue } from '../../../../renderers/shared/display-value.ts'
import { hostLabPath, builtinHostGroups, listNodes, type Host } from '../../../../renderers/shared/model/lab.ts'
import { isUnresolvedNetwork, type LabDraft } from '../resolve/draft.ts'
import { formatDidYouMean } from '../../../../renderers/shared/did-you-mean.ts'
import {
  findUntaggedNetwork,
  findUplinkNetwork,
  locateGuestNic,
} from '../../../../renderers/shared/network/attachments.ts'
import { formatMebibytes } from '../resolve/mebibytes.ts'
import type { Reporter } from '../../../../renderers/shared/model/findings.ts'
import { sumBy } from '../../../../renderers/shared/collections.ts'

export function checkLabHasNodes(report: Reporter, { lab, unresolved }: LabDraft): void {
  // An unresolved host may be a node.
  if (unresolved.hosts.size > 0 || listNodes(lab).length > 0) return
  report.error('no-nodes', 'the lab has no nodes', 'add a file for each server: nodes/NAME.yaml')
}

/** Node IDs and VMIDs must be unique. */
export function checkUniqueHostIds(report: Reporter, { lab }: LabDraft): void {
  const hosts = Object.values(lab.hosts)
  checkUniqueIds(report, hosts, 'id')
  checkUniqueIds(report, hosts, 'vmid')
}

function checkUniqueIds(report: Reporter, hosts: readonly Host[], key: 'id' | 'vmid'): void {
  const getId = ({ id, guest }: Host) => (key === 'id' ? id : (guest?.vmid ?? null))
  const ids = hosts.map(getId).filter((id) => id !== null)
  const owners = new Map<number, Host>()
  for (const host of hosts) {
    const id = getId(host)
    if (id === null) continue
    const owner = owners.getOrInsertComputed(id, () => host)
    if (owner === host) continue
    const message = `${key === 'vmid' ? 'VMID' : 'node ID'} ${id} is already used by "${owner.name}"`
    const help = `use a free one, for example ${Math.max(...ids) + 1}${key === 'vmid' ? ' (quorate next vmid)' : ''}`
    report.about(hostLabPath(host, key)).error(`${key}-taken`, message, help)
  }
}

/** A tag must not equal a host name or a built-in group, because lists of hosts and groups would be ambiguous. */
export function checkHostTagNameConflicts(report: Reporter, { lab, unresolved }: LabDraft): void {
  for (const host of Object.values(lab.hosts)) {
    for (const tag of host.tags) {
      const isGroup = (builtinHostGroups as readonly string[]).includes(tag)
      if (!isGroup && !Object.hasOwn(lab.hosts, tag) && !unresolved.hosts.has(tag)) continue
      const message = isGroup
        ? `"${tag}" is a built-in group and cannot be used as a tag`
        : `the tag "${tag}" is also the name of a host`
      report.about(hostLabPath(host, 'tags')).error('tag-is-a-name', message, 'rename the tag')
    }
  }
}

/** The guest's node must exist and have a bridge for each of the guest's networks. */
export function checkGuestNodes(report: Reporter, draft: LabDraft): void {
  const nodes = listNodes(draft.lab)
  for (const host of Object.values(draft.lab.hosts)) {
    if (host.guest === null) continue
    const { node } = host.guest
    const home = nodes.find(({ name }) => name === node)
    if (home !== undefined || draft.unresolved.hosts.has(node)) checkGuestNics(report, draft, host, home)
    else {
      const help = formatDidYouMean(node, [...nodes.map(({ name }) => name), ...draft.unresolved.hosts], 'node')
      report.about(hostLabPath(host, 'node')).error('unknown-node', `there is no node ${showValue(node)}`, help)
    }
  }
}

function checkGuestNics(report: Reporter, { lab, unresolved }: LabDraft, guest: Host, home?: Host): void {
  for (const [name, attachment] of Object.entries(guest.addresses)) {
    const at = hostLabPath(guest, 'addresses', name)
    if (home !== undefined && findUplinkNetwork(lab, home, name) === null && !isUnresolvedNetwork(unresolved, name)) {
      const needed = findUntaggedNetwork(lab, lab.networks[name]!)?.name ?? name
      const lacks = needed === name ? 'does not' : `is not in "${needed}", whose bridge carries that VLAN`
      const message = `"${guest.name}" has an address in "${name}", but its node "${home.name}" ${lacks}`
      const help = `give "${home.name}" an address in "${needed}" (nodes/${home.name}.yaml), or use another network: ${Object.keys(home.addresses).join(', ')}`
      report.about(at).keyError('guest-network', message, help)
    } else if (locateGuestNic(lab, attachment).bridge === null) {
      const help = `give "${name}" a bridge in networks.yaml, for example "bridge: vmbr9"`
      report.about(at).keyError('guest-without-bridge', `the network "${name}" has no bridge for guests`, help)
    }
  }
}

export function checkMemoryOvercommit(report: Reporter, { lab }: LabDraft): void {
  const guestsByNode = Map.groupBy(Object.values(lab.hosts), ({ guest }) => guest?.node)
  for (const node of listNodes(lab)) {
    const needed = sumBy(guestsByNode.get(node.name) ?? [], ({ memoryMiB = 0 }) => memoryMiB)
    if (node.memoryMiB === undefined || needed <= node.memoryMiB) continue
    const message = `the guests on ${node.name} can use ${formatMebibytes(needed)} of memory, but the node has only ${formatMebibytes(node.memoryMiB)}`
    const help = 'give the guests less memory, or move one to another node'
    report.about(hostLabPath(node, 'memory')).warning('memory-overcommitted', message, help)
  }
}
