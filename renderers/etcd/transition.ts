/** Decides how a change of etcd is rolled out, and writes the instructions for the changes that are done by hand. */
import type { PerHost, RolloutTransition } from '../renderer.ts'
import {
  etcdctlBaseCommand,
  etcdClientUrl,
  etcdDataDirectory,
  etcdMemberListProbe,
  etcdPeerUrl,
  etcdInitialMembers,
  type EtcdCluster,
  type EtcdMember,
  type EtcdSettings,
} from './settings.ts'

/**
 * Chooses a rolling update for the first deployment and for changes that only need a restart. etcd stores its
 * membership in its data and not in its files. An administrator therefore adds or removes a member first, and quorate
 * then updates the files.
 */
export function etcdRolloutStrategy(before: PerHost<EtcdSettings>, after: PerHost<EtcdSettings>): RolloutTransition {
  const next = Object.values(after)[0]?.cluster
  if (next === undefined) return { kind: 'rolling' }
  // Some hosts may already have the new settings if an earlier run was interrupted.
  const transitions = Object.values(before).map(({ cluster }) => clusterTransition(cluster, next))
  const refusal = transitions.find(({ kind }) => kind === 'refuse')
  return refusal ?? transitions.find(({ kind }) => kind === 'by-hand') ?? { kind: 'rolling' }
}

function clusterTransition(previous: EtcdCluster, next: EtcdCluster): RolloutTransition {
  if (previous.name !== next.name) {
    const why = `the cluster name changes from ${previous.name} to ${next.name}, which would start a new, empty cluster`
    const manual = `Keep the name ${previous.name}, and run quorate deploy --apply. Or migrate the data as follows. ${migrationInstructions(previous, next)}`
    return { kind: 'refuse', why, manual }
  }
  const moved = next.members.filter((member) =>
    previous.members.some(({ name, address }) => name === member.name && address !== member.address),
  )
  if (moved[0] === undefined) return membershipTransition(previous, next)
  if (moved.length === 1 && next.members.length > 1) return refuseAddressChange(moved[0])
  const why = `the members identify each other by address, and the address changes for ${formatNames(moved)}`
  return { kind: 'refuse', why, manual: migrationInstructions(previous, next) }
}

function membershipTransition(previous: EtcdCluster, next: EtcdCluster): RolloutTransition {
  const joined = next.members.filter(({ name }) => !previous.members.some((member) => member.name === name))
  const left = previous.members.filter(({ name }) => !next.members.some((member) => member.name === name))
  const remaining = previous.members.filter((member) => !left.includes(member))
  const [changed, ...more] = [...joined, ...left]
  if (changed === undefined) return { kind: 'rolling' }
  if (more.length > 0 || remaining.length === 0) return refuseMemberChanges(joined, left, remaining)
  const probe = etcdMemberListProbe('etcd has the members that the lab defines', remaining, next.members)
  const done = { ...probe, withinSeconds: 0 }
  if (joined.length > 0) {
    const why = `${changed.name} joins the cluster`
    return { kind: 'by-hand', why, manual: joinInstructions(changed, remaining, next), done, rest: 'goes-on' }
  }
  // Blocks the rest of the rollout, which could otherwise remove the member's network while the member still counts
  // towards the quorum.
  const why = `${changed.name} leaves the cluster`
  return { kind: 'by-hand', why, manual: leaveInstructions(changed, remaining), done, rest: 'waits' }
}

function refuseMemberChanges(joined: EtcdMember[], left: EtcdMember[], remaining: EtcdMember[]): RolloutTransition {
  const changes: string[] = []
  if (joined.length > 0) changes.push(`${formatNames(joined)} would join the cluster`)
  if (left.length > 0) changes.push(`${formatNames(left)} would leave the cluster`)
  // The data exists only on the members, so one of them has to stay until a new one has it.
  const order =
    remaining.length === 0
      ? 'Add one new member first, then remove the old ones, then add the others.'
      : 'Remove members first, then add the new ones.'
  const manual = `Change one member per commit. ${order}`
  return { kind: 'refuse', why: `${changes.join(' and ')} at the same time`, manual }
}

/**
 * The member is added as a learner, which has no vote until it has the data, so the quorum is safe even if it never
 * starts. Tested with etcd 3.4.23, which rejects a new member within 5 s of a membership change.
 */
