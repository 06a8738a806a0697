/**
 * The files in which Proxmox VE keeps passwords and second factors (pve-access-control 9.1.1, Auth/PVE.pm and
 * API2/User.pm delete_user). Texts have one character per byte. Pure.
 */
import { splitLinesKeepEnds } from '../../../bundle/entries/format.ts'
import { isRecord } from '../../../../../renderers/shared/collections.ts'

export interface PveLoginFile {
  readonly path: string
  /** Returns `text` with the users' entries replaced by those in `source`. An empty source removes them. */
  readonly replaceUsers: (text: string, users: readonly string[], source: string) => string
}

/** Second factors come first, so that a rollback never restores a password without them. */
export const pveLoginFiles: readonly PveLoginFile[] = [
  { path: '/etc/pve/priv/tfa.cfg', replaceUsers: replaceSecondFactors },
  { path: '/etc/pve/priv/shadow.cfg', replaceUsers: replacePasswords },
]

/** Only the realm "pve" has passwords in this file, and its users are listed without the realm. */
function replacePasswords(text: string, users: readonly string[], source: string): string {
  const names = users.filter((user) => user.endsWith('@pve')).map((user) => user.slice(0, -'@pve'.length))
  return replaceLines(text, names, source)
}

function replaceLines(text: string, names: readonly string[], source: string): string {
  const isNamed = (line: string) => names.includes(line.split(':')[0]?.trim() ?? '')
  const rest = splitLinesKeepEnds(text).filter((line) => !isNamed(line))
  const added = splitLinesKeepEnds(source).filter(isNamed)
  if (added.length === 0) return rest.join('')
  return [...rest, ...added].map((line) => (line.endsWith('\n') ? line : `${line}\n`)).join('')
}

/** The file is JSON since Proxmox VE 7.1. An older file with "USER:TYPE:DATA" lines remains until its next change. */
function replaceSecondFactors(text: string, users: readonly string[], source: string): string {
  const [config, saved] = [parseJsonObject(text), parseJsonObject(source)]
  if (config === null && saved === null) return replaceLines(text, users, source)
  const entries = Object.entries(config?.users ?? {})
  const restored = Object.entries(saved?.users ?? {}).filter(([user]) => users.includes(user))
  const rest = entries.filter(([user]) => !users.includes(user))
  if (rest.length === entries.length && restored.length === 0) return text
  const json = JSON.stringify({ ...config?.all, users: Object.fromEntries([...rest, ...restored]) })
  return Buffer.from(json).toString('latin1')
}

function parseJsonObject(text: string): { readonly all: object; readonly users: object } | null {
  try {
    const all: unknown = JSON.parse(Buffer.from(text, 'latin1').toString())
    return isRecord(all) ? { all, users: isRecord(all['users']) ? all['users'] : {} } : null
  } catch {
    return null
  }
}
