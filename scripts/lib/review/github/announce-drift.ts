/** Reports drift and faults on GitHub, in one issue that stays open while there are any. */
import { formatAcceptanceEntry } from '../../definition/accepted-warnings.ts'
import type { Fault } from '../../procedures/status/faults/describe-faults.ts'
import type { FileDrift } from '../../hosts/state/assess.ts'
import type { UnitDrift } from '../../hosts/state/boot-units.ts'
import { driftKindLabels } from '../text/lab-state-text.ts'
import { truncatedSpan } from '../markdown/markdown.ts'
import { pluralize } from '../../../../renderers/shared/words.ts'
import type { DriftDetails } from '../../procedures/status/drift.ts'
import { truncatedTable } from '../markdown/size-limits.ts'
import { sumBy } from '../../../../renderers/shared/collections.ts'
import { safeLabNamePattern } from './comment-marker.ts'
import { updateTrackingIssue, runArtifactHint, joinSummary, type ReportTarget } from './tracking-issue.ts'

/** The fields of the `drift --json` output that are used here. */
export interface DriftJsonOutput extends DriftDetails {
  readonly lab: string
  readonly hosts: Readonly<Record<string, DriftedHost>>
  readonly faults?: readonly Fault[]
  readonly leftOut?: readonly { readonly host: string; readonly what: string }[]
  readonly stoppedGuests?: Readonly<Record<string, unknown>>
}

interface DriftedHost {
  readonly reachable: boolean
  readonly why: string | null
  readonly behind?: string
  readonly stuckRollback?: string
  readonly units?: readonly UnitDrift[]
  readonly drift: readonly Pick<FileDrift, 'path' | 'kind'>[]
}

/**
 * Opens, updates or closes the issue, and returns a line that says which. An unreachable host does not open an issue,
 * but keeps an existing one open.
 */
export async function updateDriftIssue(
  document: DriftJsonOutput,
  run: string | null,
  target: ReportTarget,
): Promise<string> {
  const { lab, faults, missingGuests, replacedGuests, disks, unapplied, leftOut } = document
  const hosts = listRunningHosts(document).map(([, state]) => state)
  const hasDrift = ({ drift, units, behind, stuckRollback }: DriftedHost) =>
    drift.length > 0 || units !== undefined || behind !== undefined || stuckRollback !== undefined
  const unchecked = hosts.filter(({ reachable }) => !reachable).length
  const stateWithoutDrift = unchecked === 0 ? 'resolved' : 'unknown'
  const isDrifted =
    (missingGuests ?? replacedGuests ?? disks ?? unapplied ?? leftOut) !== undefined || hosts.some(hasDrift)
  const line = await updateTrackingIssue(target, {
    lab,
    topic: 'drift',
    state: isDrifted || faults !== undefined ? 'unresolved' : stateWithoutDrift,
    title: formatTitle(safeLabNamePattern.test(lab) ? lab : 'the lab', isDrifted, faults !== undefined),
    summary: driftSummaryMarkdown(document, run),
    closingComment: `All files on ${pluralize(hosts.length, 'host')} match what was deployed, and no fault was found.\n`,
  })
  if (line !== null) return line
  if (unchecked === 0) return 'no drift, and no open drift issue'
  return `${unchecked} of ${pluralize(hosts.length, 'host')} could not be checked, and there is no open drift issue`
}

function formatTitle(lab: string, isDrifted: boolean, hasFaults: boolean): string {
  if (hasFaults) return `${isDrifted ? 'Drift and faults' : 'Faults'} on the hosts of ${lab}`
  return isDrifted ? `Drift on the hosts of ${lab}` : `Not all hosts of ${lab} could be checked`
}

const unitDriftLabels = {
  disabled: 'is disabled: run `quorate deploy --apply`',
  masked: 'is masked: unmask it, then run `quorate deploy --apply`',
  missing: 'does not exist: install it, then run `quorate deploy --apply`',
} as const

const maxTableChars = 40_000
const maxFaultChars = 15_000

/**
 * GitHub-flavoured Markdown of at most about 60,000 characters, ending with a newline. `run` is the URL of the workflow
 * run, and must be safe to link.
 */
export function driftSummaryMarkdown(document: DriftJsonOutput, run: string | null): string {
  const { hosts, settings = [], faults = [] } = document
  const blocks = [
    `### ${formatHeading(document)}`,
    ...formatFaults(faults, run),
    truncatedTable(['host', 'file', 'drift'], listRows(document), maxTableChars, 'line', runArtifactHint('drift', run)),
  ]
  if (Object.values(hosts).some(({ drift }) => drift.length > 0)) blocks.push(nextSteps)
  if (settings.length > 0)
    blocks.push('`quorate pull` adds the edits of guests, users, permissions, pools and storage to the lab.')
  if (faults.length > 0 || blocks.includes(nextSteps)) blocks.push(closingNote)
  return joinSummary(blocks, run)
}

