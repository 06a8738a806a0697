/** Reports drift on GitHub, in one issue that stays open while there is drift. */
import type { FileDrift } from '../../hosts/state/assess.ts'
import type { UnitDrift } from '../../hosts/state/boot-units.ts'
import { driftKindLabels } from '../text/lab-state-text.ts'
import { truncatedMarkdownCodeSpan } from '../markdown/markdown.ts'
import { truncatedMarkdownTable } from '../markdown/outcome-markdown.ts'
import { pluralize } from '../../../../renderers/shared/words.ts'
import type { DriftDetails } from '../../procedures/status/drift.ts'
import { buildHiddenCommentMarker } from './comment-marker.ts'
import type { GitHubReportTarget } from './announce-deployment.ts'
import { closeIssue, createOrUpdateTrackingIssue, findOpenTrackingIssue } from './tracking-issue.ts'

/** The fields of the `drift --json` output that are used here. */
export interface DriftJsonOutput extends DriftDetails {
  readonly lab: string
  readonly hosts: Readonly<Record<string, DriftedHost>>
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

const unitDriftLabels = {
  disabled: 'is disabled: run `quorate deploy --apply`',
  masked: 'is masked: unmask it, then run `quorate deploy --apply`',
  missing: 'does not exist: install it, then run `quorate deploy --apply`',
} as const

const maxTableChars = 40_000

/**
 * GitHub-flavoured Markdown of at most about 50,000 characters, ending with a newline. `run` is the URL of the workflow
 * run, and must be safe to link.
 */
export function driftSummaryMarkdown(
  { hosts, settings = [], disks = [], missingGuests = [], pausedPruning = [], stoppedGuests = {} }: DriftJsonOutput,
  run: string | null,
): string {
  const drifted = Object.entries(hosts).flatMap(([host, { drift }]) => drift.map((file) => ({ host, ...file })))
  const unreachable = Object.entries(hosts).filter(
    ([host, { reachable }]) => !reachable && !Object.hasOwn(stoppedGuests, host),
  )
  const unreachableNote = unreachable.length === 0 ? '' : `; ${pluralize(unreachable.length, 'host')} unreachable`
  const behind = Object.keys(hosts).filter((host) => hosts[host]?.behind !== undefined)
  const units = Object.entries(hosts).flatMap(([host, state]) => (state.units ?? []).map((unit) => ({ host, ...unit })))
  const stuck = Object.keys(hosts).filter((host) => hosts[host]?.stuckRollback !== undefined)
  const otherHosts = new Set([...stuck, ...behind, ...missingGuests, ...[...units, ...disks].map(({ host }) => host)])
  const [number, noun] = drifted.length === 0 ? [otherHosts.size, 'host'] : [drifted.length, 'file']
  const count = `${pluralize(number, noun)} ${number === 1 ? 'differs' : 'differ'} from what was deployed`
  const checkedNote = Object.values(hosts).some(({ reachable }) => reachable)
    ? '❓ no drift found'
    : '❓ nothing was checked'
  const artifactHint =
    run === null ? 'in the artifact "drift"' : `in the artifact "drift" of the [workflow run](${run})`
  const rows = [
    ...stuck.map((host) => [
      truncatedMarkdownCodeSpan(host, 80),
      '–',
      `its rollback is stuck: ${truncatedMarkdownCodeSpan(hosts[host]?.stuckRollback ?? '', 300)}`,
    ]),
    ...behind.map((host) => [
      truncatedMarkdownCodeSpan(host, 80),
      '–',
      'missed the last deployment: run `quorate deploy --apply`',
    ]),
    ...drifted.map(({ host, path, kind }) => [
      truncatedMarkdownCodeSpan(host, 80),
      truncatedMarkdownCodeSpan(path, 300),
      driftKindLabels[kind],
    ]),
    ...settings.map(({ host, path, what }) => [host, path, what].map((text) => truncatedMarkdownCodeSpan(text, 300))),
    ...disks.map(({ host, path, what, next }) =>
      [host, path, `${what}; ${next}`].map((text) => truncatedMarkdownCodeSpan(text, 800)),
    ),
    ...missingGuests.map((name) => [
      truncatedMarkdownCodeSpan(name, 80),
      '–',
      'no longer exists: run `quorate restore`, or remove it from the lab',
    ]),
    ...units.map(({ host, unit, cause, kind }) => [
      truncatedMarkdownCodeSpan(host, 80),
      truncatedMarkdownCodeSpan(unit, 300),
      `would not start at boot, because ${truncatedMarkdownCodeSpan(cause, 300)} ${unitDriftLabels[kind]}`,
    ]),
    ...pausedPruning.map(({ host, job, storage }) => [
      truncatedMarkdownCodeSpan(host, 80),
      '–',
      `the backup job ${truncatedMarkdownCodeSpan(job, 80)} prunes nothing until a deployment has listed ${truncatedMarkdownCodeSpan(storage, 80)}`,
    ]),
    ...Object.keys(stoppedGuests).map((name) => [truncatedMarkdownCodeSpan(name, 80), '–', 'stopped, so not checked']),
    ...unreachable.map(([host, { why }]) => [
      truncatedMarkdownCodeSpan(host, 80),
      '–',
      `unknown: ${truncatedMarkdownCodeSpan(why ?? 'unreachable', 300)}`,
    ]),
  ]
  const blocks = [
    `### ${number === 0 ? (unreachable.length === 0 ? '✅ no drift' : checkedNote) : `⚠️ ${count}`}${unreachableNote}`,
    truncatedMarkdownTable(['host', 'file', 'drift'], rows, maxTableChars, 'line', artifactHint),
    drifted.length === 0 ? '' : nextSteps,
    settings.length === 0
      ? ''
      : '`quorate pull` adds the edits of guests, users, permissions, pools and storage to the lab.',
    run === null ? '' : `See the [workflow run](${run}) for the log.`,
  ]
  return `${blocks.filter((block) => block !== '').join('\n\n')}\n`
}

const nextSteps = `**What now?** A deployment does not overwrite manual edits. Run \`quorate deploy\` to see the edit, then add it to the lab or overwrite it
with \`--override HOST:PATH\`, or with the input \`override\` of the workflow "deploy". This issue closes automatically when a run finds no drift on any host.`

/**
 * Opens, updates or closes the issue, and returns a line that says which. An unreachable host does not open an issue,
 * but keeps an existing one open.
 */
export async function reportDriftInGitHubIssue(
  document: DriftJsonOutput,
  run: string | null,
  { github, repository, author }: GitHubReportTarget,
): Promise<string> {
  const { stoppedGuests = {} } = document
  const hosts = Object.entries(document.hosts).flatMap(([host, state]) =>
    Object.hasOwn(stoppedGuests, host) ? [] : [state],
  )
  const isDrifted =
    document.missingGuests !== undefined ||
    document.disks !== undefined ||
    hosts.some(({ stuckRollback }) => stuckRollback !== undefined) ||
    hosts.some(({ drift, units, behind }) => drift.length > 0 || units !== undefined || behind !== undefined)
  const before = await findOpenTrackingIssue(github, { repository, author, lab: document.lab, topic: 'drift' })
  const unchecked = hosts.filter(({ reachable }) => !reachable).length
  if (before === null && !isDrifted)
    return unchecked === 0
      ? 'no drift, and no open drift issue'
      : `${unchecked} of ${pluralize(hosts.length, 'host')} could not be checked, and there is no open drift issue`
  if (before !== null && !isDrifted && hosts.every(({ reachable }) => reachable)) {
    await closeIssue(
      github,
      repository,
      before,
      `All files on ${pluralize(hosts.length, 'host')} match what was deployed.\n`,
    )
    return `issue ${before.number} was closed`
  }
  const marker = buildHiddenCommentMarker(document.lab, before?.body ?? null, 'drift')
  const desired = {
    title: `Drift on the hosts of ${safeLabName(document)}`,
    body: `${marker}\n${driftSummaryMarkdown(document, run)}`,
  }
  const { action, number } = await createOrUpdateTrackingIssue(github, repository, before, desired)
  return `issue ${number} was ${action}`
}

function safeLabName({ lab }: DriftJsonOutput): string {
  return /^[a-z][a-z0-9-]{0,31}$/.test(lab) ? lab : 'the lab'
}
