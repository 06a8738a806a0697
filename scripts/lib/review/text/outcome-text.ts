/** Formats a deployment's outcome for a terminal: its hosts, operations and packages, and the files that it left. */
import { sanitizeForDisplay } from '../../../../renderers/shared/display-value.ts'
import type {
  ApplicationDataOutcome,
  ContainerLog,
  DeployOutcome,
  HostDeployOutcome,
  OperationOutcome,
  HostPackageInstallOutcome,
} from '../../engine/outcome.ts'
import { pluralize, inflect } from '../../../../renderers/shared/words.ts'
import { describeLeftoverFile } from '../../bundle/leftover-files.ts'
import { mapValues, unique } from '../../../../renderers/shared/collections.ts'
import type { AdoptedExistingFile } from '../../hosts/state/adopted.ts'
import { escapeInvisibleChars } from '../escape-invisible.ts'
import type { ConfigSnippet } from '../../../../renderers/renderer.ts'
import type { ManualFileEditDiff } from '../../hosts/state/manual-edits.ts'
import { alignPairs, textSection, formatLabelCounts, limitList } from '../lists.ts'
import { listBreakageLines } from './breakage-text.ts'
import { formatPendingChanges } from './stopped-guests-text.ts'
import { formatFurtherRefusals, formatFailure } from './error-text.ts'
import { shortenFailure, simplifyWords } from './failure-wording.ts'
import { displayGuestHunks } from '../guest-diffs.ts'
import { isGuestConfigPath } from '../../../../renderers/shared/guests/config-path.ts'
import { displayGuestKey } from '../../../../renderers/shared/guests/display.ts'
import type { Failure } from '../../failure.ts'

/** Shows the result for each host. For a failure, also shows the cause, the current state and what to do next. */
export function formatDeploymentOutcome(outcome: DeployOutcome, apply: boolean): string {
  const { failure, exit, logs = [], refusals = [], edits = [], unchecked = [], packages = [] } = outcome
  const describeHost = (host: HostDeployOutcome) =>
    `${labelHost(host).padEnd(9)}  ${sanitizeForDisplay(omitCause(host.detail, failure))}`
  const details = [
    ...alignPairs(Object.entries(mapValues(outcome.hosts, describeHost))).map((line) => `  ${line}\n`),
    ...listApplicationData(outcome).map(({ title, lines }) => textSection(`${title}:`, lines)),
    formatAdoptedFiles(outcome),
    apply ? formatOtherOperations(outcome) : formatPlannedOperations(outcome),
    textSection('not checked yet:', unchecked.map(sanitizeForDisplay)),
    ...formatPendingChanges(outcome.stoppedGuests).map((line) => `${line}\n`),
    formatNoLongerManagedFiles(outcome.left ?? []),
    textSection(
      'packages:',
      alignPairs(
        packages.map((entry) => [
          entry.host,
          describeInstallState(entry, apply, findInstallTiming(outcome, entry.host)),
        ]),
      ),
    ),
    formatConfigSnippets(outcome.snippets ?? []),
  ].join('')
  const broken = textSection('not working now:', listBreakageLines(outcome))
  if (failure === null)
    return `${apply ? formatHostDeployResultCounts(outcome) : formatDryRun(outcome)}\n${details}${broken}`
  const headline = `error: ${deploymentFailureHeading(outcome)} (exit ${exit})`
  const words = shortenDeploymentFailure(failure)
  const error = formatFailure(headline, { ...words, why: words.what, logs })
  const diffs = edits.map(formatManualFileEditDiff).join('')
  const lastLines = (outcome.containerLogs ?? []).map(formatContainerLog).join('')
  return [...error, ...formatFurtherRefusals(refusals), `${details}${diffs}${broken}${lastLines}`].join('\n')
}

/** What needs attention comes first, because a comment may be truncated. */
export function listApplicationData({ applicationData = [] }: DeployOutcome) {
  const isRoutine = ({ state }: ApplicationDataOutcome) => Number(state === 'saved' || state === 'planned')
  return applicationData
    .toSorted((a, b) => isRoutine(a) - isRoutine(b))
    .map(({ application, host, lines }) => ({
      title: sanitizeForDisplay(`data of ${application} on ${host}`),
      lines: lines.map(sanitizeForDisplay),
    }))
}

