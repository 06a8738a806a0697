/** Finds the SSH keys that the lab has taken away, and the accounts that may still have a copy of one. Pure. */
import { compareStrings, unique } from '../../../../renderers/shared/collections.ts'
import {
  hasSshKey,
  identifySshKey,
  listFormerSshKeys,
  listSshKeyLogins,
  mergeFormerSshKeys,
  type SshKeyHost,
  type SshKeyLogin,
  type SshKeysByUser,
} from '../../../../renderers/shared/ssh-keys.ts'
import { readListedSshKeys } from '../../bundle/listed-ssh-keys.ts'
import type { LabRendering } from '../../bundle/rendering.ts'
import type { HostFacts, LabFacts } from '../../hosts/state/facts.ts'
import { listGuestVmids } from '../../bundle/guests/guest-vmids.ts'
import { listVmidsWhere } from '../../hosts/state/guest-state.ts'
import type { RecordedSshKey } from '../../hosts/state/ssh-key-record.ts'

export type ListedKeys = readonly (readonly [host: string, keys: SshKeysByUser])[]

export interface AssessmentInput {
  readonly target: LabRendering
  readonly facts: LabFacts
  /** The keys that have been deployed, besides those in the hosts' records. */
  readonly deployed: ListedKeys
  /** False if `target` has only some cells. */
  readonly isWholeLab: boolean
}

export interface TrackedLogin extends SshKeyLogin {
  /** Identifies its entry in the record. */
  readonly entry: string
  /** Whether the account's copies of the key have been removed. */
  readonly isRemoved: boolean
}

export interface SshKeyAssessment {
  readonly hosts: ReadonlyMap<string, SshKeyHost>
  /** What the nodes' records should say now. */
  readonly keys: readonly RecordedSshKey[]
  readonly logins: readonly TrackedLogin[]
  readonly isWholeLab: boolean
}

const formatAccount = ({ user, host }: Pick<SshKeyLogin, 'user' | 'host'>): string => `${user}@${host}`
const hostOfAccount = (account: string): string => account.slice(account.indexOf('@') + 1)

/** Returns null if the lab has never taken a key away. */
export function assessSshKeys({ target, facts, deployed, isWholeLab }: AssessmentInput): SshKeyAssessment | null {
  const all = [...facts.values()]
  const leftovers: ListedKeys = all.flatMap(({ host, sshKeys }) =>
    (sshKeys?.leftovers ?? []).map(({ user, key }) => [host, { [user]: [key] }] as const),
  )
  const recorded = all.flatMap(({ sshKeys }) => sshKeys?.record?.keys ?? [])
  const listed = [...deployed, ...leftovers].filter(([, keys]) => Object.keys(keys).length > 0)
  if (recorded.length + listed.length === 0) return null

  const hosts = indexKeyHosts(target, facts)
  const former = mergeFormerSshKeys([...recorded, ...listFormerSshKeys(listed, hosts)])
  if (former.length === 0) return null

  const restored = listRestoredGuests(target, facts)
  const keys = former.map((each) => {
    const removedFrom = listRemovals(all, hosts, identifySshKey(each), restored)
    return { ...each, removedFrom: removedFrom.filter((account) => !hasLeftover(facts, account, each.key)) }
  })
  return completeAssessment({ hosts, keys, isWholeLab })
}

/** Returns the assessment after the copies of these logins have been removed or brought back. */
export function markAsDone(assessment: SshKeyAssessment, done: readonly TrackedLogin[]): SshKeyAssessment {
  const keys = assessment.keys.map((each) => {
    const removedFrom = new Set(each.removedFrom)
    for (const login of done.filter(({ entry }) => entry === identifySshKey(each))) {
      if (login.state === 'revoked') removedFrom.add(formatAccount(login))
      else removedFrom.delete(formatAccount(login))
    }
    return { ...each, removedFrom: [...removedFrom] }
  })
  return completeAssessment({ ...assessment, keys })
}

