import type { PerHost, RolloutTransition } from '../renderer.ts'
import { etcdctlBaseCommand, etcdClientUrl, etcdDataDirectory, etcdMemberListProbe, etcdPeerUrl } from './member.ts'
import type { EtcdClusterSettings, EtcdMember, EtcdSettings } from './settings.ts'
import { etcdSnapshotMigrationInstructions } from './snapshot-migration.ts'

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
  return (
    transitions.find(({ kind }) => kind === 'refuse') ??
    transitions.find(({ kind }) => kind === 'by-hand') ?? { kind: 'rolling' }
  )
}

function clusterTransition(previous: EtcdClusterSettings, next: EtcdClusterSettings): RolloutTransition {
  if (previous.name !== next.name) {
    const why = `the cluster name changes from ${previous.name} to ${next.name}, which would start a new, empty cluster`
    const manual = `Keep the name ${previous.name}, and run quorate deploy --apply. Or migrate the data as follows. ${etcdSnapshotMigrationInstructions(previous, next)}`
    return { kind: 'refuse', why, manual }
  }
  const [moved, ...more] = next.members.filter((member) =>
    previous.members.some(({ name, address }) => name === member.name && address !== member.address),
  )
  if (moved !== undefined && (more.length > 0 || next.members.length === 1)) {
    const names = [moved, ...more].map(({ name }) => name).join(', ')
    const why = `the members identify each other by address, and the address changes for ${names}`
    return { kind: 'refuse', why, manual: etcdSnapshotMigrationInstructions(previous, next) }
  }
  if (moved !== undefined) return refuseAddressChange(moved)
  const missing = (from: EtcdClusterSettings, to: EtcdClusterSettings) =>
    from.members.filter(({ name }) => !to.members.some((member) => member.name === name))
  const [joined, left] = [missing(next, previous), missing(previous, next)]
  const remaining = previous.members.filter((member) => !left.includes(member))
  if (joined.length === 0 && left.length === 0) return { kind: 'rolling' }
  if (joined.length + left.length > 1 || remaining.length === 0)
    return refuseMultipleMemberChanges(joined, left, remaining)
  const done = {
    ...etcdMemberListProbe('etcd has the members that the lab defines', remaining, next.members),
    withinSeconds: 0,
  }
  const [newMember] = joined
  if (newMember !== undefined) {
    const why = `${newMember.name} joins the cluster`
    return { kind: 'by-hand', why, manual: joinInstructions(newMember, remaining, next), done, rest: 'goes-on' }
  }
  const oldMember = left[0] as EtcdMember
  // Blocks the rest of the rollout, which could otherwise remove the member's network while the member still counts
  // towards the quorum.
  return {
    kind: 'by-hand',
    why: `${oldMember.name} leaves the cluster`,
    manual: leaveInstructions(oldMember, remaining),
    done,
    rest: 'waits',
  }
}

/**
 * The member is added as a learner, which has no vote until it has the data, so the quorum is safe even if it never
 * starts. Tested with etcd 3.4.23, which rejects a new member within 5 s of a membership change.
 */
function joinInstructions(
  newMember: EtcdMember,
  remaining: readonly EtcdMember[],
  { name, members }: EtcdClusterSettings,
): string {
  const etcdctl = etcdctlBaseCommand(remaining).join(' ')
  const folder = etcdDataDirectory({ name })
  const initial = members.map((member) => `${member.name}=${etcdPeerUrl(member)}`).join(',')
  const start = [
    `runuser -u etcd -- etcd --name ${newMember.name} --data-dir ${folder}`,
    `--initial-cluster ${initial} --initial-cluster-state existing --initial-cluster-token ${name}`,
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

function refuseMultipleMemberChanges(
  joined: readonly EtcdMember[],
  left: readonly EtcdMember[],
  remaining: readonly EtcdMember[],
): RolloutTransition {
  const names = (members: readonly EtcdMember[]) => members.map(({ name }) => name).join(', ')
  const why = [
    ...(joined.length > 0 ? [`${names(joined)} would join the cluster`] : []),
    ...(left.length > 0 ? [`${names(left)} would leave the cluster`] : []),
  ].join(' and ')
  // The data exists only on the members, so one of them has to stay until a new one has it.
  const order =
    remaining.length === 0
      ? 'Add one new member first, then remove the old ones, then add the others.'
      : 'Remove members first, then add the new ones.'
  const manual = `Change one member per commit. ${order}`
  return { kind: 'refuse', why: `${why} at the same time`, manual }
}
