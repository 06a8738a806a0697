/** Resolves and validates YAML aliases and merge keys. */
import { isAlias, isMap, isScalar, isSeq, visit, type Alias, type Document, type Node, type Pair } from 'yaml'
import { sanitizeForDisplay } from '../display-value.ts'
import type { TextSpan } from '../problem.ts'
import { yamlNodeSpan, type YamlProblem } from './yaml-errors.ts'

/**
 * Maps each alias to its target. It is built in one pass, because yaml's own Alias.resolve() walks the whole document
 * for every alias.
 */
export type YamlAliasTargets = ReadonlyMap<Alias, Node>

/** Aliases without an anchor are omitted. */
export function findYamlAliasTargets(document: Document.Parsed): YamlAliasTargets {
  const anchors = new Map<string, Node>()
  const targets = new Map<Alias, Node>()
  visit(document, {
    Node(_key, node) {
      if (!isAlias(node)) {
        if (node.anchor !== undefined) anchors.set(node.anchor, node)
        return
      }
      const target = anchors.get(node.source)
      if (target !== undefined) targets.set(node, target)
    },
  })
  return targets
}

/**
 * Finds aliases without an anchor, and aliases inside their own target. The yaml library gives no position for the
 * former and does not report the latter.
 */
export function findYamlAliasErrors(document: Document.Parsed, targets: YamlAliasTargets): YamlProblem[] {
  const errors: YamlProblem[] = []
  const addError = (at: Node, message: string, help: string) => {
    errors.push({ rule: 'yaml-alias', at: yamlNodeSpan(at), message, help })
  }
  visit(document, {
    Alias(_key, alias, ancestors) {
      const name = sanitizeForDisplay(alias.source)
      const target = targets.get(alias)
      if (target === undefined) {
        addError(
          alias,
          `the alias *${name} has no anchor &${name} above it`,
          `write &${name} in front of the value that the alias refers to`,
        )
      } else if (ancestors.includes(target)) {
        addError(alias, `the alias *${name} is inside the value that it refers to`, 'replace the alias with the value')
      }
    },
    Map(_key, map) {
      for (const pair of map.items) {
        if (!isYamlMergeKey(pair) || resolveYamlMergeKeySources(targets, pair).every((source) => isMap(source)))
          continue
        addError(pair.key as Node, '"<<:" can only merge maps', 'write a map after "<<:", or a list of maps')
      }
    },
  })
  return errors
}

/** Falls back to the start of the file if there is no alias. */
export function firstYamlAliasTextSpan(document: Document.Parsed): TextSpan {
  let found: TextSpan | null = null
  visit(document, {
    Alias(_key, alias) {
      found = yamlNodeSpan(alias)
      return visit.BREAK
    },
  })
  return found ?? { start: 0, end: 1 }
}

/** Whether the pair's key is an unquoted <<. */
export function isYamlMergeKey(pair: Pair): boolean {
  return isScalar(pair.key) && pair.key.source === '<<' && pair.key.type === 'PLAIN'
}

/** Returns the nodes that a merge key refers to, either one map or a list of maps. */
export function resolveYamlMergeKeySources(targets: YamlAliasTargets, pair: Pair): (Node | null)[] {
  const source = resolveYamlAlias(targets, pair.value as Node | null)
  return isSeq(source) ? (source.items as Node[]).map((item) => resolveYamlAlias(targets, item)) : [source]
}

/** Returns an alias's target, or the node itself if it is not an alias. */
export function resolveYamlAlias(targets: YamlAliasTargets, node: Node | null): Node | null {
  return isAlias(node) ? (targets.get(node) ?? null) : node
}