function formatFaults(faults: readonly Fault[], run: string | null): readonly string[] {
  if (faults.length === 0) return []
  const rows = faults.map((fault) =>
    [fault.what, fault.next, formatAcceptanceEntry(fault)].map((text) => truncatedSpan(text, 800)),
  )
  return [
    truncatedTable(
      ['not working', 'next step', 'exemption'],
      rows,
      maxFaultChars,
      'fault',
      runArtifactHint('drift', run),
    ),
    'If a fault is intended, add its exemption to the list `acceptWarnings` in `lab.yaml`.',
  ]
}

function formatHeading(document: DriftJsonOutput): string {
  const { hosts, faults = [], disks = [], missingGuests = [], replacedGuests = [] } = document
  const unreachable = listRunningHosts(document).filter(([, { reachable }]) => !reachable).length
  const note = unreachable === 0 ? '' : `; ${pluralize(unreachable, 'host')} unreachable`
  const files = sumBy(Object.values(hosts), ({ drift }) => drift.length)
  const others = new Set([
    ...missingGuests,
    ...replacedGuests.map(({ name }) => name),
    ...[...disks, ...(document.leftOut ?? [])].map(({ host }) => host),
    ...(document.unapplied ?? []).map(({ guest }) => guest),
  ])
  for (const [host, { stuckRollback, behind, units = [] }] of Object.entries(hosts))
    if (stuckRollback !== undefined || behind !== undefined || units.length > 0) others.add(host)
  const findings = faults.length > 0 ? [pluralize(faults.length, 'fault')] : []
  if (files > 0) findings.push(`${pluralize(files, 'file differs', 'files differ')} from what was deployed`)
  else if (others.size > 0)
    findings.push(`${pluralize(others.size, 'host differs', 'hosts differ')} from what was deployed`)
  if (findings.length > 0) return `⚠️ ${findings.join('; ')}${note}`
  if (unreachable === 0) return '✅ no drift'
  return `❓ ${Object.values(hosts).some(({ reachable }) => reachable) ? 'no drift found' : 'nothing was checked'}${note}`
}

function listRows(document: DriftJsonOutput): readonly string[][] {
  const { settings = [], disks = [], missingGuests = [], pausedPruning = [], stoppedGuests = {} } = document
  const hosts = Object.entries(document.hosts)
  const rows: string[][] = []
  const add = (host: string, file: string | null, markdown: string) =>
    rows.push([truncatedSpan(host, 80), file === null ? '–' : truncatedSpan(file, 300), markdown])
  for (const [host, { stuckRollback }] of hosts)
    if (stuckRollback !== undefined) add(host, null, `its rollback is stuck: ${truncatedSpan(stuckRollback, 300)}`)
  for (const [host, { behind }] of hosts)
    if (behind !== undefined) add(host, null, 'missed the last deployment: run `quorate deploy --apply`')
  for (const [host, { drift }] of hosts) for (const { path, kind } of drift) add(host, path, driftKindLabels[kind])
  for (const { host, path, what } of settings) rows.push([host, path, what].map((text) => truncatedSpan(text, 300)))
  for (const { host, path, what, next } of [...disks, ...(document.unapplied ?? [])])
    rows.push([host, path, `${what}; ${next}`].map((text) => truncatedSpan(text, 800)))
  for (const { host, what } of document.leftOut ?? []) add(host, null, truncatedSpan(what, 1200))
  for (const name of missingGuests)
    add(name, null, 'no longer exists: run `quorate restore`, or remove it from the lab')
  for (const { name, what, next } of document.replacedGuests ?? [])
    add(name, null, truncatedSpan(`${what}; ${next}`, 800))
  for (const [host, { units = [] }] of hosts) {
    for (const { unit, cause, kind } of units)
      add(host, unit, `would not start at boot, because ${truncatedSpan(cause, 300)} ${unitDriftLabels[kind]}`)
  }
  for (const { host, job, storage } of pausedPruning) {
    const until = `until a deployment has listed ${truncatedSpan(storage, 80)}`
    add(host, null, `the backup job ${truncatedSpan(job, 80)} prunes nothing ${until}`)
  }
  for (const name of Object.keys(stoppedGuests)) add(name, null, 'stopped, so not checked')
  for (const [host, { reachable, why }] of listRunningHosts(document))
    if (!reachable) add(host, null, `unknown: ${truncatedSpan(why ?? 'unreachable', 300)}`)
  return rows
}

function listRunningHosts({ hosts, stoppedGuests = {} }: DriftJsonOutput): readonly [string, DriftedHost][] {
  return Object.entries(hosts).filter(([host]) => !Object.hasOwn(stoppedGuests, host))
}

const nextSteps = `**What now?** A deployment does not overwrite manual edits. Run \`quorate deploy\` to see the edit, then add it to the lab or overwrite it
with \`--override HOST:PATH\`, or with the input \`override\` of the workflow "deploy".`

const closingNote = 'This issue closes automatically when a run finds neither drift nor a fault on any host.'
