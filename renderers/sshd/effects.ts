/** Describes who gains or loses which SSH login, and on which hosts. */
import { createHash } from 'node:crypto'
import { defineEffect, runsProxmox, setDifference, type Host, type Lab, type LabEffect } from '../renderer.ts'
import { getOwn, unique, unlessEmpty } from '../shared/collections.ts'
import { findLoginUser } from '../shared/model/login-user.ts'
import {
  describeSshKey,
  identifySshKey,
  lastSshKeyAcceptance,
  listFormerSshKeys,
  listSshKeyLogins,
  parseAuthorizedKey,
  subtractSshKeys,
  type SshKeyHost,
  type SshKeyLogin,
} from '../shared/ssh-keys.ts'
import { inflect, joinWithAnd, pluralize } from '../shared/words.ts'
import { sshdSettingsByHost, type SshdSettings } from './settings.ts'

const granted = defineEffect('access-granted', 'info', 'Grants SSH access to', 'account')
const revoked = defineEffect('access-revoked', 'notice', 'Revokes SSH access for', 'account')
const kept = defineEffect('access-kept', 'notice', 'Leaves SSH keys on', 'host')
const passwords = defineEffect('passwords-allowed', 'unprotected', 'Allows SSH password login on', 'host')
const passwordsEnded = defineEffect('passwords-ended', 'info', 'Turns off SSH password login on', 'host')
const lastKey = defineEffect('last-key-removed', 'notice', 'Removes the last listed SSH key of', 'node')
const opened = defineEffect('port-opened', 'notice', 'Opens SSH to more networks on', 'host')

type SettingsByHost = Readonly<Record<string, SshdSettings>>

interface Login {
  readonly user: string
  /** Such as "with the key anna@laptop". */
  readonly method: string
  /** Tells apart two keys with the same comment. */
  readonly id: string
}

type KeyNamer = (key: string) => string

type HostLogin = Login & { readonly host: string }

export function describeSshAccessChanges(before: Lab, after: Lab): readonly LabEffect[] {
  const [old, next] = [sshdSettingsByHost(before), sshdSettingsByHost(after)]
  if (Object.keys(old).length + Object.keys(next).length === 0) return []
  const nameKey = createKeyNamer([...Object.values(old), ...Object.values(next)])
  return [
    ...describeGrants(before, after, old, next, nameKey),
    ...describeRevocations(after, old, next, nameKey),
    ...describeLastKeys(after, old, next),
    ...describeEndedPasswords(before, old, next),
    ...describeKeptKeys(before, after, old),
    ...Object.entries(next).flatMap(([host, settings]) => describeOpenings(host, getOwn(old, host), settings)),
  ]
}

/** Keys that share a comment also get their fingerprint, as `ssh-keygen -l` prints it. */
function createKeyNamer(all: readonly SshdSettings[]): KeyNamer {
  const readData = (key: string) => parseAuthorizedKey(key)?.data ?? key
  const byName = Map.groupBy(unique(all.flatMap(({ keys }) => Object.values(keys).flat())), describeSshKey)
  return (key) => {
    const name = describeSshKey(key)
    if (unique((byName.get(name) ?? []).map(readData)).length < 2) return name
    const hash = createHash('sha256').update(readData(key), 'base64').digest('base64')
    return `${name} (SHA256:${hash.replace('=', '')})`
  }
}

/** Only the deployment sees the keys that the lab does not list. */
function describeLastKeys(after: Lab, old: SettingsByHost, next: SettingsByHost): readonly LabEffect[] {
  if (after.acceptsLastSshKey === true) return []
  const hasKeys = (settings: SettingsByHost, host: string) => Object.keys(getOwn(settings, host)?.keys ?? {}).length > 0
  const refusal = `The deployment is refused unless another person has a key there, or "acceptWarnings" has the rule ${lastSshKeyAcceptance.rule}.`
  return Object.keys(old)
    .filter((host) => after.hosts[host]?.kind === 'node' && hasKeys(old, host) && !hasKeys(next, host))
    .map((host) => lastKey(host, `The lab lists no SSH key for ${host} any more. ${refusal}`))
}

function describeEndedPasswords(before: Lab, old: SettingsByHost, next: SettingsByHost): readonly LabEffect[] {
  return Object.keys(next)
    .filter((host) => Object.hasOwn(before.hosts, host) && getOwn(old, host)?.passwords !== false)
    .filter((host) => next[host]?.passwords === false)
    .map((host) => passwordsEnded(host, `${host} accepts no passwords over SSH from now on.`))
}

