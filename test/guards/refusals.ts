/**
 * Finds the refusals in the source of scripts/lib/deployment: `throw` in TypeScript, `refuse` in the host script, and in both the calls of functions
 * that are named refuseSomething or refuse_something.
 */
import { readdirSync, readFileSync } from 'node:fs'
import { join } from 'node:path'

export const deploymentSourceFolder = join(import.meta.dirname, '../../scripts/lib/deployment')

export interface RefusalSite {
  /** Relative to `deploymentSourceFolder`. */
  readonly file: string
  /** Offset of the statement or command in the file. */
  readonly at: number
  /** Name of the top-level function that contains it. */
  readonly owner: string
  /** The statement and the condition directly before it, on one line. */
  readonly text: string
}

/** Source text by file, relative to `deploymentSourceFolder`. */
export type DeploymentSources = ReadonlyMap<string, string>

export function readDeploymentSources(): DeploymentSources {
  const files = readdirSync(deploymentSourceFolder, { recursive: true, encoding: 'utf8' }).filter((file) =>
    /\.(ts|sh)$/.test(file),
  )
  return new Map(files.toSorted().map((file) => [file, readFileSync(join(deploymentSourceFolder, file), 'utf8')]))
}

const syntax = {
  // A plain Error reports a bug in quorate, and a rethrown error was refused elsewhere.
  ts: {
    refusal: /(?<![\w'"`])throw (?!new Error\(|[\w.]+$)|(?<=^ +|\) )(await )?(\w+\.)?refuse[A-Z]\w*\((?!\)(:| \{))/gm,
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

export function findRefusalSites(sources: DeploymentSources): readonly RefusalSite[] {
  return [...sources].flatMap(([file, source]) => {
    const { refusal, comment } = fileSyntax(file)
    return [...source.matchAll(refusal)].flatMap(({ index: at }) => {
      const lines = source.slice(0, at).split('\n')
      if (comment.test(lines.at(-1) ?? '')) return []
      const condition = conditionAbove(lines.at(-2) ?? '', lines.at(-1) ?? '')
      const text = `${condition} ${lines.at(-1)}${statementText(source.slice(at))}`.replaceAll(/\s+/g, ' ').trim()
      return [{ file, at, owner: enclosingFunctionName(file, source, at), text }]
    })
  })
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
