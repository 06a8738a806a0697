/** Edits a lab as the help of a problem suggests, without knowing its rule. */
import { isMap, isNode, isScalar, parseDocument, stringify, visit, type Document, type YAMLMap } from 'yaml'
import type { Problem } from '../../scripts/lib/definition/problem.ts'
import type { LabSourceFile } from '../../scripts/lib/definition/read-sources.ts'

type LabSources = readonly LabSourceFile[]

export interface AppliedSuggestion {
  readonly suggestion: string
  /** One lab for each place that the help may mean. */
  readonly labs: readonly LabSources[]
}

/** Empty if the help has no literal suggestion. */
export function applyHelp(sources: LabSources, problem: Problem): readonly AppliedSuggestion[] {
  const file = sources.find(({ path }) => `lab/${path}` === problem.file)
  if (file === undefined) return []
  const replace = (old: LabSourceFile, edited: Partial<LabSourceFile>) => [
    ...sources.filter((each) => each !== old),
    { ...old, ...edited },
  ]
  const find = (wanted: string) => sources.find((each) => each.path === wanted)
  const path = /^(?:did you mean|rename it to) (\S+\.yaml|files\/[^\s?]+)(?:\?|, or move .*)?$/.exec(problem.help)?.[1]
  // If the suggested file exists, only the user can merge the two.
  if (path !== undefined) return find(path) === undefined ? [{ suggestion: path, labs: [replace(file, { path })] }] : []
  const offset =
    file.text
      .split('\n')
      .slice(0, problem.line - 1)
      .join('').length +
    problem.line +
    problem.column -
    2
  return [
    ...listSuggestedValues(problem.help).map((suggestion) => ({
      suggestion,
      labs: replaceValue(file.text, offset, problem, suggestion).map((text) => replace(file, { text })),
    })),
    ...listSuggestedYaml(problem.help).map((suggestion) => {
      const named = /^[^;]*? (?:in|to) ([\w/-]+\.yaml)/.exec(problem.help)?.[1] ?? file.path
      const target = find(named) ?? { path: named, text: '{}' }
      const texts = mergeYaml(target.text, target === file ? offset : null, suggestion)
      return { suggestion, labs: texts.map((text) => replace(target, { text })) }
    }),
  ]
}

function listSuggestedValues(help: string): readonly string[] {
  const value =
    /^did you mean "([^"]+)"/.exec(help) ??
    /(?:^|, or )write ([^\s"A-Z]+)(?: or \w+)?$/.exec(help) ??
    /^did you mean (\S+)\?$/.exec(help)
  return value?.slice(1) ?? []
}

/** Only the first clause counts. YAML that has a placeholder, or that is one of several steps, is left out. */
function listSuggestedYaml(help: string): readonly string[] {
  const [clause = ''] = help.split('; ')
  if (/\band (?:add|set|write|remove)\b|\bremove "/.test(clause)) return []
  return [...clause.matchAll(/"([a-z]\w*: [^"]+)"| {2}([a-z]\w*: \S.*?)(?= {2}|$)/g)]
    .map(([, quoted, spaced]) => quoted ?? spaced ?? '')
    .filter((yaml) => !/\b[A-Z]{2,}\b|…/.test(yaml))
}

/** Replaces the marked text, or one word in it. */
function replaceValue(text: string, offset: number, { length }: Problem, value: string): readonly string[] {
  const marked = text.slice(offset, offset + length)
  return [{ 0: marked, index: 0 }, ...marked.matchAll(/[\w-]+/g)]
    .map(({ 0: word, index }) => text.slice(0, offset + index) + value + text.slice(offset + index + word.length))
    .map(dropRepeatedKeys)
}

/** A corrected key may already be in its map. */
function dropRepeatedKeys(text: string): string {
  const document = parseDocument(text)
  if (document.errors.length === 0 || document.errors.some(({ code }) => code !== 'DUPLICATE_KEY')) return text
  return stringify(document.toJS())
}

/** Merges the YAML into each map around the offset in turn, or into each map of the file if the offset is null. */
function mergeYaml(text: string, offset: number | null, yaml: string): readonly string[] {
  return listMaps(parseDocument(text), offset).map((_, index) => {
    const document = parseDocument(text)
    mergeMaps(listMaps(document, offset)[index]!, parseDocument(yaml).contents as YAMLMap)
    return document.toString({ lineWidth: 0 })
  })
}

function listMaps(document: Document, offset: number | null): readonly YAMLMap[] {
  const maps: YAMLMap[] = isMap(document.contents) ? [document.contents] : []
  visit(document, {
    Map(_, map, parents) {
      const parent = parents.at(-1)
      const start = parent !== undefined && 'key' in parent && isNode(parent.key) ? parent.key : map
      if (offset === null || (start.range![0] <= offset && offset <= map.range![2])) maps.unshift(map)
    },
  })
  return [...new Set(maps)]
}

function mergeMaps(target: YAMLMap, addition: YAMLMap): void {
  for (const { key, value } of addition.items) {
    const name = isScalar(key) ? key.value : key
    const old = target.get(name)
    if (isMap(old) && isMap(value)) mergeMaps(old, value)
    else target.set(name, value)
  }
}