function describeGrants(
  before: Lab,
  after: Lab,
  old: SettingsByHost,
  next: SettingsByHost,
  nameKey: KeyNamer,
): readonly LabEffect[] {
  const logins = Object.entries(next).flatMap(([host, settings]) =>
    compareLogins(settings, getOwn(old, host), nameKey).map((login): HostLogin => ({ ...login, host })),
  )
  return [...Map.groupBy(logins, ({ id }) => id).values()].map((same) => {
    const { user, method } = same[0]!
    const hosts = unique(same.map(({ host }) => host))
    const subject = `${user} on ${abbreviateHosts(after, hosts)}`
    const effect = granted(subject, `${user} may log in to ${formatHosts(after, hosts)} ${method}.`)
    if (hosts.some((host) => after.hosts[host]?.kind === 'node')) return { ...effect, severity: 'notice' }
    const isForNewGuests = hosts.every((host) => !Object.hasOwn(before.hosts, host))
    return isForNewGuests ? { ...effect, secondary: true } : effect
  })
}

function describeRevocations(
  after: Lab,
  old: SettingsByHost,
  next: SettingsByHost,
  nameKey: KeyNamer,
): readonly LabEffect[] {
  // The drop-in stays on a host that leaves the service, so only its keys change.
  const logins = Object.entries(next).flatMap(([host, settings]) =>
    compareAccounts(getOwn(old, host), settings).map((login): HostLogin => ({ ...login, host })),
  )
  const effects = [...Map.groupBy(logins, ({ id }) => id).values()].map((same) => {
    const { user, method } = same[0]!
    const hosts = same.map(({ host }) => host)
    return revoked(user, `${user} may no longer log in to ${formatHosts(after, hosts)} ${method}.`)
  })

  const hosts = indexKeyHosts(after, next)
  const listed = Object.entries(old).map(([host, { keys }]) => [host, keys] as const)
  for (const former of listFormerSshKeys(listed, hosts)) {
    const { user, key } = former
    const inherited = listSshKeyLogins(former, hosts).filter(({ isInherited }) => isInherited)
    const describeCopies = (state: SshKeyLogin['state'], outcome: string, kind?: Host['kind']) => {
      const matching = inherited.filter((login) => login.state === state)
      const heirs = matching
        .map(({ host }) => host)
        .filter((host) => kind === undefined || hosts.get(host)?.kind === kind)
      return heirs.length === 0 ? '' : ` Inherited copies on ${formatHosts(after, heirs)} ${outcome}.`
    }
    const lost = `${user} may no longer log in to ${formatHosts(after, former.hosts)} with the key ${nameKey(key)}.`
    const copies = [
      describeCopies('revoked', 'are removed too'),
      describeCopies('unlisted', 'stay until the key leaves the lab', 'node'),
      describeCopies('unlisted', 'stay while the lab lists the key for a node of the same cluster', 'guest'),
    ]
    effects.push(revoked(user, lost + copies.join('')))
  }
  return effects
}

/** The hosts that quorate logs in to. A deployment asks the nodes instead which of them form a cluster. */
function indexKeyHosts(lab: Lab, settings: SettingsByHost): ReadonlyMap<string, SshKeyHost> {
  const all = Object.values(lab.hosts).filter(({ guest }) => guest?.os !== 'other')
  const pveNodes = all.filter((host) => host.kind === 'node' && runsProxmox(host)).map(({ name }) => name)
  const isClusterUnknown = !Object.hasOwn(lab.services, 'corosync')
  const listSources = ({ name, guest }: Host): readonly string[] => {
    const node = guest?.node ?? name
    const isHandMade = guest !== null && (guest.create === undefined || guest.create.existing === true)
    if (isHandMade || !pveNodes.includes(node)) return []
    return isClusterUnknown ? [node] : pveNodes
  }
  return new Map(
    all.map((host) => {
      const { name, kind } = host
      const keys = getOwn(settings, name)?.keys ?? {}
      const loginUser = findLoginUser(lab, host)
      return [name, { name, kind, keys, loginUser, inheritsFrom: listSources(host), isClusterUnknown }]
    }),
  )
}