/** Forgets the hosts that have left the lab, and the keys that are back wherever they were. */
function completeAssessment({ hosts, keys: all, isWholeLab }: Omit<SshKeyAssessment, 'logins'>): SshKeyAssessment {
  const isKnown = (host: string) => !isWholeLab || hosts.has(host)
  const keys: RecordedSshKey[] = []
  const logins: TrackedLogin[] = []
  for (const each of all.toSorted((a, b) => compareStrings(identifySshKey(a), identifySshKey(b)))) {
    const entry = identifySshKey(each)
    const removedFrom = new Set(each.removedFrom.filter((account) => isKnown(hostOfAccount(account))))
    const own = listSshKeyLogins(each, hosts, isWholeLab)
    const isSettled = removedFrom.size === 0 && own.every(({ state }) => state !== 'revoked')
    if (isWholeLab && (isSettled || own.length === 0)) continue

    keys.push({ ...each, hosts: each.hosts.filter(isKnown), removedFrom: [...removedFrom].toSorted() })
    for (const login of own) logins.push({ ...login, entry, isRemoved: removedFrom.has(formatAccount(login)) })
  }
  return { hosts, keys, logins, isWholeLab }
}

/** Whether the account's copies have to be removed, or brought back after a revert. */
export function isDue({ state, isRemoved }: TrackedLogin): boolean {
  return state === (isRemoved ? 'granted' : 'revoked')
}

/** The part of the record that a guest stores. */
export function selectOwnKeys({ keys }: SshKeyAssessment, host: string): readonly RecordedSshKey[] {
  return keys
    .map((each) => ({ ...each, removedFrom: each.removedFrom.filter((account) => hostOfAccount(account) === host) }))
    .filter(({ removedFrom }) => removedFrom.length > 0)
}

/** Whether quorate has created the guest, and has given it the keys of its node. */
export function hasKeysOfNode({ guests }: LabRendering, name: string): boolean {
  const plan = guests?.[name]
  return plan !== undefined && plan.existing !== true && plan.unmanaged !== true
}

function indexKeyHosts(target: LabRendering, facts: LabFacts): ReadonlyMap<string, SshKeyHost> {
  const clusters = [...facts.values()].flatMap(({ pve }) => (pve === null || pve.cluster === null ? [] : [pve.nodes]))
  const listMembers = (node: string) => clusters.find((nodes) => nodes.includes(node)) ?? [node]

  const hosts = new Map<string, SshKeyHost>()
  for (const bundle of Object.values(target.hosts)) {
    const { host: name, kind, way } = bundle
    if (bundle.leaves === true || bundle.os === 'other') continue
    const guestNode = hasKeysOfNode(target, name) ? target.guests?.[name]?.node : undefined
    const node = kind === 'node' ? name : guestNode
    const inheritsFrom = node === undefined ? [] : listMembers(node)
    const isClusterUnknown = !inheritsFrom.some((each) => facts.has(each))
    const keys = readListedSshKeys(bundle)
    hosts.set(name, { name, kind, keys, loginUser: way.user, inheritsFrom, isClusterUnknown })
  }
  return hosts
}

/** A host that has answered speaks for itself. For the others, the newest record of a node does. */
function listRemovals(
  facts: readonly HostFacts[],
  hosts: SshKeyAssessment['hosts'],
  entry: string,
  restored: ReadonlySet<string>,
): readonly string[] {
  const answered = new Set(facts.map(({ host }) => host))
  const removals: string[] = []
  let newest = { fence: -1, removedFrom: [] as readonly string[] }
  for (const { host, sshKeys } of facts) {
    const record = sshKeys?.record
    const removedFrom = record?.keys.find((each) => identifySshKey(each) === entry)?.removedFrom
    if (record === undefined || removedFrom === undefined) continue
    removals.push(...removedFrom.filter((account) => hostOfAccount(account) === host))
    if (hosts.get(host)?.kind === 'node' && record.fence > newest.fence) newest = { fence: record.fence, removedFrom }
  }
  const isTrusted = (host: string) => !answered.has(host) && !restored.has(host)
  return unique([...removals, ...newest.removedFrom.filter((account) => isTrusted(hostOfAccount(account)))])
}

function hasLeftover(facts: LabFacts, account: string, key: string): boolean {
  const host = hostOfAccount(account)
  const leftovers = Map.groupBy(facts.get(host)?.sshKeys?.leftovers ?? [], ({ user }) => formatAccount({ user, host }))
  return (leftovers.get(account) ?? []).some((each) => hasSshKey([each.key], key))
}

/** Their backup or snapshot may be older than the removal. */
function listRestoredGuests(target: LabRendering, facts: LabFacts): ReadonlySet<string> {
  const byQuorate = listVmidsWhere(facts, ({ kind }) => ['restoring', 'restored', 'returning'].includes(kind))
  const vmids = new Set([...byQuorate, ...[...facts.values()].flatMap(({ sshKeys }) => sshKeys?.restoredVmids ?? [])])
  return new Set([...listGuestVmids(target)].filter(([, vmid]) => vmids.has(vmid)).map(([name]) => name))
}
