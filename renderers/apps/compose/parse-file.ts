/** Turns the YAML of one Compose file into values, with its anchors expanded and its variables replaced. */
import { isMap, isScalar, isSeq, type Node } from 'yaml'
import { parseForeignYaml } from '../../shared/yaml/parse-foreign-yaml.ts'
import {
  isYamlMergeKey,
  listMergeSources,
  resolveYamlAlias,
  yamlNodeSpan,
  type AliasTargets,
} from '../../shared/yaml/yaml-nodes.ts'
import type { VariableLookup } from './interpolate.ts'
import type { ProjectReader } from './reader.ts'
import type { MapValue, Value } from './values.ts'

/** What a Compose file is read with. An included file has its own. */
export interface Scope {
  /** The folder on the host at which relative paths start. */
  readonly folder: string
  readonly lookUp: VariableLookup
}

/** Returns one map for each document. */
export function parseComposeFile(reader: ProjectReader, file: string, { folder, lookUp }: Scope): readonly MapValue[] {
  const { documents, problems } = parseForeignYaml(reader.readFile(file))
  for (const { rule, at, message, help } of problems) reader.fail({ file, span: at }, rule, message, help)

  const convert = (targets: AliasTargets, source: unknown, key?: Node): Value => {
    const node = resolveYamlAlias(targets, source as Node | null)
    // A problem with a list or a map is clearer at its key.
    const isText = isScalar(node) && node.value !== null
    const place = { file, span: yamlNodeSpan(isText ? node : (key ?? node)) }
    const tag = node?.tag === '!reset' || node?.tag === '!override' ? node.tag : undefined
    const located = { place, folder, ...(tag !== undefined && { tag }) } as const

    if (isText) return { ...located, kind: 'text', ...reader.interpolate(node.source ?? '', place, lookUp) }
    if (isSeq(node)) return { ...located, kind: 'list', items: node.items.map((item) => convert(targets, item)) }
    if (!isMap(node)) return { ...located, kind: 'null' }

    const entries = new Map<string, Value>()
    for (const pair of node.items) {
      if (isYamlMergeKey(pair)) {
        for (const merged of listMergeSources(targets, pair))
          for (const [name, value] of (convert(targets, merged) as MapValue).entries) entries.getOrInsert(name, value)
      } else if (isScalar(pair.key)) entries.set(String(pair.key.value), convert(targets, pair.value, pair.key))
    }
    return { ...located, kind: 'map', entries }
  }

  const values = documents.map(({ root, targets }) => convert(targets, root))
  for (const { place } of values.filter(({ kind }) => kind === 'text' || kind === 'list'))
    reader.fail(place, 'app-compose-invalid', 'a Compose file must be a map', 'start it with "services:"')
  return values.filter((value) => value.kind === 'map')
}
