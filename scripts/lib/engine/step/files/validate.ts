/** Runs the checks of staged files, and compares their complaints with those about the live files. */
import type { Probe } from '../../../../../renderers/renderer.ts'
import { failed, traitsOfHostOutput, type FailureError } from '../../../failure.ts'
import { runConfigCheckersOnStagedFiles, runProbeCommands } from '../../../hosts/client/commands.ts'
import { HostRefusedCallError } from '../../../hosts/call-errors.ts'
import { hasTimedOut, describeProbeFailure, type CommandResult } from '../../../hosts/probe-failure.ts'
import type { Session } from '../../../hosts/session.ts'
import { truncateOutput } from '../../../hosts/truncate-output.ts'

export interface ValidationResult {
  /** False if the validators saw only a copy instead of the files at their real paths. */
  readonly atRealPaths: boolean
  /** The titles of the checks that ran and found nothing. */
  readonly passed: readonly string[]
  readonly warnings: readonly string[]
}

/** Runs the daemons' own validators on the staged files, and throws if one rejects them. */
export async function validateStagedFiles(
  session: Session,
  host: string,
  generation: string,
  checks: readonly Probe[],
): Promise<ValidationResult> {
  if (checks.length === 0) return { atRealPaths: true, passed: [], warnings: [] }
  const commands = checks.map((check) => check.run)
  const { results, atRealPaths } = await runConfigCheckersOnStagedFiles(session, { host, generation }, commands).catch(
    (error: unknown) => {
      throw error instanceof HostRefusedCallError ? validationError(host, error.detail) : error
    },
  )
  const completed = checks
    .map((check, index) => ({ check, staged: results[index] as CommandResult }))
    .filter(({ check, staged }) => !isCheckSkipped(check, staged))
  // A check that complains has to run on the live files too before it can be judged.
  const complaining = completed.filter(({ check, staged }) => listComplaints(check, staged).length > 0)
  const repeated = complaining.map(({ check }) => check.run)
  const live = repeated.length === 0 ? [] : await runProbeCommands(session, host, repeated)
  const verdicts = completed.map(({ check, staged }) => ({
    title: check.title,
    ...judgeCheck(check, staged, live[repeated.indexOf(check.run)]),
  }))
  const faults = verdicts.flatMap((verdict) => verdict.faults)
  if (faults.length > 0) throw validationError(host, faults.join('; '))
  return {
    atRealPaths,
    passed: verdicts.filter(({ warnings }) => warnings.length === 0).map(({ title }) => title),
    warnings: verdicts.flatMap(({ warnings }) => warnings.map((warning) => `${host}: ${warning}`)),
  }
}

function validationError(host: string, reason: string): FailureError {
  return failed('validation-failed', host, {
    what: `the new files failed validation on ${host}: ${reason}`,
    now: 'the files were uploaded but not installed',
    next: 'fix the reported problem in the lab and deploy again',
    exit: 3,
    traits: traitsOfHostOutput(reason),
  })
}

export interface CheckVerdict {
  /** Why the step must not run. */
  readonly faults: readonly string[]
  readonly warnings: readonly string[]
}

interface Complaint {
  readonly text: string
  /** Equal for the same problem in the staged and the live files. */
  readonly key: string
}

/** The folder in which a host that denies mounts checks copies of the staged files. */
const copyFolderPattern = /\/var\/lib\/quorate\/generations\/[a-z0-9-]+\/copy(?=\/)/g

/** Whether the check is skipped because its program is not installed. */
function isCheckSkipped({ complaints }: Probe, { exit }: CommandResult): boolean {
  return complaints !== undefined && exit === 127
}

/** Without `live`, all complaints count as new. */
export function judgeCheck(check: Probe, staged: CommandResult, live?: CommandResult): CheckVerdict {
  if (check.complaints === undefined || hasTimedOut(staged))
    return { faults: [describeProbeFailure(check, staged, check.complaints && 'the check') ?? []].flat(), warnings: [] }
  const unmatched = live === undefined ? [] : listComplaints(check, live).map(({ key }) => key)
  const found = { old: [] as string[], harmless: [] as string[], fatal: [] as string[] }
  for (const { text, key } of listComplaints(check, staged)) {
    const index = isMatch(check.alwaysNew, text) ? -1 : unmatched.indexOf(key)
    if (index !== -1) unmatched.splice(index, 1)
    const isHarmless = isMatch(check.warnings, text)
    found[index === -1 ? (isHarmless ? 'harmless' : 'fatal') : 'old'].push(text)
  }
  const subject = `the check "${check.title}"`
  return {
    faults: quoteComplaints(`${subject} failed`, found.fatal),
    warnings: [
      ...quoteComplaints(`${subject} warns`, found.harmless),
      ...quoteComplaints(`${subject} found a problem that existed before this step`, found.old),
    ],
  }
}

function isMatch(pattern: string | undefined, text: string): boolean {
  return pattern !== undefined && new RegExp(pattern, 'm').test(text)
}

function listComplaints(check: Probe, result: CommandResult): readonly Complaint[] {
  if (check.complaints === undefined || isCheckSkipped(check, result) || hasTimedOut(result)) return []
  const output = `${result.stdout}\n${result.stderr}`.replaceAll('\r', '').replaceAll(copyFolderPattern, '')
  const matches = [...output.matchAll(new RegExp(check.complaints, 'gm'))].map(([text, ...groups]) => ({
    text,
    key: groups.some((group) => group !== undefined) ? JSON.stringify(groups) : text,
  }))
  if (matches.length > 0 || check.exit.includes(result.exit)) return matches
  const text = output.trim() || `exit code ${result.exit}`
  return [{ text, key: text }]
}

function quoteComplaints(heading: string, texts: readonly string[]): readonly string[] {
  const lines = new Set(texts.map((text) => text.trim().replaceAll(/\s+/g, ' ')))
  return lines.size === 0 ? [] : [`${heading} (${truncateOutput([...lines].join('; '), 600)})`]
}
