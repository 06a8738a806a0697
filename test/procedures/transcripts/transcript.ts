/** Runs command lines on simulated hosts, and compares what they print and change with a golden file. */
import { execFileSync } from 'node:child_process'
import { existsSync, readFileSync, writeFileSync } from 'node:fs'
import { createTwoFilesPatch } from 'diff'
import * as assert from 'uvu/assert'
import type { HostTransport } from '../../../scripts/cli/host-transport.ts'
import { withEnvironment } from '../../tools/environment.ts'
import { recordChangingCalls, type ChangingCall } from '../../hosts/changing-calls.ts'
import { runCommandLine } from '../../deployment/labs/cli-lab.ts'
import { readCommand } from './host-calls.ts'

const isUpdating = process.env['QUORATE_UPDATE_GOLDENS'] === '1'

/** `repository` is the folder that has the lab in lab/. */
export function startTranscript(repository: string, transport: HostTransport) {
  const entries: string[] = []
  return {
    /**
     * `situation` becomes a comment above the command, and `line` has the words after "quorate". `expectedExit` keeps a
     * scenario that no longer works from being recorded.
     */
    async run(situation: string, line: string, expectedExit = 0): Promise<void> {
      const calls: ChangingCall[][] = []
      const connect: HostTransport['connect'] = async (...args) => {
        const recording = recordChangingCalls(await transport.connect(...args))
        calls.push(recording.calls)
        return recording.connect
      }
      // In a workflow, the progress lines would be grouped.
      const environment = { ...process.env, GITHUB_ACTIONS: '' }
      const { exit, out, note } = await withEnvironment(environment, repository, () =>
        runCommandLine({ ...transport, connect }, line),
      )
      const sections = [
        formatSection('stderr', note.replace(waitingLine, '')),
        formatSection('stdout', out),
        ...formatCallsByHost(calls.flat()),
      ]
      const entry = `# ${situation}\n$ quorate ${line}\nexit ${exit}\n${sections.join('')}`
      if (isUpdating) assert.is(exit, expectedExit, entry)
      entries.push(entry)
    },

    /** QUORATE_UPDATE_GOLDENS=1 rewrites the file. */
    compareWith(name: string): void {
      const file = new URL(`golden/${name}.txt`, import.meta.url)
      let actual = entries.join('\n').replaceAll(repository, '<repository>')
      const commits = execFileSync('git', ['rev-list', '--reverse', 'HEAD'], { cwd: repository, encoding: 'utf8' })
      for (const [index, commit] of commits.trim().split('\n').entries())
        actual = actual.replace(new RegExp(`\\b(?:${commit}|${commit.slice(0, 7)})\\b`, 'g'), `<commit ${index + 1}>`)
      for (const [pattern, mask] of masks) actual = actual.replace(pattern, mask)
      if (isUpdating) writeFileSync(file, actual)
      const expected = existsSync(file) ? readFileSync(file, 'utf8') : ''
      if (actual !== expected)
        assert.unreachable(createTwoFilesPatch(`golden/${name}.txt`, 'this run', expected, actual))
    },
  }
}

/** What a command prints while it waits depends on the speed of the machine. */
const waitingLine = /^(?: +still waiting for .*| +quorate .* is still running|.* of at most .* written to \S+)\n/gm

/** Estimated durations are not masked, because they are computed from the plan. */
const masks: readonly (readonly [RegExp, string])[] = [
  [/\d{4}-\d\d-\d\d[T ]\d\d:\d\d(?::[\d.]+Z)?/g, '<time>'],
  [/\d{4}_\d\d_\d\d-\d\d_\d\d_\d\d/g, '<time>'],
  [/^\d\d:\d\d:\d\d/gm, '<time>'],
  [/(?<=until )\d\d:\d\d/g, '<time>'],
  [/(?<=":)\d{13}(?:\.\d+)?/g, '<time>'],
  [/\d+ min(?= old)/g, '<duration>'],
  [/(?<=confirmed in )\d+ s.*/g, '<duration>'],
  [/(?<=^rollout )[0-9a-f]{8}/gm, '<digest>'],
  [/\d{6}(?=-s\d{4})/g, '<fence>'],
  [/SHA256:[\w+/]{43}|AAAAC3NzaC1lZDI1NTE5[\w+/]+/g, '<key>'],
]

function formatSection(title: string, text: string): string {
  return text === '' ? '' : `--- ${title}\n${text}`
}

/** Calls to different hosts may overlap, so only the order on each host is recorded. */
function formatCallsByHost(calls: readonly ChangingCall[]): readonly string[] {
  const lines = new Map<string, string>()
  for (const call of calls) lines.set(call.host, (lines.get(call.host) ?? '') + formatCall(call))
  return [...lines.keys()].toSorted().map((host) => formatSection(`changes on ${host}`, lines.get(host)!))
}

/** host/golden/ has the phases of a deployment's steps, so only their activation is listed here. */
const stepPhases = new Set(['open', 'stage', 'discard', 'arm', 'prepare', 'confirm', 'settle', 'prune'])

function formatCall(call: ChangingCall): string {
  const { verb, args, input } = call
  const isQuery = verb === 'cluster-certificates' || (verb === 'release' && args[0] === 'look')
  if (isQuery || stepPhases.has(verb)) return ''
  if (verb === 'task') return `${formatCommand(readCommand(call))}\n`
  const lines = input
    .filter(([key]) => key !== 'fence' && key !== 'script')
    .map((fields) => `  ${fields.join(' | ')}\n`)
  return `${[verb, ...args].join(' ')}\n${lines.join('')}`
}

/** The arguments of a script file say what it does, so its text is left out. */
function formatCommand(argv: readonly string[]): string {
  return argv.map((word) => (word.includes('\n') ? '<script>' : word)).join(' ')
}
