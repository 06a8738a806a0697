/** The users and API tokens in user.cfg, by their entry names: "user anna@pve" and "token anna@pve!ci". */
import { parseSharedEntries, type EntryFormat } from './format.ts'
import { mergeIntoSharedFile } from './merge.ts'

export function isAccountEntryName(name: string): boolean {
  return /^(?:user|token) /.test(name)
}

/** Returns the user or token that a permission or a group membership refers to. */
export function findReferencedAccount(name: string): string | undefined {
  const [kind, , account] = name.split(' ')
  return (kind === 'acl' || kind === 'group') && account?.startsWith('@') === false ? account : undefined
}

/** Returns the IDs of the users and tokens in a text of user.cfg. */
export function listAccountIds(text: string): ReadonlySet<string> {
  return new Set([...text.matchAll(/^[ \t]*(?:user|token)[ \t]*:[ \t]*([^\s:]+)/gm)].map(([, id = '']) => id))
}

export function listRemovedAccountIds(before: string, after: string): readonly string[] {
  const remaining = listAccountIds(after)
  return [...listAccountIds(before)].filter((id) => !remaining.has(id))
}

/**
 * Removes the permissions and group memberships of removed users and tokens, as Proxmox VE's API does. Otherwise a later
 * account with the same name would inherit them. Entries in `ours` stay, because the lab still asks for them.
 */
export function removeReferencesToRemovedAccounts(
  format: EntryFormat,
  before: string,
  after: string,
  ours: ReadonlyMap<string, string>,
): string {
  const removed = new Set(listRemovedAccountIds(before, after))
  if (removed.size === 0) return after
  const names = [...parseSharedEntries(format, after).keys()]
  const references = names.filter((name) => removed.has(findReferencedAccount(name) ?? '') && !ours.has(name))
  return mergeIntoSharedFile(format, after, new Set(references), new Map())
}
