/** Records the modes and owners that the files in as-found/ have on their hosts, because git stores neither. */
import { asFoundFolder, type Finding } from '../../../renderers/renderer.ts'
import { warningFinding, errorFinding } from '../../../renderers/shared/model/findings.ts'

export interface FileModeAndOwner {
  /** Four octal digits. */
  readonly mode: string
  /** For example "root:root". */
  readonly owner: string
}

/**
 * This file is stored next to the hosts' folders in as-found/. Its name cannot collide with them, because no host has
 * this name.
 */
export const importedPermissionsFileName = 'access.txt'

const heading =
  '# These files keep the mode and owner that they had on their hosts, instead of those that quorate would set.\n'

/** `permissions` is keyed by host and path, such as "pve1/etc/keepalived/keepalived.conf". */
export function formatImportedPermissionsFile(permissions: Readonly<Record<string, FileModeAndOwner>>): string {
  const lines = Object.entries(permissions).map(([name, { mode, owner }]) => `${mode} ${owner} ${name}\n`)
  return `${heading}${lines.join('')}`
}

interface PermissionLine {
  readonly text: string
  readonly name: string
  readonly access: FileModeAndOwner | null
}

function parseLines(text: string): readonly PermissionLine[] {
  const lines = text.split('\n').map((line) => line.trim())
  return lines
    .filter((line) => line !== '' && !line.startsWith('#'))
    .map((line) => {
      const [, mode = '', owner = '', name = ''] =
        /^(0[0-7]{3})\s+([a-z0-9._-]+:[a-z0-9._-]+)\s+(\S+)$/.exec(line) ?? []
      return { text: line, name, access: name === '' ? null : { mode, owner } }
    })
}

const cache = new WeakMap<object, ReadonlyMap<string, FileModeAndOwner>>()

/** Returns the permissions keyed by host and path. */
export function parseImportedFilePermissions(
  asFound: Readonly<Record<string, string>>,
): ReadonlyMap<string, FileModeAndOwner> {
  const cached = cache.get(asFound)
  if (cached !== undefined) return cached
  const lines = parseLines(asFound[importedPermissionsFileName] ?? '')
  const permissions = new Map(lines.flatMap(({ name, access }) => (access === null ? [] : [[name, access] as const])))
  cache.set(asFound, permissions)
  return permissions
}

/**
 * Reports malformed lines, and lines about a file that is not deployed to the host. `written` has the host and path of
 * every deployed file.
 */
export function validateImportedPermissionsFile(
  asFound: Readonly<Record<string, string>>,
  written: ReadonlySet<string>,
): readonly Finding[] {
  const at = { file: `${asFoundFolder}${importedPermissionsFileName}`, path: [] }
  return parseLines(asFound[importedPermissionsFileName] ?? '').flatMap(({ text, name, access }) => {
    const help = 'write MODE OWNER HOST/PATH, for example: 0644 root:root pve1/etc/dnsmasq.conf; or remove the line'
    if (access === null)
      return [errorFinding('as-found-access', at, `"${text}" is not in the form MODE OWNER HOST/PATH`, help)]
    if (Object.hasOwn(asFound, name) || written.has(name)) return []
    return [warningFinding('as-found-access', at, `no service writes "${name}"`, 'remove the line')]
  })
}
