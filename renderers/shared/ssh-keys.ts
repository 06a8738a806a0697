/** Decides which SSH keys may log in to which account of which host. The review, the deployment and `status` ask here. */
import { getOwn } from './collections.ts'

/** Contains one file per user. The folder and all its parents are owned by root, as sshd requires. */
export const authorizedKeysFolder = '/etc/ssh/authorized_keys'

/** The entry of `acceptWarnings` that lets a deployment remove the last key of a person from a node. */
export const lastSshKeyAcceptance = { rule: 'last-ssh-key', subject: 'sshd' } as const

/** Lines of .pub files. */
export type SshKeysByUser = Readonly<Record<string, readonly string[]>>

export interface SshKeyHost {
  readonly name: string
  readonly kind: 'node' | 'guest'
  /** The keys that the lab lists for this host. */
  readonly keys: SshKeysByUser
  /** The account that quorate logs in to. */
  readonly loginUser: string
  /** The nodes whose key file for root this host shares, or has copied when it was created. */
  readonly inheritsFrom: readonly string[]
  /** Set for a guest whose node may form a cluster with nodes that `inheritsFrom` lacks. */
  readonly isClusterUnknown?: boolean
}

/** A key that the lab has listed for an account, and no longer lists on some of `hosts`. */
export interface FormerSshKey {
  readonly user: string
  readonly key: string
  readonly hosts: readonly string[]
}

export interface SshKeyLogin {
  readonly host: string
  readonly user: string
  readonly key: string
  /** "unlisted": the host may have inherited the key, and neither gains nor loses it. */
  readonly state: 'granted' | 'revoked' | 'unlisted'
  /** Whether the lab has not listed the key for this host, so that it can only have a copy from a node. */
  readonly isInherited: boolean
}

/**
 * Lists the accounts that the key may have reached. An account loses the key if the lab no longer lists it there. A
 * guest loses an inherited copy once the key has left the nodes of its cluster, and a node once it has left the lab. The
 * latter cannot be known if `hosts` is not the whole lab.
 */
export function listSshKeyLogins(
  { user, key, hosts: listedOn }: FormerSshKey,
  hosts: ReadonlyMap<string, SshKeyHost>,
  isWholeLab = true,
): readonly SshKeyLogin[] {
  const isListed = (host: SshKeyHost | undefined, account: string) => hasSshKey(getOwn(host?.keys ?? {}, account), key)
  // A key that moves between root and quorate's account on the nodes is still one that new guests get.
  const isInLab = (host: SshKeyHost) => isListed(host, user) || (host.kind === 'node' && isListed(host, host.loginUser))
  const hasLeft = isWholeLab && ![...hosts.values()].some(isInLab)
  const hasLeftNodes = (names: readonly string[]) =>
    names.every((name) => (hosts.has(name) ? !isInLab(hosts.get(name)!) : isWholeLab))
  const hasLeftAllNodes = isWholeLab && ![...hosts.values()].some((host) => host.kind === 'node' && isInLab(host))
  const losesCopy = ({ kind, inheritsFrom, isClusterUnknown }: SshKeyHost) =>
    kind === 'node' ? hasLeft : isClusterUnknown === true ? hasLeftAllNodes : hasLeftNodes(inheritsFrom)

  const logins: SshKeyLogin[] = []
  for (const host of hosts.values()) {
    const wasListed = listedOn.includes(host.name)
    if (wasListed)
      logins.push({
        host: host.name,
        user,
        key,
        state: isListed(host, user) ? 'granted' : 'revoked',
        isInherited: false,
      })

    const isPassedOn = (node: string) =>
      user === 'root' || (host.kind === 'guest' && user === hosts.get(node)?.loginUser)
    const sources = host.inheritsFrom.filter((node) => listedOn.includes(node) && isPassedOn(node))
    const account = host.kind === 'node' ? 'root' : host.loginUser
    if (sources.length === 0 || (wasListed && account === user)) continue

    const isGranted = isListed(host, account) || sources.some((node) => isListed(hosts.get(node), user))
    const state = isGranted ? 'granted' : losesCopy(host) ? 'revoked' : 'unlisted'
    logins.push({ host: host.name, user: account, key, state, isInherited: true })
  }
  return logins
}

/** Lists the keys of `before`, which is by host, that a host in `hosts` no longer has. */
export function listFormerSshKeys(
  before: Iterable<readonly [host: string, keys: SshKeysByUser]>,
  hosts: ReadonlyMap<string, SshKeyHost>,
): readonly FormerSshKey[] {
  const former: FormerSshKey[] = []
  for (const [name, keys] of before) {
    const host = hosts.get(name)
    if (host === undefined) continue
    for (const { user, key } of subtractSshKeys(keys, host.keys)) former.push({ user, key, hosts: [name] })
  }
  return mergeFormerSshKeys(former)
}

/** Returns one entry for each account and key. */
export function mergeFormerSshKeys(keys: readonly FormerSshKey[]): readonly FormerSshKey[] {
  const merged = new Map<string, { user: string; key: string; hosts: Set<string> }>()
  for (const { user, key, hosts } of keys) {
    const id = identifySshKey({ user, key })
    const entry = merged.get(id) ?? { user, key, hosts: new Set() }
    for (const host of hosts) entry.hosts.add(host)
    merged.set(id, entry)
  }
  return [...merged.values()].map((entry) => ({ ...entry, hosts: [...entry.hosts].toSorted() }))
}

type AccountKey = Pick<FormerSshKey, 'user' | 'key'>

export function identifySshKey({ user, key }: AccountKey): string {
  return `${user} ${parseAuthorizedKey(key)?.data ?? key}`
}

/** Returns the keys that `one` has and `other` lacks for the same account. */
export function subtractSshKeys(one: SshKeysByUser, other: SshKeysByUser): readonly AccountKey[] {
  const missing: AccountKey[] = []
  for (const [user, keys] of Object.entries(one))
    for (const key of keys) if (!hasSshKey(getOwn(other, user), key)) missing.push({ user, key })
  return missing
}

/** Options and comments do not count. */
export function hasSshKey(lines: readonly string[] | undefined, key: string): boolean {
  if (lines === undefined) return false
  if (lines.includes(key)) return true
  const data = parseAuthorizedKey(key)?.data
  return data !== undefined && lines.some((line) => line.includes(data) && parseAuthorizedKey(line)?.data === data)
}

export interface AuthorizedKey {
  readonly options: string
  /** In base64, without padding. */
  readonly data: string
  readonly comment: string
}

/** See AUTHORIZED_KEYS FILE FORMAT in sshd(8). Options may contain spaces, and even another key, in quotation marks. */
const keyLinePattern =
  /^[ \t]*(?!#)(?:((?:[^\s"]|"(?:\\"|\\(?!")|[^"\\])*")+)[ \t]+)??(?:ssh|ecdsa|sk|rsa)-[\w@.-]+[ \t]+(AAAA[A-Za-z0-9+/]+)=*(?:\s(.*))?$/s

/** Returns null for a comment, and for any other line that has no key. */
export function parseAuthorizedKey(line: string): AuthorizedKey | null {
  const [, options = '', data, comment = ''] = keyLinePattern.exec(line) ?? []
  return data === undefined ? null : { options, data, comment: comment.trim() }
}

/** Names a key by its comment, or else by its last characters. */
export function describeSshKey(key: string): string {
  return parseAuthorizedKey(key)?.comment || `…${key.slice(-8)}`
}
