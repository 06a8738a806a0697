/** Maps a path in a YAML value back to its position in the text. */
import {
  isCollection,
  isMap,
  isScalar,
  isSeq,
  type Document,
  type Node,
  type Pair,
  type ParsedNode,
  type YAMLMap,
} from 'yaml'
import { normalizePathKey } from '../../../../renderers/shared/formats/normalize-path.ts'
import type { TextSpan } from '../problem.ts'
import { isYamlMergeKey, resolveYamlMergeKeySources, resolveYamlAlias, type YamlAliasTargets } from './yaml-alias.ts'
import { yamlNodeSpan } from './yaml-errors.ts'

/** Locates a value or its key. A missing value is located at its parent. */
export function locateYamlPath(
  document: Document.Parsed,
  targets: YamlAliasTargets,
  path: readonly (string | number)[],
  onKey: boolean,
): TextSpan {
  let key: Node | null = null
  let value: Node | null = document.contents
  for (const [depth, step] of path.entries()) {
    const next: ChildNodes | null = findChild(targets, value, String(step))
    // A missing value is shown at the key of the map that should contain it. The root has no key.
    if (next === null) return depth === 0 ? rootSpan(document) : keyOrValueSpan(key, value)
    key = next.key
    value = next.value
  }
  if (path.length === 0) return rootSpan(document)
  return onKey || isBlockOrEmpty(value) ? keyOrValueSpan(key, value) : yamlNodeSpan(value)
}

interface ChildNodes {
  readonly key: Node | null
  readonly value: Node | null
}

function findChild(targets: YamlAliasTargets, parent: Node | null, step: string): ChildNodes | null {
  const node = resolveYamlAlias(targets, parent)
  if (isSeq(node)) {
    const item = node.items[Number(step)] as Node | undefined
    return item === undefined ? null : { key: null, value: item }
  }
  if (!isMap(node)) return null
  const direct = pairsByKey(node).get(step)
  if (direct !== undefined) return { key: direct.key, value: direct.value }
  const merged = node.items.filter(isYamlMergeKey).flatMap((pair) => resolveYamlMergeKeySources(targets, pair))
  return merged.map((source) => findChild(targets, source, step)).find((found) => found !== null) ?? null
}

type Pairs = ReadonlyMap<string, Pair<ParsedNode, ParsedNode | null>>

const pairsCache = new WeakMap<Node, Pairs>()

/** Cached per map, because a map can have thousands of keys with a finding each. A path is also found in its normal spelling. */
function pairsByKey(map: YAMLMap): Pairs {
  const cached = pairsCache.get(map)
  if (cached !== undefined) return cached
  const pairs = (map.items as Pair<ParsedNode, ParsedNode | null>[]).flatMap((pair) =>
    isScalar(pair.key) ? [[String(pair.key.value), pair] as const] : [],
  )
  const byKey: Pairs = new Map([...pairs.map(([key, pair]) => [normalizePathKey(key), pair] as const), ...pairs])
  pairsCache.set(map, byKey)
  return byKey
}

/** An error about a block or an empty value is clearer if it points at the key. */
function isBlockOrEmpty(node: Node | null): boolean {
  if (isCollection(node)) return node.flow !== true
  return node?.range === undefined || node.range === null || node.range[0] === node.range[1]
}

function keyOrValueSpan(key: Node | null, value: Node | null): TextSpan {
  return key === null ? yamlNodeSpan(value) : yamlNodeSpan(key)
}

function rootSpan(document: Document.Parsed): TextSpan {
  const start = document.contents?.range[0] ?? 0
  return { start, end: start + 1 }
}
