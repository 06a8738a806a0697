/** Modes and owners that files of the lab's as-found/ have on their hosts: a repository keeps neither. */
import { foundFolder, type Finding } from '../../../renderers/renderer.ts'
import { doubt, mistake } from '../../../renderers/shared/model/mistake.ts'

export interface Access {
  /** Four octal digits. */
  readonly mode: string
  /** "root:root" */
  readonly owner: string
}

/** No host has such a name. */
export const accessFile = 'access.txt'

const heading = '# Files that have another mode or owner on their hosts than the lab would give them. They keep it.\n'

/** `accesses`: by host and path, "pve1/etc/keepalived/keepalived.conf". */
export function accessText(accesses: Readonly<Record<string, Access>>): string {
  const lines = Object.entries(accesses).map(([name, { mode, owner }]) => `${mode} ${owner} ${name}\n`)
  return `${heading}${lines.join('')}`
}

interface Line {
  readonly text: string
  readonly name: string
  readonly access: Access | null
}

function linesIn(text: string): readonly Line[] {
  const lines = text.split('\n').map((line) => line.trim())
  return lines
    .filter((line) => line !== '' && !line.startsWith('#'))
    .map((line) => {
      const [, mode = '', owner = '', name = ''] = /^(0[0-7]{3})\s+([a-z0-9_-]+:[a-z0-9_-]+)\s+(\S+)$/.exec(line) ?? []
      return { text: line, name, access: name === '' ? null : { mode, owner } }
    })
}

const known = new WeakMap<object, ReadonlyMap<string, Access>>()

/** By host and path. */
export function accessesIn(asFound: Readonly<Record<string, string>>): ReadonlyMap<string, Access> {
  const before = known.get(asFound)
  if (before !== undefined) return before
  const lines = linesIn(asFound[accessFile] ?? '')
  const accesses = new Map(lines.flatMap(({ name, access }) => (access === null ? [] : [[name, access] as const])))
  known.set(asFound, accesses)
  return accesses
}

/** Lines that say nothing, or something of a file that the host does not get. `written`: by host and path, all that hosts get. */
export function accessFindings(
  asFound: Readonly<Record<string, string>>,
  written: ReadonlySet<string>,
): readonly Finding[] {
  const at = { file: `${foundFolder}${accessFile}`, path: [] }
  return linesIn(asFound[accessFile] ?? '').flatMap(({ text, name, access }) => {
    const help = 'write MODE OWNER HOST/PATH, for example: 0644 root:root pve1/etc/dnsmasq.conf; or remove the line'
    if (access === null)
      return [mistake('as-found-access', at, `"${text}" does not say a mode, an owner and a file`, help)]
    if (Object.hasOwn(asFound, name) || written.has(name)) return []
    return [doubt('as-found-access', at, `no service writes "${name}"`, 'remove the line')]
  })
}