function joinInstructions(newMember: EtcdMember, remaining: readonly EtcdMember[], cluster: EtcdCluster): string {
  const etcdctl = etcdctlBaseCommand(remaining).join(' ')
  const folder = etcdDataDirectory(cluster)
  const initial = etcdInitialMembers(cluster).join(',')
  const start = [
    `runuser -u etcd -- etcd --name ${newMember.name} --data-dir ${folder}`,
    `--initial-cluster ${initial} --initial-cluster-state existing --initial-cluster-token ${cluster.name}`,
    `--initial-advertise-peer-urls ${etcdPeerUrl(newMember)} --listen-peer-urls ${etcdPeerUrl(newMember)}`,
    `--listen-client-urls ${etcdClientUrl(newMember)} --advertise-client-urls ${etcdClientUrl(newMember)}`,
  ].join(' ')
  return `Once the other changes are deployed, on ${remaining[0]?.name}: ${etcdctl} member add ${newMember.name} --learner --peer-urls=${etcdPeerUrl(newMember)}; on ${newMember.name}: systemctl stop etcd, move ${folder} aside if it exists, and run ${start}; on ${remaining[0]?.name}: ${etcdctl} member promote ID, with the ID that "member add" printed; on ${newMember.name}: stop etcd with Ctrl-C. Then run quorate deploy --apply again immediately. It detects the new member and starts it as a service.`
}

/** etcd exits by itself once it is no longer a member. */
function leaveInstructions(oldMember: EtcdMember, remaining: readonly EtcdMember[]): string {
  const etcdctl = etcdctlBaseCommand(remaining).join(' ')
  return `On ${remaining[0]?.name}: ${etcdctl} member list; then, with the ID listed for ${oldMember.name}: ${etcdctl} member remove ID. Then run quorate deploy --apply again. It detects that the member was removed and continues.`
}

function refuseAddressChange({ name, address }: EtcdMember): RolloutTransition {
  const why = `the address of the member ${name} changes to ${address}, but the other members would keep using the old one`
  const manual = `Use separate commits: remove ${name} from "hosts" in services/etcd.yaml, and run quorate deploy --apply; then change its address, add it again, and run quorate deploy --apply.`
  return { kind: 'refuse', why, manual }
}

const snapshotPath = '/root/etcd.db'

/**
 * Moves the data with a snapshot, because etcd treats the members as new if the cluster name or their addresses change.
 * The cluster is down between the first deployment and the second. Tested with etcd 3.4.23.
 */
function migrationInstructions(previous: EtcdCluster, next: EtcdCluster): string {
  const [first] = previous.members
  const saveStep =
    first === undefined
      ? ''
      : `Stop all clients, because later writes are not migrated. On ${first.name}: ${etcdctlBaseCommand([first]).join(' ')} snapshot save ${snapshotPath}`
  const needsCopy = next.members.some(({ name }) => name !== first?.name)
  const copyStep = needsCopy ? `, and copy that file to ${formatNames(next.members)}` : ''
  const restoreSteps = next.members.map((member) => `on ${member.name}: ${restoreCommand(member, next)}`).join('; ')
  return `${saveStep}${copyStep}. Remove services/etcd.yaml from the lab, and run quorate deploy --apply. Then ${restoreSteps}. Finally add services/etcd.yaml again as it is now, and run quorate deploy --apply.`
}

/** The data directory must not exist before the restore, and must be owned by etcd afterwards. */
function restoreCommand(member: EtcdMember, cluster: EtcdCluster): string {
  const folder = etcdDataDirectory(cluster)
  const initial = etcdInitialMembers(cluster).join(',')
  return [
    `[ ! -e ${folder} ] || mv ${folder} ${folder}.old; etcdctl snapshot restore ${snapshotPath} --name ${member.name} --data-dir ${folder}`,
    `--initial-cluster ${initial} --initial-cluster-token ${cluster.name} --initial-advertise-peer-urls ${etcdPeerUrl(member)}`,
    `&& chown -R etcd:etcd ${folder}`,
  ].join(' ')
}

function formatNames(members: readonly EtcdMember[]): string {
  return members.map(({ name }) => name).join(', ')
}