/** quorate no longer changes a host that has left the lab. */
function describeKeptKeys(before: Lab, after: Lab, old: SettingsByHost): readonly LabEffect[] {
  const vmids = new Set(Object.values(after.hosts).flatMap(({ guest }) => guest?.vmid ?? []))
  const effects: LabEffect[] = []
  for (const [host, { keys }] of Object.entries(old)) {
    const isRenamed = !Object.hasOwn(after.hosts, host) && vmids.has(before.hosts[host]?.guest?.vmid ?? 0)
    const isManaged = Object.hasOwn(after.hosts, host) && after.hosts[host]?.guest?.os !== 'other'
    if (isManaged || isRenamed || Object.hasOwn(after.guestsToDestroy ?? {}, host)) continue
    const names = unique(Object.values(keys).flat().map(describeSshKey))
    if (names.length === 0) continue
    const detail = `${host} is no longer managed, and still accepts the ${inflect(names, 'key')} ${joinWithAnd(names)}.`
    effects.push(kept(host, detail))
  }
  return effects
}

function describeOpenings(host: string, old: SshdSettings | undefined, next: SshdSettings): readonly LabEffect[] {
  const effects: LabEffect[] = []
  if (next.passwords && old?.passwords !== true) effects.push(passwords(host, `${host} accepts passwords over SSH.`))
  if (old === undefined || old.listen.length === 0) return effects

  if (next.listen.length === 0) effects.push(opened(host, `sshd on ${host} listens on all addresses.`))
  else if (next.listen.length > old.listen.length) {
    const added = joinWithAnd(setDifference(next.listen, old.listen))
    effects.push(opened(host, `sshd on ${host} also listens on ${added}.`))
  }
  return effects
}

/** For example "the nodes pve1 and pve2 and all 30 guests". No host is left unnamed. */
function formatHosts(lab: Lab, names: readonly string[]): string {
  const phrases: string[] = []
  for (const kind of ['node', 'guest']) {
    const ofKind = names.filter((name) => lab.hosts[name]?.kind === kind)
    if (ofKind.length === 0) continue
    const isAll = ofKind.length === Object.values(lab.hosts).filter((host) => host.kind === kind).length
    if (isAll && ofKind.length > maxNamedHosts) phrases.push(`all ${ofKind.length} ${kind}s`)
    else phrases.push(`the ${inflect(ofKind, kind)} ${joinWithAnd(ofKind)}`)
  }
  return phrases.join(' and ')
}

const maxNamedHosts = 8

/** For a headline: "wiki", or "2 nodes and 1 guest". */
function abbreviateHosts(lab: Lab, names: readonly string[]): string {
  if (names.length === 1) return names[0]!
  const counts = ['node', 'guest'].flatMap((kind) => {
    const { length } = names.filter((name) => lab.hosts[name]?.kind === kind)
    return length === 0 ? [] : [pluralize(length, kind)]
  })
  return counts.join(' and ')
}

/** Returns the logins that `one` allows and `other` does not. */
function compareLogins(
  one: SshdSettings | undefined,
  other: SshdSettings | undefined,
  nameKey: KeyNamer = describeSshKey,
): readonly Login[] {
  const keys = subtractSshKeys(one?.keys ?? {}, other?.keys ?? {}).map((each): Login => {
    return { user: each.user, method: `with the key ${nameKey(each.key)}`, id: identifySshKey(each) }
  })
  return [...compareAccounts(one, other), ...keys]
}

/** The same for whole accounts. Without settings, or without a list of users, all users may log in. */
function compareAccounts(one: SshdSettings | undefined, other: SshdSettings | undefined): readonly Login[] {
  if (other === undefined) return []
  const allowsRoot = ({ rootLogin, users }: SshdSettings) => rootLogin && (users.length === 0 || users.includes('root'))
  const root = (one === undefined || allowsRoot(one)) && !allowsRoot(other) ? ['root'] : []
  const users =
    other.users.length === 0 ? [] : setDifference(unlessEmpty(one?.users) ?? ['any other user'], other.users)
  return [...root, ...users.filter((user) => user !== 'root')].map((user) => ({ user, method: 'over SSH', id: user }))
}

/** The drop-in stays on a host that leaves the service, so that revokes only its keys. */
export function listRevokedSshAccess(before?: SshdSettings, after?: SshdSettings): readonly string[] {
  const logins = compareLogins(before, after)
  const clauses = logins.map(({ user, method }) => `${user} can still log in ${method}`)
  if (after === undefined) return clauses
  if (before?.passwords !== false && !after.passwords) clauses.push('sshd still accepts passwords')
  if (after.listen.length === 0) return clauses
  const closed = setDifference(unlessEmpty(before?.listen) ?? ['all addresses'], after.listen)
  return [...clauses, ...closed.map((address) => `sshd still listens on ${address}`)]
}