export function formatContainerLogTitle({ host, application, service }: ContainerLog): string {
  return service === application ? `${service} on ${host}` : `${service} of ${application} on ${host}`
}

function formatContainerLog(log: ContainerLog): string {
  return textSection(`last log lines of ${formatContainerLogTitle(log)}:`, log.lines.map(sanitizeForDisplay))
}

export function shortenDeploymentFailure(failure: Failure): Failure {
  return shortenFailure({ ...failure, what: nameGuestSettings(failure.what), now: omitCause(failure.now, failure) })
}

/** The failure states its cause first, so the rest of the report only refers to it. */
export function omitCause(text: string, failure: Failure | null): string {
  const rest = failure === null || failure.what === '' ? text : text.replaceAll(failure.what, 'see "why" above')
  return simplifyWords(nameGuestSettings(rest))
}

/** A host that cannot restore a guest's setting knows only its key. */
function nameGuestSettings(text: string): string {
  return text.replaceAll(/(?<=^| )\w+\/\S{1,1000}(?= of guest \d+ is )/g, displayGuestKey)
}

const hostLabels = ['applied', 'rebooted', 'pending', 'unchanged', 'reverted', 'unknown'] as const

/** In the JSON document, "unchanged" means only that nothing was written to the host. */
function labelHost({ outcome, rebooted, heldBack }: HostDeployOutcome): (typeof hostLabels)[number] {
  if (outcome !== 'unchanged') return outcome
  return rebooted === true ? 'rebooted' : heldBack === true ? 'pending' : outcome
}

/** The headline for a deployment that did not succeed. */
export function deploymentFailureHeading(outcome: DeployOutcome): string {
  const { exit, steps, held, rollout } = outcome
  if (held !== undefined) return 'not deployed: the previous deployment is unfinished'
  if (outcome.failure?.code === 'run-interrupted') return 'interrupted: the deployment is incomplete'
  const names = unique(outcome.leftOut?.map(({ application }) => application) ?? [])
  const leftOut = pluralize(names.length, 'application')
  if (outcome.isOtherwiseDeployed === true) return `left out: ${leftOut} ${inflect(names, 'is', 'are')} not deployed`
  // Only a dry run that is not refused has an estimate.
  if (outcome.estimate !== undefined && names.length > 0) return `left out: ${leftOut} would not be deployed`
  const rolledBack = steps.filter((step) => step.outcome === 'reverted').length
  if (exit === 3 && rolledBack > 0)
    return `rolled back: all changes from this run were undone${describeExceptions(outcome)}`
  if (exit === 5) return 'another deployment is running'
  if (exit === 4 && rollout === null) return 'not deployed: manual action is needed first'
  if (exit === 4) return 'stopped: manual action is needed'
  return 'not deployed'
}

function describeExceptions(outcome: DeployOutcome): string {
  const done = listNotableOperations(outcome).filter((operation) => operation.outcome === 'done')
  if (done.some(({ kind }) => kind !== 'packages')) return ', except for those listed below'
  return outcome.packages?.some(({ state }) => state === 'installed') === true
    ? ', except that new packages remain installed'
    : ''
}

/**
 * The message for a run without steps. If some hosts were skipped or wait for an operator, the message does not claim
 * that all are up to date.
 */
export function formatNothingToDeploy(hosts: DeployOutcome['hosts']): string {
  const allUpToDate = Object.values(hosts).every((host) => labelHost(host) === 'unchanged' && host.behind !== true)
  return allUpToDate
    ? 'nothing to do: every host is up to date'
    : 'nothing to do in this run, but some hosts are not up to date'
}

/** For example "1 destroyed, 3 applied, 1 unchanged". */
export function formatHostDeployResultCounts({ hosts, destroyed = {} }: DeployOutcome): string {
  const labels = [...Object.keys(destroyed).map(() => 'destroyed' as const), ...Object.values(hosts).map(labelHost)]
  return formatLabelCounts(['destroyed', ...hostLabels], labels)
}

