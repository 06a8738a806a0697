/** Evaluates the result of a probe's command and describes a failure. */
import type { Probe } from '../../../../renderers/renderer.ts'
import { truncateOutput } from './truncate-output.ts'
import { matchRegexWithTimeout } from './regex-timeout.ts'
import { timeoutAdvice } from '../ssh/too-slow.ts'

export interface CommandResult {
  readonly exit: number
  readonly stdout: string
  readonly stderr: string
  /** Set if the command timed out on a host. */
  readonly limitSeconds?: number
}

/** The limit for one command. A probe that waits for a condition is retried instead of blocking. */
export const probeTimeoutSeconds = 10

/** timeout(1) exits with 124, or with 137 if it had to kill the command. */
export function hasTimedOut({ exit }: CommandResult): boolean {
  return exit === 124 || exit === 137
}

/** Follows the name of a command that has timed out. */
export function describeTimeout({ limitSeconds }: CommandResult): string {
  return limitSeconds === undefined ? 'timed out' : `timed out after ${limitSeconds} s (too slow; ${timeoutAdvice})`
}

/**
 * Returns why the probe failed, or null if it passed. `command` is the name that the message uses for the probe's
 * command.
 */
export function describeProbeFailure(
  probe: Probe,
  result: CommandResult,
  command = probe.run.join(' '),
): string | null {
  const { title, stdout, stderrNot } = probe
  if (hasTimedOut(result)) return `${title}: ${command} ${describeTimeout(result)}`
  if (!probe.exit.includes(result.exit))
    return `${title}: ${command} exited with ${result.exit}${outputExcerpt(probe, result)}`
  const hasExpectedOutput = stdout === undefined || matchRegexWithTimeout(stdout, 'm', result.stdout, isMatch)
  if (hasExpectedOutput === null) return describeSlowPattern(title, command, stdout)
  if (!hasExpectedOutput) {
    const mismatch = probe.quote === undefined ? `did not print /${stdout}/` : 'reports otherwise'
    return `${title}: ${command} ${mismatch}${outputExcerpt(probe, result)}`
  }
  const hasForbiddenOutput = stderrNot !== undefined && matchRegexWithTimeout(stderrNot, 'mi', result.stderr, isMatch)
  if (hasForbiddenOutput === null) return describeSlowPattern(title, command, stderrNot)
  return hasForbiddenOutput ? `${title}: ${command} reported a problem${outputExcerpt(probe, result)}` : null
}

function isMatch(expression: RegExp, text: string): boolean {
  return expression.test(text)
}

function describeSlowPattern(title: string, command: string, pattern: string | undefined): string {
  return `${title}: matching the output of ${command} against /${pattern}/ takes more than a second; rewrite the pattern without nested repetition`
}

/** The relevant output in parentheses, or an empty string if there is none. */
function outputExcerpt({ quote }: Probe, { stdout, stderr }: CommandResult): string {
  const excerpt = lastLine(stderr) ?? (quote === undefined ? lastLine(stdout) : extractMatches(quote, stdout))
  return excerpt === null ? '' : ` (${excerpt})`
}

function extractMatches(pattern: string, output: string): string | null {
  const matches = matchRegexWithTimeout(pattern, 'gm', output, (expression, text) => text.match(expression)) ?? []
  // Collapse the padding between table columns.
  const text = matches.map((match) => match.trim().replaceAll(/\s+/g, ' ')).join('; ')
  return text === '' ? null : truncateOutput(text, 400)
}

function lastLine(output: string): string | null {
  const last = output.trim().split('\n').at(-1)?.trim()
  return last === undefined || last === '' ? null : truncateOutput(last, 200)
}
