/** Follows aliases and merge keys in a YAML document, and maps a path in its value back to a position in the text. */
import {
  isAlias,
  isMap,
  isScalar,
  isSeq,
  visit,
  isCollection,
  type Alias,
  type Document,
  type Node,
  type Pair,
  type YAMLMap,
} from 'yaml'
import { spanAt, type TextSpan } from '../text-span.ts'
import { normalizePathKey } from '../formats/normalize-path.ts'
import type { LabPath } from '../model/lab.ts'

/**
 * Maps each alias to its target. It is built in one pass, because yaml's own Alias.resolve() walks the whole document
 * for every alias.
 */
export type AliasTargets = ReadonlyMap<Alias, Node>

/** Aliases without an anchor are omitted. */
export function findAliasTargets(document: Document.Parsed): AliasTargets {
  const anchors = new Map<string, Node>()
  const targets = new Map<Alias, Node>()
  visit(document, {
    Node(_key, node) {
      if (isAlias(node) && anchors.has(node.source)) targets.set(node, anchors.get(node.source)!)
      if (!isAlias(node) && node.anchor !== undefined) anchors.set(node.anchor, node)
    },
  })
  return targets
}

/** Whether the pair's key is an unquoted <<. */
export function isYamlMergeKey(pair: Pair): boolean {
  return isScalar(pair.key) && pair.key.source === '<<' && pair.key.type === 'PLAIN'
}

/** Returns the nodes that a merge key refers to, either one map or a list of maps. */
export function listMergeSources(targets: AliasTargets, pair: Pair): (Node | null)[] {
  const source = resolveYamlAlias(targets, pair.value as Node | null)
  return isSeq(source) ? (source.items as Node[]).map((item) => resolveYamlAlias(targets, item)) : [source]
}

/** Returns an alias's target, or the node itself if it is not an alias. */
export function resolveYamlAlias(targets: AliasTargets, node: Node | null): Node | null {
  return isAlias(node) ? (targets.get(node) ?? null) : node
}

/** Locates a value or its key. A missing value is located at its parent. */
export function locateYamlPath(
  root: Node | null,
  targets: AliasTargets,
  path: LabPath['path'],
  onKey: boolean,
): TextSpan {
  let found: ChildNodes = { key: null, value: root }
  let depth = 0
  for (; depth < path.length; depth += 1) {
    const child = findChild(targets, found.value, String(path[depth]))
    if (child === null) break
    found = child
  }
  // A missing value is shown at the key of the map that should contain it. The root has no key.
  if (depth === 0) return spanAt(yamlNodeSpan(root).start)
  const { key, value } = found
  return yamlNodeSpan(onKey || depth < path.length || isBlockOrEmpty(value) ? (key ?? value) : value)
}

interface ChildNodes {
  readonly key: Node | null
  readonly value: Node | null
}

function findChild(targets: AliasTargets, parent: Node | null, step: string): ChildNodes | null {
  const node = resolveYamlAlias(targets, parent)
  if (isSeq(node)) {
    const item = node.items[Number(step)] as Node | undefined
    return item === undefined ? null : { key: null, value: item }
  }
  if (!isMap(node)) return null
  const direct = pairsByKey(node).get(step)
  if (direct !== undefined) return direct
  const merged = node.items.filter(isYamlMergeKey).flatMap((pair) => listMergeSources(targets, pair))
  return merged.map((source) => findChild(targets, source, step)).find((found) => found !== null) ?? null
}

const pairsCache = new WeakMap<Node, ReadonlyMap<string, ChildNodes>>()

/** Cached per map, because a map can have thousands of keys with a finding each. A path is also found in its normal spelling. */
function pairsByKey(map: YAMLMap): ReadonlyMap<string, ChildNodes> {
  return pairsCache.getOrInsertComputed(map, () => {
    const pairs: [string, ChildNodes][] = []
    for (const pair of map.items) if (isScalar(pair.key)) pairs.push([String(pair.key.value), pair as ChildNodes])
    return new Map([...pairs.map(([key, pair]) => [normalizePathKey(key), pair] as const), ...pairs])
  })
}

/** An error about a block or an empty value is clearer if it points at the key. */
function isBlockOrEmpty(node: Node | null): boolean {
  if (isCollection(node)) return node.flow !== true
  return !node?.range || node.range[0] === node.range[1]
}

/** Falls back to the start of the file. */
export function yamlNodeSpan(node: Node | null): TextSpan {
  return node?.range ? { start: node.range[0], end: node.range[1] } : spanAt(0)
}
