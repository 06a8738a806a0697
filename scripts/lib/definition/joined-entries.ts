/** Reports a value that is one entry of a list but looks like several, with the list to write. Pure. */
import type { Finding, LabPath } from '../../../renderers/renderer.ts'
import { warningFinding } from '../../../renderers/shared/model/findings.ts'
import { sanitizeForDisplay, showValue } from '../../../renderers/shared/display-value.ts'
import type { LabText, ParsedLabFiles } from './parse-lab-files.ts'
import { allowsText, listSchemaForms, type SchemaDefinitions } from './schema/schema-forms.ts'
import { valueAtPath } from './value-at-path.ts'
import { formatYaml, type YamlPath } from './yaml/format-yaml.ts'
import { canLookLikeList, isListItem, splitListEntry, type EntrySplit } from './yaml/split-list-entry.ts'

interface JoinedEntry extends EntrySplit {
  readonly text: LabText
  /** What the schema and the services have found because of it. */
  readonly findings: readonly Finding[]
}

/**
 * Returns `findings` with one finding for each such list. A value that a rule has rejected keeps that rule and its
 * severity. Any other gets a warning, because such labs deploy. Few labs need `getDefs`.
 */
export function reportJoinedEntries(
  findings: readonly Finding[],
  files: ParsedLabFiles,
  getDefs: () => SchemaDefinitions,
): readonly Finding[] {
  const joined = findJoinedEntries(findings, files, getDefs)
  const explained = new Set(joined.flatMap((entry) => entry.findings))
  const reported = findings.filter((finding) => !explained.has(finding))

  const byList = Map.groupBy(joined, ({ text }) => formatLocation({ file: text.file, path: toListPath(text) }))
  // Aliases repeat a list at several paths.
  const bySource = Map.groupBy(byList.values(), (list) => list.map(({ text }) => `${text.file}:${text.offset}`).join())
  for (const lists of bySource.values()) {
    const caused = lists.flat().flatMap((entry) => entry.findings)
    reported.push(describeList(lists[0]!, caused, files))
  }
  return reported
}

function findJoinedEntries(
  findings: readonly Finding[],
  { separableTexts, byPath }: ParsedLabFiles,
  getDefs: () => SchemaDefinitions,
): readonly JoinedEntry[] {
  const aboutValues = findings.filter(({ onKey }) => onKey !== true)
  const byOrigin = Map.groupBy(aboutValues, ({ at }) =>
    formatLocation(byPath.get(at.file)?.findOrigin?.(at.path) ?? at),
  )

  const joined: JoinedEntry[] = []
  for (const text of separableTexts) {
    // Most rules see a single value as the first item of a list.
    const paths = [[...text.path, 0], text.path]
    const found = paths.flatMap((path) => byOrigin.get(formatLocation({ file: text.file, path })) ?? [])
    const split = found.length > 0 || canLookLikeList(text) ? splitIfInList(text, getDefs()) : null
    if (split === null) continue

    const caused = split.explainsFindings ? found : []
    if (split.isLikely || caused.length > 0) joined.push({ ...split, text, findings: caused })
  }
  return joined
}

function splitIfInList(text: LabText, defs: SchemaDefinitions): EntrySplit | null {
  const [def, path] = text.schemaLocation
  const listPath = isListItem(text) ? path.slice(0, -1) : path
  // A command is split by the rules of the shell, which its service knows.
  const isCommand = listPath.at(-1) === 'run'
  if (isCommand || typeof listPath.at(-1) !== 'string') return null

  const forms = listSchemaForms(defs, def, listPath)
  const isText = !isListItem(text) && forms.some((form) => allowsText(form, text.value))
  if (isText || forms.every(({ items }) => items === undefined)) return null
  return splitListEntry(text, listSchemaForms(defs, def, [...listPath, 0]))
}

/** `joined` are the entries of one list. */
function describeList(joined: readonly JoinedEntry[], caused: readonly Finding[], { byPath }: ParsedLabFiles): Finding {
  const { text, entries } = joined[0]!
  const path = toListPath(text)
  const written = valueAtPath(byPath.get(text.file)?.value, path)
  const byIndex = new Map(joined.map((each) => [each.text.path.at(-1), each.entries]))
  const list: readonly unknown[] =
    isListItem(text) && Array.isArray(written)
      ? written.flatMap((item: unknown, index): readonly unknown[] => byIndex.get(index) ?? [item])
      : entries

  const yaml = sanitizeForDisplay(`${path.at(-1)}: [${list.map(formatItem).join(', ')}]`)
  const canAddDashes = text.isPlain && text.lines.length === entries.length && !isListItem(text)
  const dashes = canAddDashes ? 'put each below the key on a line that starts with "- ", or ' : ''
  const help = `to get ${entries.length} entries instead of one, ${dashes}write  ${yaml}`

  const finding = caused.find(({ severity }) => severity === 'error') ?? caused[0]
  if (finding !== undefined) return { ...finding, help }

  const subject = text.lines.length > 1 ? `these ${text.lines.length} lines` : showValue(text.value)
  const message = `YAML reads ${subject} as one entry of ${showValue(path.at(-1))}`
  return warningFinding('entries-joined', { file: text.file, path: text.path }, message, help)
}

/** As it is written between brackets, where a comma needs quotes. */
function formatItem(item: unknown): string {
  return typeof item === 'string' ? formatYaml([item]).trim().slice(1, -1) : JSON.stringify(item)
}

function toListPath(text: LabText): YamlPath {
  return isListItem(text) ? text.path.slice(0, -1) : text.path
}

/** The schema's errors have a list's index as text. */
function formatLocation({ file, path }: LabPath): string {
  return JSON.stringify([file, ...path.map(String)])
}
