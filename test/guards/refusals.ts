/**
 * Finds the refusals in source text: `throw` in TypeScript, `refuse` in the host script, and in both the calls of functions that are named
 * refuseSomething or refuse_something.
 */
import type { SourceFile } from '../conventions/source-tree.ts'

export interface RefusalSite {
  /** Relative to the repository. */
  readonly file: string
  /** Offset of the statement or command in the file. */
  readonly at: number
  /** Name of the top-level function that contains it. */
  readonly owner: string
  /** The statement and the condition directly before it, on one line. */
  readonly text: string
}

const syntax = {
  // A plain Error reports a bug in quorate, and a rethrown error was refused elsewhere.
  ts: {
    refusal:
      /(?<![\w'"`])throw (?!new Error\(|[\w.]+$)|(?<=^ +|\) |^ +\(\{ [\w, ]+ \}\) => )(await )?(\w+\.)?refuse[A-Z]\w*\((?!\)(:| \{))/gm,
    comment: /^\s*(\/\/|\/?\*)/,
    owner: /^(?:export )?(?:async )?(?:function|const|class) (\w+)/gm,
  },
  sh: { refusal: /(?<![\w-])refuse(_\w+)?(?![\w(])/g, comment: /^\s*#/, owner: /^(\w+)\(\) \{/gm },
}

const fileSyntax = (file: string) => syntax[file.endsWith('.ts') ? 'ts' : 'sh']

/** Name of the top-level function that contains the offset `at`. */
export function enclosingFunctionName(file: string, source: string, at: number): string {
  return [...source.slice(0, at).matchAll(fileSyntax(file).owner)].at(-1)?.[1] ?? ''
}

export function findRefusalSites({ path: file, text: source }: SourceFile): readonly RefusalSite[] {
  const { refusal, comment } = fileSyntax(file)
  const sites: RefusalSite[] = []
  for (const { index: at } of source.matchAll(refusal)) {
    const lines = source.slice(0, at).split('\n')
    if (comment.test(lines.at(-1) ?? '')) continue
    const condition = conditionAbove(lines.at(-2) ?? '', lines.at(-1) ?? '')
    const text = `${condition} ${lines.at(-1)}${statementText(source.slice(at))}`.replaceAll(/\s+/g, ' ').trim()
    sites.push({ file, at, owner: enclosingFunctionName(file, source, at), text })
  }
  return sites
}

/** The previous line, if the refusal starts a line of its own and depends on it. `before` is the text before the refusal on its line. */
function conditionAbove(previous: string, before: string): string {
  const isNested = before.trim() === '' && previous.search(/\S/) < before.length
  return isNested && /^\s*if \(|\|\|$/.test(previous) ? previous : ''
}

/** The first line, and the lines up to the closing parenthesis if the formatter has wrapped a call. */
function statementText(source: string): string {
  const wrapped = /^throw .*[({]\n[^]*?\n *\}?\)(?=\n)/.exec(source)
  return wrapped?.[0] ?? source.slice(0, source.indexOf('\n'))
}