/** An operation may change the cluster, or a guest outside the lab, and leave every host's row as it is. */
export function hasChangedAnything(outcome: DeployOutcome): boolean {
  const isHostChanged = Object.values(outcome.hosts).some((host) => host.outcome !== 'unchanged')
  return isHostChanged || listNotableOperations(outcome).some((operation) => operation.outcome === 'done')
}

function formatDryRun(outcome: DeployOutcome): string {
  const counts = { step: outcome.steps.length, operation: listNotableOperations(outcome).length }
  const work = Object.entries(counts).flatMap(([noun, count]) => (count === 0 ? [] : [pluralize(count, noun)]))
  if (work.length === 0) return formatNothingToDeploy(outcome.hosts)
  return `${work.join(' and ')} would run; nothing was changed (add --apply to deploy)`
}

type LeftFiles = NonNullable<DeployOutcome['left']>

/** Lists the files that quorate no longer manages, after a blank line. */
function formatNoLongerManagedFiles(files: LeftFiles): string {
  const needed = files.filter(({ command }) => command === undefined)
  const lines = alignPairs(needed.map(({ host, path }) => [host, escapeInvisibleChars(path)]))
  const heading = 'quorate no longer manages these files, but leaves them in place because the hosts may need them:'
  const warnings = describeFilesStillInEffect(files).map((text) => `\nwarning: ${text}\n`)
  return `${textSection(heading, lines)}${warnings.join('')}`
}

/** Lists the files that were there before quorate. */
function formatAdoptedFiles({ adopted = [] }: DeployOutcome): string {
  const labels = { bytes: 'identical', meaning: 'equivalent' }
  const describe = ({ path, equal }: AdoptedExistingFile) =>
    `${labels[equal].padEnd(10)}  ${escapeInvisibleChars(path)}`
  const lines = alignPairs(adopted.map((file) => [file.host, describe(file)]))
  return textSection('these files are already on the hosts and are kept unchanged, so they cause no restart:', lines)
}

/** One line for each of the user's files that is still in effect, with its hosts and the command that removes it. */
export function describeFilesStillInEffect(files: LeftFiles): readonly string[] {
  const activeFiles = files.filter(({ command }) => command !== undefined)
  return [...Map.groupBy(activeFiles, ({ path }) => path)].map(([path, pathFiles]) =>
    escapeInvisibleChars(describeLeftoverFile(path, pathFiles.map(({ host }) => host).join(', '))),
  )
}

/** Leaves out bookkeeping, and what turned out to be unnecessary. */
export function listNotableOperations({ operations = [] }: DeployOutcome): readonly OperationOutcome[] {
  return operations.filter(({ routine, outcome }) => routine !== true && outcome !== 'nothing-to-do')
}

export function describeOperationTiming({ when, steps = [] }: OperationOutcome): string {
  const words = {
    first: 'first',
    'before-rollout': 'before the steps',
    'before-step': `before step ${Math.min(...steps)}`,
    'after-step': `after step ${Math.max(...steps)}`,
    'after-rollout': 'after the steps',
    'after-rollback': 'after the rollback',
  }
  return words[when]
}

/** What no host's row says, such as the destruction of a guest or the sync of a realm. Packages have their own section. */
function formatOtherOperations(outcome: DeployOutcome): string {
  const pairs: [string, string][] = []
  for (const { kind, subject, title, hosts, outcome: status, result } of listNotableOperations(outcome)) {
    if (hosts !== undefined || kind === 'packages' || status === 'not-started') continue
    pairs.push([sanitizeForDisplay(subject), sanitizeForDisplay(result ?? `did not finish: ${title}`)])
  }
  return textSection('operations:', alignPairs(pairs))
}

