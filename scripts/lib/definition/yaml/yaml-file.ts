/** A YAML file: its value, and the way back from a place in the value to the characters it was written with. */
import { Composer, Parser } from 'yaml'
import type { CST, Document } from 'yaml'
import { harmless } from '../shown.ts'
import { aliasFaults, aliasTargets, firstAlias, type Targets } from './yaml-alias.ts'
import { duplicateKeys, syntaxFault, tooMuchFault, type Span, type YamlFault } from './yaml-fault.ts'
import { tooDeep, tooMuch } from './yaml-guard.ts'
import { locateIn } from './yaml-place.ts'

export interface YamlFile {
  /** Undefined where there are faults; JSON otherwise. */
  readonly value: unknown
  readonly faults: readonly YamlFault[]
  /** As `value`, with a Map for each map: in the order of the file, where an object has numbers first. */
  inOrder(): unknown
  /** Where a value, or its key, is written. What is not there is looked for at what would hold it. */
  locate(path: readonly (string | number)[], onKey: boolean): Span
}

const options = {
  merge: true,
  stringKeys: true,
  resolveKnownTags: false,
  prettyErrors: false,
  // duplicateKeys() looks for them: yaml compares each key with all others, which takes minutes for a hundred thousand.
  uniqueKeys: false,
  logLevel: 'error',
} as const

/** UTF-16 units; composing takes seconds per MiB. */
const longest = 512 * 1024

/** Reads YAML 1.2, one document, with merge keys. Never throws, whatever the text. */
export function readYaml(text: string): YamlFile {
  if (text.length > longest)
    return broken(tooMuchFault(`the file is longer than ${longest} characters`, { start: 0, end: 1 }))
  const conflict = text.search(/^<{7}(?: |\r?$)/m)
  if (conflict >= 0) {
    const words = {
      message: 'git left a merge conflict here',
      help: 'keep one side, and remove the three marker lines',
    }
    return broken({ rule: 'yaml-syntax', at: { start: conflict, end: conflict + 7 }, ...words })
  }
  const tokens = [...new Parser().parse(text)]
  const deep = tooDeep(tokens)
  if (deep !== null)
    return broken(tooMuchFault('lists and maps are nested more than 64 levels deep', { start: deep, end: deep + 1 }))
  const [document, second] = [...new Composer(options).compose(tokens, true, text.length)]
  if (document === undefined) return broken(tooMuchFault('there is no document in it', { start: 0, end: 1 }))
  if (second === undefined) return fromDocument(document, tokens, text)
  const at = { start: second.range[0], end: second.range[0] + 3 }
  const help = 'remove this "---" and everything after it'
  return broken({
    rule: 'yaml-syntax',
    at,
    message: 'a second YAML document starts here, and a file can have only one',
    help,
  })
}

function fromDocument(document: Document.Parsed, tokens: readonly CST.Token[], text: string): YamlFile {
  const syntax = syntaxFault(document, tokens, text)
  if (syntax !== null) return broken(syntax)
  // Few files have any, and to look for them takes a third of the time.
  const hasAliases = text.includes('*') || text.includes('<<')
  const targets: Targets = hasAliases ? aliasTargets(document) : new Map()
  const faults = [...duplicateKeys(document), ...(hasAliases ? aliasFaults(document, targets) : [])]
  if (faults.length > 0) return broken(...faults)
  let value: unknown
  try {
    value = document.toJS({ maxAliasCount: 100 })
  } catch (error) {
    // A ReferenceError is "Excessive alias count indicates a resource exhaustion attack".
    const message =
      error instanceof ReferenceError
        ? 'with its aliases (*NAME) written out, the file has too many values'
        : messageOf(error)
    return broken(tooMuchFault(message, firstAlias(document)))
  }
  const much = tooMuch(value)
  if (much !== null) return broken(tooMuchFault(much, firstAlias(document)))
  return {
    value,
    faults: [],
    inOrder: () => document.toJS({ mapAsMap: true, maxAliasCount: 100 }) as unknown,
    locate: (path, onKey) => locateIn(document, targets, path, onKey),
  }
}

function broken(...faults: readonly YamlFault[]): YamlFile {
  return { value: undefined, faults, inOrder: () => undefined, locate: () => ({ start: 0, end: 1 }) }
}

function messageOf(error: unknown): string {
  return harmless((error instanceof Error ? error.message : String(error)).split('\n')[0]!)
}
