/** Only scripts/lib/proxmox/ builds the commands of the programs that manage guests, storages and HA. */
import type { ParserOptions } from 'prettier'
import { parsers } from 'prettier/plugins/babel'
import { test } from 'uvu'
import * as assert from 'uvu/assert'
import { readSourceTree } from './source-tree.ts'

/**
 * The simulator and the rehearsal imitate the programs, and the benchmark runs them without quorate for comparison.
 * guest-host-keys.ts passes "pct" or "qm" to a shell script, on a bare connection that has no command runner.
 * renderers/ is not searched, because it runs nothing.
 */
const exempt = /^scripts\/lib\/(?:(?:proxmox|simulator|rehearsal|bench)\/|ssh\/guest-host-keys\.ts$)/

const program = '(?:/[a-z/]+/)?(?:pct|qm|pvesh|pvesm|ha-manager)'
const literalProgram = new RegExp(`^['\`]${program}['\`]$`)
/** An expression whose value may be "pct" or "qm". */
const variableProgram = /tool\w*(?:\(.*\))?$|'(?:pct|qm)'$/i
const commandInLine = new RegExp(String.raw`(?:^|[\s'"\`;&|(])(?:${program}|\$\{[^}]*[tT]ool[^}]*\}) [a-z$"]`)

interface SyntaxNode {
  readonly type?: string
  readonly start: number
  readonly end: number
  readonly elements?: readonly (SyntaxNode | null)[]
  readonly arguments?: readonly SyntaxNode[]
  readonly callee?: SyntaxNode
  readonly id?: { readonly name?: string }
}

function isArgumentList(words: readonly string[]): boolean {
  return words.some((word, index) => {
    const next = words[index + 1] ?? ''
    if (next === '' || literalProgram.test(next)) return false
    return literalProgram.test(word) || (variableProgram.test(word) && /^(?:'[a-z-]+'$|\.\.\.)/.test(next))
  })
}

/** A text is a shell line, and not advice, if it follows "-c", is passed to `exec`, or is named a script. */
function findCalls(text: string): readonly string[] {
  if (!/\b(?:pct|qm|pvesh|pvesm|ha-manager)\b|tool/i.test(text)) return []
  const calls: string[] = []
  const source = (node?: SyntaxNode | null) => (node == null ? '' : text.slice(node.start, node.end))
  function visit(node: SyntaxNode): void {
    const words = (node.elements ?? node.arguments ?? []).map(source)
    const name = node.type === 'VariableDeclarator' ? node.id?.name : undefined
    const isScript =
      name !== undefined &&
      (/script$/i.test(name) || text.includes(`'-c', ${name},`) || text.includes(`'-c', ${name}]`))
    const isShellLine = isScript || words.includes("'-c'") || source(node.callee).endsWith('.exec')
    if (isArgumentList(words) || (isShellLine && commandInLine.test(source(node)))) calls.push(source(node))
    for (const child of Object.values(node).flat() as readonly (SyntaxNode | null | undefined)[])
      if (child?.type !== undefined) visit(child)
  }
  visit(parsers['babel-ts'].parse(text, { filepath: 'source.ts' } as ParserOptions) as SyntaxNode)
  return calls
}

test('no TypeScript outside scripts/lib/proxmox/ runs pct, qm, pvesh, pvesm or ha-manager', () => {
  const files = readSourceTree('scripts', /\.ts$/).filter(({ path }) => !exempt.test(path))
  assert.equal(
    files.flatMap(({ path, text }) => findCalls(text).map((call) => `${path}: ${call}`)),
    [],
  )
})

test('the rule finds argument lists and shell lines, but not advice', () => {
  const calls = [
    "commands.run(node, ['ha-manager', 'set', id])",
    "const args = ['/usr/sbin/pct', ...words]",
    "run('pvesm', 'free', volume)",
    "const args = [guest.tool, 'start', vmid]",
    "const args = [isVm ? 'qm' : 'pct', 'stop', vmid]",
    "commands.query(node, ['sh', '-c', 'cd / && pvesh get /version'])",
    'const stopScript = `${tool} stop "$1"`',
    "const line = 'qm list'; run(['sh', '-c', line])",
    'remote.exec(`qm status ${vmid}`)',
  ]
  const others = ['const next = `run "${tool} start ${vmid}", or qm unlock 100`', "enumField('pct', 'qm')"]
  assert.equal(
    [...calls, ...others].filter((text) => findCalls(text).length > 0),
    calls,
  )
})

test.run()