/** Returns a blank line, a heading and one line per operation. Empty if there are none. */
export function formatPlannedOperations(outcome: DeployOutcome): string {
  const operations = listNotableOperations(outcome).filter((operation) => operation.outcome === 'not-started')
  const describe = ({ subject, title, needs = [], pointOfNoReturn }: OperationOutcome) => {
    const parts = [`${subject}: ${title}`]
    for (const needed of operations.filter(({ id }) => needs.includes(id)))
      parts.push(needed.subject === subject ? `needs "${needed.title}"` : `after ${needed.subject}`)
    if (pointOfNoReturn === true) parts.push('earlier steps cannot be rolled back after this')
    return sanitizeForDisplay(parts.join('; '))
  }
  const lines = alignPairs(operations.map((operation) => [describeOperationTiming(operation), describe(operation)]))
  return textSection('operations:', lines)
}

/** Undefined unless the packages wait for a step. */
function findInstallTiming(outcome: DeployOutcome, host: string): string | undefined {
  const install = listNotableOperations(outcome).find(({ kind, subject }) => kind === 'packages' && subject === host)
  return install === undefined || install.when === 'before-rollout' ? undefined : describeOperationTiming(install)
}

/** For example "missing tinc; --apply installs it before the first step". */
export function describeInstallState(
  { state, packages, off = [], missing = [] }: HostPackageInstallOutcome,
  apply: boolean,
  when = 'before the first step',
): string {
  const names = packages.map(escapeInvisibleChars).join(', ')
  if (state === 'lacking' && apply) return `still missing ${names}`
  if (state === 'lacking') return `missing ${names}; --apply installs ${inflect(packages, 'it', 'them')} ${when}`
  const units = off.map(escapeInvisibleChars).join(', ')
  const are = inflect(off, 'is', 'are')
  let installed = names === '' ? 'an interrupted installation was completed' : `${names} installed`
  if (missing.length > 0) installed += `; still missing ${missing.map(escapeInvisibleChars).join(', ')}`
  if (off.length === 0) return installed
  return `${installed}; ${units} ${are} stopped and disabled, because the lab's configuration is not on the host`
}

/**
 * Shows lines to paste, each block under the name of its file. They keep their original indentation, so that they can
 * be copied unchanged.
 */
export function formatConfigSnippets(snippets: readonly ConfigSnippet[]): string {
  const blocks = snippets.flatMap(({ file, position, lines }) => [`Add to ${file}, ${position}:`, '', ...lines, ''])
  return blocks.length === 0 ? '' : ['', ...blocks].map((line) => `${sanitizeForDisplay(line)}\n`).join('')
}

/** Limit per file. --json has all lines. */
const maxEditLines = 80

const editHeadings = {
  deployed: 'deployed version (-) compared with the file on the host (+)',
  wanted: 'file on the host (-) compared with the new version (+); the deployed version is no longer available',
  foreign: 'file on the host (-) compared with the new version (+); quorate has never written this file',
} as const

/** Starts with a blank line and ends with a newline. */
export function formatManualFileEditDiff({ host, path, kind, from, hunks, why }: ManualFileEditDiff): string {
  const name = `${host}:${escapeInvisibleChars(path)}`
  if (hunks === null || from === null) return `\n${name}: ${escapeInvisibleChars(why ?? 'the file differs')}\n`
  const side = kind === 'foreign' ? kind : from
  const ordered = side === 'deployed' ? hunks : reverseHunks(hunks)
  const lines = (isGuestConfigPath(path) ? displayGuestHunks(ordered) : ordered).replace(/\n$/, '').split('\n')
  const shown = limitList(lines, maxEditLines, (more) => `… and ${more} more lines`)
  return textSection(`${name}: ${editHeadings[side]}`, shown.map(escapeInvisibleChars))
}

/**
 * In the JSON output, the host's version is the new side of the diff. If the old side is the file that quorate will
 * write, this swaps the sides so that the diff reads like a plan.
 */
function reverseHunks(hunks: string): string {
  const withSign = (lines: string, sign: string) => lines.replaceAll(/(?<=^|\n)[-+]/g, sign)
  return hunks
    .replaceAll(/(?<=^|\n)@@ -(\S+) \+(\S+)/g, '@@ -$2 +$1')
    .replaceAll(
      /(?<=\n)(?=[-+])((?:[-\\][^\n]*\n)*)((?:[+\\][^\n]*\n)*)/g,
      (_, desired: string, actual: string) => withSign(actual, '-') + withSign(desired, '+'),
    )
}
