/** What `quorate import` found, for a terminal: first how well the lab fits, then everything that a person should know. */
import type { Spot } from '../../../../renderers/renderer.ts'
import { reportProblems } from '../../definition/report.ts'
import { harmless } from '../../definition/shown.ts'
import type { ComparedFile } from '../../inventory/compared-file.ts'
import { setCommand } from '../../secrets/audit.ts'
import { needsNothing, type InventoryDocument } from '../inventory-document.ts'
import { plural } from '../../plural.ts'

export function inventoryText(found: InventoryDocument, colour: boolean): string {
  const { folder, written, problems, files, disagreements, remarks, left } = found
  const parts = [
    `${folder} now has a lab of ${plural(written.length, 'file')}; nothing was changed on any host\n`,
    // What stays as found is said below.
    reportProblems({ problems: problems.filter(({ rule }) => rule !== 'as-found'), files: written.length }, { colour }),
    found.lab === null ? notYet : proof(files),
    section(
      'The hosts disagree; the lab says what the first one says',
      disagreements.flatMap(({ what, places }) => [
        harmless(what),
        ...places.map((place) => `  ${spot(place)}  ${harmless(place.says)}`),
      ]),
    ),
    section(
      'Not understood',
      merged(remarks.map((remark) => ({ ...remark, path: spot({ ...remark, host: '' }), text: remark.message }))),
    ),
    section(
      'Files that the lab does not write: they stay as they are',
      merged(left.map(({ host, path, why }) => ({ host, path, text: why ?? '' }))),
    ),
    secretsText(found.secrets),
    found.lab === null ? '' : inShort(found),
    `\nNext: look at ${folder}, then run "quorate check --lab ${folder}" and "quorate deploy --lab ${folder}", which only shows what it would do\n`,
  ]
  return parts.join('')
}

const notYet = '\nOnce this is fixed, "quorate deploy" shows how the lab differs from the hosts\n'

const kinds: readonly (readonly [ComparedFile['same'], string])[] = [
  ['bytes', 'the same, byte for byte'],
  ['meaning', 'the same except for comments, order or spelling'],
  ['found', 'kept as found, in as-found/: if you delete one there, the lab changes it like this'],
  ['other', 'not the same: a deployment with --adopt would change them'],
  ['absent', 'not on the hosts, which get none: take the empty one out of as-found/ to have it written'],
]

function proof(files: readonly ComparedFile[]): string {
  const lines = kinds.flatMap(([kind, what]) => {
    const own = files.filter(({ same }) => same === kind)
    if (own.length === 0) return []
    const shown = kind === 'bytes' ? own.filter(({ notes }) => notes.length > 0) : own
    const texts = shown.map(({ host, path, notes, changes }) => {
      const changed = [
        ...notes,
        ...(['found', 'other'].includes(kind) ? (changes ?? ['too different to be shown']) : []),
      ]
      return { host, path, text: changed.map((line) => `\n      ${harmless(line)}`).join('') }
    })
    return [`${plural(own.length, 'file')} ${own.length === 1 ? 'is' : 'are'} ${what}`, ...merged(texts).map(indented)]
  })
  return section('What the lab would write, compared with what the hosts have', lines)
}

interface Line {
  readonly host: string
  readonly path: string
  readonly text: string
}

/** What is the same on several hosts is said once. */
function merged(lines: readonly Line[]): readonly string[] {
  const hosts = new Map<string, string[]>()
  for (const { host, path, text } of lines) {
    const key = `${harmless(path)}${text === '' || text.startsWith('\n') ? text : `  ${harmless(text)}`}`
    hosts.set(key, [...(hosts.get(key) ?? []), host])
  }
  return [...hosts].map(([line, names]) => `${names.join(', ')}:${line}`)
}

function secretsText({ kept, unset }: InventoryDocument['secrets']): string {
  const reasons = [...new Set(unset.map(({ why }) => why))]
  return section('Secrets', [
    ...(kept.length === 0 ? [] : [`encrypted in secrets.yaml: ${kept.join(', ')}`]),
    ...reasons.flatMap((why) => [
      `not written, because ${harmless(why)}: the files with them are left to their hosts. To have the lab write them, delete the empty ones in as-found/ and run:`,
      ...unset.filter((one) => one.why === why).map((one) => `  ${setCommand(one.id)}   (it is in ${spot(one)})`),
    ]),
  ])
}

/** The last thing that a person sees. */
function inShort({ files, left, remarks }: InventoryDocument): string {
  const managed = files.filter(({ same }) => same === 'bytes' || same === 'meaning')
  const kept = files.filter(({ same }) => same === 'found')
  const isKept = ({ host, path }: Spot) => kept.some((file) => file.host === host && file.path === path)
  const besides = remarks.every(isKept) ? '' : ', and what is listed under "Not understood"'
  return section('In short', [
    `from the lab: ${plural(managed.length, 'file')}${servicesIn(managed)}`,
    `as found on the hosts, until you delete them in as-found/: ${plural(kept.length, 'file')}${servicesIn(kept)}`,
    `left to the hosts, not looked after: ${plural(left.length, 'file')}${besides}`,
    needsNothing({ lab: '', files })
      ? 'the first deployment changes nothing on any host'
      : 'the first deployment stops for the files that are not the same',
  ])
}

function servicesIn(files: readonly ComparedFile[]): string {
  const services = [...new Set(files.map(({ service }) => service))].toSorted()
  return services.length === 0 ? '' : ` (${services.join(', ')})`
}

function section(title: string, lines: readonly string[]): string {
  return lines.length === 0 ? '' : `\n${title}:\n${lines.map((line) => `  ${line}\n`).join('')}`
}

function indented(line: string): string {
  return `  ${line}`
}

function spot({ host, path, line }: Spot): string {
  return `${host === '' ? '' : `${host}:`}${harmless(path)}${line === 0 ? '' : `:${line}`}`
}
