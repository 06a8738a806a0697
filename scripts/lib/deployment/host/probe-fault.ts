/** Judges what a probe's command answered, and says what is amiss. */
import type { Probe } from '../../../../renderers/renderer.ts'
import { clipped } from './clip.ts'
import { matched } from './pattern.ts'

export interface Answered {
  readonly exit: number
  readonly stdout: string
  readonly stderr: string
}

/** One command may take this long; what it waits for is asked again, not waited out. Seconds. */
export const commandSeconds = 10

/** Why a probe is not well; null where it is. `command`: what the message calls the probe's command. */
export function fault(probe: Probe, answered: Answered, command = probe.run.join(' ')): string | null {
  const { title, stdout, stderrNot } = probe
  if (answered.exit === 124 || answered.exit === 137)
    return `${title}: no answer from ${command} within ${commandSeconds} s`
  if (!probe.exit.includes(answered.exit))
    return `${title}: ${command} exited with ${answered.exit}${because(probe, answered)}`
  const isSaid = stdout === undefined || matched(stdout, 'm', answered.stdout, isIn)
  if (isSaid === null) return tooSlow(title, command, stdout)
  if (!isSaid) {
    const instead = probe.quote === undefined ? `did not print /${stdout}/` : 'says that this is not so'
    return `${title}: ${command} ${instead}${because(probe, answered)}`
  }
  const isUnwanted = stderrNot !== undefined && matched(stderrNot, 'mi', answered.stderr, isIn)
  if (isUnwanted === null) return tooSlow(title, command, stderrNot)
  return isUnwanted ? `${title}: ${command} complains${because(probe, answered)}` : null
}

function isIn(expression: RegExp, text: string): boolean {
  return expression.test(text)
}

function tooSlow(title: string, command: string, pattern: string | undefined): string {
  return `${title}: comparing what ${command} printed with /${pattern}/ takes more than a second: write the pattern without repetitions in one another`
}

/** The command's own words, in brackets; empty where it has none that tell. */
function because({ quote }: Probe, { stdout, stderr }: Answered): string {
  const said = lastLine(stderr) ?? (quote === undefined ? lastLine(stdout) : quoted(quote, stdout))
  return said === null ? '' : ` (${said})`
}

function quoted(pattern: string, output: string): string | null {
  const found = matched(pattern, 'gm', output, (expression, text) => text.match(expression)) ?? []
  // Columns that were set apart for a table.
  const text = found.map((each) => each.trim().replaceAll(/\s+/g, ' ')).join('; ')
  return text === '' ? null : clipped(text, 400)
}

function lastLine(output: string): string | null {
  const last = output.trim().split('\n').at(-1)?.trim()
  return last === undefined || last === '' ? null : clipped(last, 200)
}
