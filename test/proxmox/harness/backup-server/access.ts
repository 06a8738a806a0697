/** The accounts and privileges of the backup server's test double. Paths in comments are in proxmox-backup 3.2.4. */

type Privilege = 'Audit' | 'Backup' | 'Modify' | 'Prune' | 'Read'

/** pbs-api-types/src/acl.rs, ROLE_DATASTORE_*. Verification is not simulated. */
const rolePrivileges = {
  DatastoreAdmin: ['Audit', 'Backup', 'Modify', 'Prune', 'Read'],
  DatastoreAudit: ['Audit'],
  DatastoreBackup: ['Backup'],
  DatastorePowerUser: ['Backup', 'Prune'],
  DatastoreReader: ['Audit', 'Read'],
  NoAccess: [],
} as const

export interface BackupAccount {
  /** A user's password, or a token's secret. */
  password: string
  /** Keyed by "DATASTORE" or "DATASTORE/NAMESPACE". A role also applies to the namespaces below. */
  roles: Record<string, keyof typeof rolePrivileges>
}

/** Keyed by "USER@REALM" or "USER@REALM!TOKEN". A token has no privilege that its user lacks. */
export type BackupAccounts = Record<string, BackupAccount>

/** A request that the server refuses. */
export class Refusal extends Error {
  readonly status: number

  constructor(message: string, status = 400) {
    super(message)
    this.status = status
  }
}

const withoutToken = (account: string): string => account.replace(/!.*/, '')

/**
 * Tells whether the account has one of the privileges. The role on the longest path replaces the others
 * (pbs-config/src/acl.rs, AclTree::roles). root@pam has every privilege, and a token is limited by its user
 * (pbs-config/src/cached_user_info.rs, lookup_privs_details).
 */
export function hasPrivilege(
  accounts: BackupAccounts,
  account: string,
  place: string,
  wanted: readonly Privilege[],
): boolean {
  const granted = (name: string): readonly Privilege[] => {
    if (name === 'root@pam') return rolePrivileges.DatastoreAdmin
    const nearest = Object.entries(accounts[name]?.roles ?? {})
      .filter(([path]) => `${place}/`.startsWith(`${path}/`))
      .toSorted(([a], [b]) => b.length - a.length)[0]
    return rolePrivileges[nearest?.[1] ?? 'NoAccess']
  }
  return wanted.some((privilege) => [account, withoutToken(account)].every((name) => granted(name).includes(privilege)))
}

/** The privileges that allow an action on every backup group, and those that allow it on the account's own. */
export interface RequiredPrivileges {
  readonly all: readonly Privilege[]
  readonly owned: readonly Privilege[]
}

/** Returns whose groups the account may act on, or refuses (src/backup/hierarchy.rs, check_ns_privs_full). */
export function checkPrivileges(
  accounts: BackupAccounts,
  account: string,
  place: string,
  { all, owned }: RequiredPrivileges,
): 'all' | 'owned' {
  if (hasPrivilege(accounts, account, place, all)) return 'all'
  if (hasPrivilege(accounts, account, place, owned)) return 'owned'
  const names = [...all, ...owned].map((privilege) => `Datastore.${privilege}`).join('|')
  throw new Refusal(`permission check failed - missing ${names} on /datastore/${place}`, 403)
}

/**
 * A user counts as the owner of its tokens' groups, but a token does not own its user's or another token's
 * (pbs-datastore/src/datastore.rs, check_backup_owner).
 */
export function isOwner(account: string, owner: string): boolean {
  return account === owner || account === withoutToken(owner)
}
