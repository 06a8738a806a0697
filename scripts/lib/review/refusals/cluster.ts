/** Predicts the refusals that concern the whole lab, its nodes or its storages. Pure. */
import { listConfiguredVolumes } from '../../../../renderers/shared/formats/parse-guest-config.ts'
import { mapValues } from '../../../../renderers/shared/collections.ts'
import type { LabRendering } from '../../bundle/rendering.ts'
import {
  findNodeAddressChange,
  findRemovedBridge,
  nodeAddressError,
  removedBridgeError,
  resolveName,
} from '../../deploy/refusals/node-rules.ts'
import { listPlannedChanges, plannedFileText } from '../../deploy/step-writes.ts'
import { asFailure, refused } from '../../failure.ts'
import { otherLabError } from '../../hosts/state/deployed-rendering.ts'
import { adviseOnPveConfigProblems } from '../../proxmox/cluster/config/config-advice.ts'
import { findStorageLosses, type GuestVolume } from '../../proxmox/cluster/config/storage-losses.ts'
import { planClusterMembership, renderedCluster, type MembershipFacts } from '../../proxmox/cluster/plan-membership.ts'
import { kindOf } from '../../proxmox/guest-kinds.ts'
import { readClusterFile } from './deployed-guests.ts'
import type { PlannedChange, Prediction } from './prediction.ts'

export function predictClusterRefusals(change: PlannedChange): readonly Prediction[] {
  if (Object.keys(change.before.hosts).length === 0) return []
  const predictors = [
    predictOtherName,
    predictMembership,
    predictRemovedBridge,
    predictNodeAddresses,
    predictStorageLosses,
  ]
  return predictors.flatMap((predict) => predict(change) ?? [])
}

function predictOtherName({ before, after }: PlannedChange): Prediction | null {
  if (before.lab === after.lab) return null

  const hosts = Object.values(before.hosts).flatMap(({ host, parts }) => (parts.length > 0 ? host : []))
  if (hosts.length === 0) return null
  const error = otherLabError(hosts, before.lab, after.lab)
  return { error, verb: 'rename the', subject: 'lab', noun: 'lab', unless: 'you release the hosts first' }
}

function listMembers({ renderers }: PlannedChange, lab: LabRendering): readonly string[] {
  return renderers.flatMap((renderer) => renderedCluster(lab, renderer)?.nodes ?? []).map(({ host }) => host)
}

/** The members are checked before any guest moves or is destroyed. */
function predictMembership(change: PlannedChange): readonly Prediction[] {
  const { before, after, renderers } = change
  const members = listMembers(change, before)
  if (members.join() === listMembers(change, after).join()) return []

  try {
    planClusterMembership(before, after, renderers, assumeMembershipFacts(change, members))
    return []
  } catch (thrown) {
    const error = asFailure(thrown)
    if (error.failure.code !== 'node-has-guests') return []

    const nodes = error.failure.where
    const about = { error, subject: nodes, noun: 'node' }
    if (!members.includes(nodes.split(', ')[0] ?? ''))
      return [{ ...about, verb: 'add the node', unless: 'the nodes are in one cluster already', isUncertain: true }]

    const remark =
      'To let quorate move or destroy the guests, deploy that first, and remove the node in a later commit.'
    return [{ ...about, verb: 'remove the node', unless: 'its guests have left', replaces: ['node-leaves'], remark }]
  }
}

function assumeMembershipFacts(
  { before, after, deployed }: PlannedChange,
  members: readonly string[],
): MembershipFacts {
  const nodes = Object.values({ ...before.hosts, ...after.hosts }).filter(({ kind }) => kind === 'node')
  const byNode = Object.groupBy(deployed.hosts, ({ guest }) => guest.node)
  const counts = mapValues(byNode, (guests) => guests?.length ?? 0)

  return new Map(
    nodes.map(({ host }) => {
      const view = members.includes(host)
        ? { cluster: before.lab, nodes: members, guests: counts }
        : { cluster: null, nodes: [], guests: { [host]: counts[host] ?? 0 } }
      return [host, { ha: 'none', pve: { ...view, isMounted: true, confHashAfterJoin: null, pvecmStatus: 'none' } }]
    }),
  )
}

function predictRemovedBridge({ before, after }: PlannedChange): Prediction | null {
  const bridge = findRemovedBridge(before.hosts, after.hosts, after.guestBridges ?? [])
  if (bridge === undefined) return null
  return { error: removedBridgeError(bridge), verb: 'remove the bridge', subject: bridge.name, noun: 'bridge' }
}

function predictNodeAddresses(change: PlannedChange): Prediction | null {
  const { before, after } = change
  const moved = listMembers(change, before).flatMap((node) => {
    const address = resolveName(plannedFileText(before, node, '/etc/hosts') ?? '', node)
    return findNodeAddressChange(after, node, address) ?? []
  })
  if (moved.length === 0) return null

  const subject = moved.length === 1 ? moved[0]!.host : 'the nodes'
  return { error: nodeAddressError(moved), verb: 'change the cluster address of', subject, noun: 'cluster' }
}

/** The storages are checked before any guest moves or is destroyed. */
function predictStorageLosses(change: PlannedChange): readonly Prediction[] {
  const { before, after, rollout } = change
  const write = listPlannedChanges(rollout).find(({ path, stays }) => path === '/etc/pve/storage.cfg' && stays !== true)
  if (write === undefined) return []

  const listFiles = (lab: LabRendering) => {
    const node = Object.hasOwn(lab.hosts, write.host) ? write.host : (listMembers(change, lab)[0] ?? '')
    return {
      'storage.cfg': readClusterFile(lab, node, 'storage.cfg'),
      'jobs.cfg': readClusterFile(lab, node, 'jobs.cfg'),
    }
  }
  const losses = findStorageLosses({ before: listFiles(before), after: listFiles(after) }, listGuestVolumes(change))

  return losses.map((loss) => {
    const subject = loss.accept?.replace('storage@', '') ?? ''
    const error = refused('cluster-config-unsafe', write.host, {
      what: loss.what,
      next: adviseOnPveConfigProblems([loss]),
    })
    const unless = 'you have moved the disks by hand'
    return { error, verb: 'change the storage', subject, noun: 'storage', unless, replaces: ['storage-removed'] }
  })
}

function listGuestVolumes({ deployed }: PlannedChange): readonly GuestVolume[] {
  return deployed.hosts.flatMap(({ guest: { vmid, node } }) => {
    const { config, tool } = deployed.find(vmid)!
    return listConfiguredVolumes(config.current).flatMap(({ storage, source }) => {
      const content = source.includes(':iso/') ? null : kindOf({ tool }).content
      return storage === undefined ? [] : { node, vmid, storage, source, content }
    })
  })
}
