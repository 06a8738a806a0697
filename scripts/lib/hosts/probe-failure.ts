/** Evaluates the result of a probe's command and describes a failure. */
import type { Probe } from '../../../renderers/renderer.ts'
import { unique } from '../../../renderers/shared/collections.ts'
import { timeoutAdvice } from '../ssh/too-slow.ts'
import { truncateOutput } from './truncate-output.ts'
import { matchRegexWithTimeout } from './regex-timeout.ts'
import { displayCommand, hidePlaintextSecrets } from '../../../renderers/shared/plaintext-secrets/hide-secrets.ts'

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
 * Returns what the probe expected and what it found, or null if it passed. `command` is the name that the message uses
 * for the probe's command.
 */
export function describeProbeFailure(probe: Probe, result: CommandResult, command?: string): string | null {
  const problems = listServiceProblems(probe, result)
  if (problems !== null) return problems.length === 0 ? null : `${probe.subject}: ${joinServiceProblems(problems)}`

  const finding = describeFinding(probe, result)
  return finding === null ? null : `expected "${probe.title}", but ${command ?? nameCommand(probe)} ${finding}`
}

/** The text of a whole script would bury the finding. */
function nameCommand({ run }: Probe): string {
  return run.some((word) => word.startsWith('#!/bin/sh\n')) ? 'the check' : displayCommand(run)
}

/** Makes the messages of a probe with a `subject` say where it has run. */
export function locateProbe(probe: Probe, host: string): Probe {
  return probe.subject === undefined ? probe : { ...probe, subject: `${probe.subject} on ${host}` }
}

export interface ServiceProblem {
  readonly service: string
  /** Starts with the service's name. */
  readonly text: string
}

/**
 * The problems that a failed probe with a `subject` lists, without the excused ones. Null for any other result, such as
 * that of a command that could not ask Docker.
 */
export function listServiceProblems(probe: Probe, result: CommandResult): readonly ServiceProblem[] | null {
  const { subject, exit, excused = [] } = probe
  if (subject === undefined || exit.includes(result.exit) || hasTimedOut(result)) return null

  const lines = unique(result.stdout.split('\n').flatMap((line) => lastLine(line) ?? []))
  const problems = lines.map((text) => ({ service: text.split(' ')[0]!, text }))
  return problems.length === 0 ? null : problems.filter(({ service }) => !excused.includes(service))
}

const maxNamedProblems = 4

export function joinServiceProblems(problems: readonly ServiceProblem[]): string {
  const named = problems.slice(0, maxNamedProblems).map(({ text }) => text)
  return [...named, ...(problems.length > named.length ? [`and ${problems.length - named.length} more`] : [])].join(
    '; ',
  )
}

/** Whether the command itself says that waiting will not help. It may mean an excused service, if it lists one. */
export function hasProbeGivenUp(probe: Probe, result: CommandResult): boolean {
  const countProblems = (each: Probe) => listServiceProblems(each, result)?.length
  return result.exit === probe.finalExit && countProblems(probe) === countProblems({ ...probe, excused: [] })
}

/**
 * Whether a failed probe would fail however long it was given: it says so, it has to pass at once, its program is
 * missing, or its unit has ended.
 */
export function isProbeFailureFinal(probe: Probe, result: CommandResult): boolean {
  if (hasTimedOut(result)) return false
  if (hasProbeGivenUp(probe, result)) return true
  const { run, withinSeconds } = probe
  const hasUnitEnded = run[0] === 'systemctl' && /^(?:ActiveState=)?(?:failed|inactive)$/m.test(result.stdout)
  return withinSeconds === 0 || result.exit === 126 || result.exit === 127 || hasUnitEnded
}

function describeFinding({ exit, stdout, stderrNot, quote }: Probe, result: CommandResult): string | null {
  if (hasTimedOut(result)) return describeTimeout(result)

  const forbidden = stderrNot === undefined ? [] : matchRegexWithTimeout(stderrNot, 'gmi', result.stderr, matchLines)
  const error = quoteForbiddenLines(forbidden ?? []) ?? lastLine(result.stderr)
  const readOutput = () =>
    (quote === undefined ? null : extractMatches(quote, result.stdout)) ?? lastLines(result.stdout)
  if (!exit.includes(result.exit)) {
    // A fatal error need not match the pattern.
    const excerpt = quoteForbiddenLines([...(forbidden ?? []), result.stderr]) ?? readOutput()
    const wanted = exit.includes(0) ? '' : ` instead of ${exit.join(' or ')}`
    return `exited with ${result.exit}${wanted}${excerpt === null ? '' : ` (${excerpt})`}`
  }

  const hasExpectedOutput = stdout === undefined || matchRegexWithTimeout(stdout, 'm', result.stdout, isMatch)
  if (hasExpectedOutput === null) return describeSlowPattern(stdout)
  if (!hasExpectedOutput) {
    const output = readOutput()
    // A probe has `quote` if its pattern is too complex to help a reader.
    const pattern = quote === undefined ? `, which does not match /${stdout}/` : ''
    return `printed ${output === null ? 'nothing' : `"${output}"`}${pattern}${error === null ? '' : ` (${error})`}`
  }

  if (forbidden === null) return describeSlowPattern(stderrNot)
  return forbidden.length > 0 ? `reported a problem${error === null ? '' : ` (${error})`}` : null
}

/** The whole lines in which a match starts. `expression` must have the flag "g". */
function matchLines(expression: RegExp, text: string): readonly string[] {
  const lines: string[] = []
  for (let match = expression.exec(text); match !== null; match = expression.exec(text)) {
    const start = match.index === 0 ? 0 : text.lastIndexOf('\n', match.index - 1) + 1
    const lineBreak = text.indexOf('\n', match.index)
    const end = lineBreak === -1 ? text.length : lineBreak
    lines.push(text.slice(start, end))
    expression.lastIndex = end + 1
  }
  return lines
}

/** The first lines usually have the cause, and the last one may be the fatal error after several warnings. */
function quoteForbiddenLines(forbidden: readonly string[]): string | null {
  const lines = unique(forbidden.flatMap((line) => lastLine(line) ?? []))
  if (lines.length === 0) return null
  return (lines.length > 4 ? [...lines.slice(0, 3), '…', ...lines.slice(-1)] : lines).join(' | ')
}

function isMatch(expression: RegExp, text: string): boolean {
  return expression.test(text)
}

function describeSlowPattern(pattern: string | undefined): string {
  return `printed text for which /${pattern}/ takes more than a second; rewrite the pattern without nested repetition`
}

function extractMatches(pattern: string, output: string): string | null {
  const matches = matchRegexWithTimeout(pattern, 'gm', output, (expression, text) => text.match(expression)) ?? []
  // Collapse the padding between table columns.
  const text = matches.map((match) => match.trim().replaceAll(/\s+/g, ' ')).join('; ')
  return text === '' ? null : truncateOutput(text, 400)
}

/** Masked and shortened. Null if there is no text. */
export function lastLine(output: string): string | null {
  const last = output.trim().split('\n').at(-1)?.trim()
  return last === undefined || last === '' ? null : truncateOutput(hidePlaintextSecrets(last), 200)
}

function lastLines(output: string): string | null {
  const lines = output.split('\n').flatMap((line) => lastLine(line) ?? [])
  return lines.length === 0 ? null : [...(lines.length > 3 ? ['…'] : []), ...lines.slice(-3)].join(' | ')
}
