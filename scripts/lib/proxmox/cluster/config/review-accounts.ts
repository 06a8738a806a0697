/** Compares the lab's users, API tokens and permissions with those that a cluster has. Pure. */
import {
  findReferencedAccount,
  isAccountEntryName,
  listAccountIds,
  listRemovedAccountIds,
} from '../../../bundle/entries/accounts.ts'
import type { PveConfigProblem } from './config-files.ts'

/** Entries are named as in the manifest, such as "user anna@pve". */
export interface PveAccountChange {
  /** user.cfg before and after the run. */
  readonly before: string
  readonly after: string
  /** The lab's entries, with their texts. */
  readonly labEntries: ReadonlyMap<string, string>
  /** The entries that the lab marks as existing. */
  readonly existing: ReadonlySet<string>
  /** The entries that an earlier deployment created. */
  readonly created: ReadonlySet<string>
  /** The entries that an earlier deployment marked as existing. */
  readonly previouslyExisting: readonly string[]
}

const rootUser = 'root@pam'
const idOf = (name: string) => name.slice(name.indexOf(' ') + 1)
const userOf = (id: string) => id.split('!')[0] ?? ''
const removeTokenCommand = (id: string) => `pveum user token remove ${id.replace('!', ' ')}`

export function findPveAccountProblems(change: PveAccountChange): readonly PveConfigProblem[] {
  const problems = findOwnershipProblems(change)
  const removed = listRemovedAccountIds(change.before, change.after)
  // Proxmox VE drops the tokens of a user that no longer exists.
  for (const id of listAccountIds(change.after)) {
    if (!removed.includes(userOf(id))) continue
    const what = `removing the user ${userOf(id)} would also remove the token ${id}, which the lab did not create`
    const fix = `run "${removeTokenCommand(id)}" on a node, or keep ${userOf(id)} in the lab with "enabled: false"`
    problems.push({ what, fix })
  }
  // Proxmox VE drops a permission for an unknown token when it next writes the file.
  for (const id of listUnknownAccounts(change).filter((each) => each.includes('!'))) {
    const what = `"access" names the token ${id}, which is neither in the lab nor in Proxmox VE`
    problems.push({ what, fix: `add ${id} under "users" in services/proxmox.yaml, or remove it from "access"` })
  }
  return problems
}

function findOwnershipProblems({ before, labEntries, existing, created }: PveAccountChange): PveConfigProblem[] {
  const present = listAccountIds(before)
  const problems: PveConfigProblem[] = []
  for (const name of [...labEntries.keys()].filter(isAccountEntryName)) {
    const id = idOf(name)
    const isToken = name.startsWith('token ')
    const isCreated = created.has(name)
    const isForeign = present.has(id) && !isCreated
    if (isForeign && !existing.has(name)) {
      const what = `the ${name} already exists in Proxmox VE, and the lab did not create it`
      const alternative = isToken ? ", or give the lab's token another ID" : ''
      problems.push({ what, fix: `add "existing: true" to ${id} in services/proxmox.yaml${alternative}` })
    } else if (isToken && !isForeign && existing.has(name)) {
      const reason = isCreated ? 'the lab created it, and its value would be deleted' : 'Proxmox VE does not have it'
      const fix = `remove "existing" from ${id}, or remove the token from services/proxmox.yaml`
      problems.push({ what: `the ${name} is marked as existing, but ${reason}`, fix })
    }
  }
  return problems
}

function listUnknownAccounts({ after, labEntries }: PveAccountChange): readonly string[] {
  const known = listAccountIds(after)
  const referenced = new Set([...labEntries.keys()].flatMap((name) => findReferencedAccount(name) ?? []))
  return [...referenced].filter((id) => id !== rootUser && !known.has(id))
}

export function listPveAccountWarnings(change: PveAccountChange): readonly string[] {
  const unknown = listUnknownAccounts(change)
    .filter((id) => !id.includes('!'))
    .map((id) => {
      const alternative = /@(?:pve|pam)$/.test(id) ? `run "pveum user add ${id}" on a node` : 'synchronise its realm'
      return `the lab gives permissions or a group to ${id}, but this user is neither in the lab nor in Proxmox VE; add it under "users" in services/proxmox.yaml, or ${alternative}`
    })
  const present = listAccountIds(change.after)
  const released = change.previouslyExisting
    .filter((name) => !change.labEntries.has(name) && present.has(idOf(name)) && idOf(name) !== rootUser)
    .map((name) => {
      const command = name.startsWith('token ') ? removeTokenCommand(idOf(name)) : `pveum user delete ${idOf(name)}`
      return `the ${name} stays in Proxmox VE, because the lab did not create it; to remove it, run on a node: ${command}`
    })
  return [...unknown, ...released, ...listFirstPasswordHints(change)]
}

function listFirstPasswordHints({ before, labEntries }: PveAccountChange): readonly string[] {
  const present = listAccountIds(before)
  const tokens = [...labEntries.keys()].filter((name) => name.startsWith('token '))
  const tokenOwners = new Set(tokens.map((name) => userOf(idOf(name))))
  const hints: string[] = []
  for (const [name, line] of labEntries) {
    const id = idOf(name)
    if (!name.startsWith('user ') || present.has(id) || id === rootUser) continue
    // A user with tokens, but without a name or an email address, is for a program.
    if (tokenOwners.has(id) && line.split(':').slice(4, 7).join('') === '') continue
    const user = `the new user ${id}`
    if (id.endsWith('@pve'))
      hints.push(`${user} has no password; after the deployment, set one on a node: pveum passwd ${id}`)
    if (id.endsWith('@pam'))
      hints.push(`${user} logs in with a Linux account; if a node has none, run there: adduser ${id.slice(0, -4)}`)
  }
  return hints
}
