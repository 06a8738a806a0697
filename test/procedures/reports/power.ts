/** Compares the text and the JSON of `shutdown` and `startup` with what the nodes' test double has received. */
import * as assert from 'uvu/assert'
import type { TerminalOutput } from '../../../scripts/cli/terminal.ts'
import type { NodePowerResult } from '../../../scripts/lib/procedures/power/follow-nodes.ts'
import type { NodePowerProgress } from '../../../scripts/lib/procedures/power/node-program.ts'
import { formatPowerResults } from '../../../scripts/lib/review/text/power-text.ts'
import { assertContract } from '../../contracts/contract.ts'
import type { GitLab } from '../../deployment/labs/git-lab.ts'
import { recordingTerminal } from '../../tools/recording-terminal.ts'

/** The result of each kind of operation, whose name is also the request that the node's program gets. */
export const powerResults: Readonly<Record<string, string>> = {
  'request-shutdown': 'started its shutdown',
  'request-startup': 'started its startup',
}

interface PowerDocument {
  readonly operations: readonly { kind: string; subject: string; status: string; result?: string }[]
  readonly nodes: readonly NodePowerResult[]
}

const nodes = ['n1', 'n2', 'n3']

/** `run` must pass --json, which moves the text to stderr. Returns the JSON or the text, whichever `options` asks for. */
export async function runCheckedPowerCommand(
  lab: GitLab,
  options: { readonly json?: boolean },
  run: (terminal: TerminalOutput) => Promise<unknown>,
  onNote: (text: string) => void = () => {},
): Promise<string> {
  const listRequests = (node: string) => lab.read(node, 'power-requests')?.match(/^\S+/gm) ?? []
  const before = new Map(nodes.map((node) => [node, listRequests(node).length]))
  const { printed, terminal } = recordingTerminal()
  const note = (text: string) => {
    terminal.note(text)
    onNote(text)
  }

  await run({ ...terminal, note }).finally(() => {
    const received = nodes.flatMap((node) =>
      listRequests(node)
        .slice(before.get(node))
        .map((kind) => [node, kind, powerResults[kind]]),
    )
    // A usage error has no document.
    if (printed.out === '') return assert.equal(received, [])

    const document = JSON.parse(printed.out) as PowerDocument
    assertContract('power', document)
    const done = document.operations.filter(({ status, result }) => status === 'done' || result !== undefined)
    assert.equal(
      done.map(({ subject, kind, result }) => [subject, kind, result]),
      received,
    )
    compareNodes(lab, document.nodes, printed.note)
  })
  return options.json === true ? printed.out : printed.note
}

function compareNodes(lab: GitLab, results: readonly NodePowerResult[], text: string): void {
  if (results.length > 0) assert.match(text, formatPowerResults(results))

  for (const { node, state } of results) {
    const { phase } = JSON.parse(lab.read(node, 'power-report.json')!) as NodePowerProgress
    const isOn = lab.hosts.node(node).reachable()
    const note = `${node} is reported as ${state}, in the phase ${phase}`
    assert.is(state === 'off', !isOn && phase === 'off', note)
    if (state === 'started' || state === 'unchanged') assert.ok(isOn && phase === null, note)
  }
}
