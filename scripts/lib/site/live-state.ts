/**
 * Shows the state that the hosts reported, for a site built with --live. All other content of the site comes from the
 * lab definition.
 */
import type { Host } from '../../../renderers/renderer.ts'
import type { HostDriftStatus } from '../procedures/status/host-drift.ts'
import type { LabDriftStatus } from '../procedures/status/drift.ts'
import { describeUnitDrift } from '../hosts/state/boot-units.ts'
import { driftKindLabels, formatOtherGuestStatus, formatTroubles } from '../review/text/lab-state-text.ts'
import { pluralize } from '../../../renderers/shared/words.ts'
import { filterValues } from '../../../renderers/shared/collections.ts'
import { formatUtcMinute } from '../review/text/maintenance-text.ts'
import { pageLink } from './links.ts'
import { html, type Markup, type HtmlValue } from './markup.ts'
import { htmlDefinitionList, monospaceSpan, htmlPlainList, htmlTable } from './table.ts'

export interface LiveLabState {
  /** Time of the query, in ISO 8601 and UTC. */
  readonly at: string
  readonly state: LabDriftStatus
}

/** For the front page. Lists every queried host, starting with those that need attention. */
export function liveHostStatusHtmlTable({ at, state }: LiveLabState): Markup {
  const rows = Object.entries(state.hosts)
    .toSorted(([a], [b]) => Number(isHealthy(state, a)) - Number(isHealthy(state, b)))
    .map(([name, host]) => [
      pageLink('host', name),
      reachableCell(host),
      commitCell(host),
      driftCell(host),
      htmlPlainList(extraStatus(state, name)),
    ])
  return html`<h2 id="now">Host status</h2>
    <p>As of ${formatTimestamp(at)}.</p>
    ${htmlTable({ label: 'Host status', kind: 'sortable' }, ['Host', 'Reachable', 'Commit', 'Drift', 'Notes'], rows)}`
}

/** Summarizes the hosts' state in a few words, linked to the table. */
export function liveHostStatusHtmlSummary({ state }: LiveLabState): Markup {
  const hosts = Object.values(filterValues(state.hosts, (_, name) => !Object.hasOwn(state.stoppedGuests ?? {}, name)))
  const unreachable = hosts.filter(({ reachable }) => !reachable).length
  const messages = unreachable === 0 ? [] : [`${pluralize(unreachable, 'host')} unreachable`]
  const count = (text: string, isAffected: (host: HostDriftStatus) => boolean) => {
    if (hosts.some(isAffected)) messages.push(`${text} ${hosts.filter(isAffected).length}`)
  }
  count('drift on', ({ drift, units }) => drift.length > 0 || units !== undefined)
  if (state.faults !== undefined) messages.push(pluralize(state.faults.length, 'fault'))
  count('problems on', ({ troubles }) => troubles !== undefined)
  count('unfinished deployment on', ({ pending }) => pending.length > 0)
  count('nothing deployed yet on', ({ reachable, deployedAt }) => reachable && deployedAt === null)
  if (messages.length === 0) return html`<a class="good" href="#now">${pluralize(hosts.length, 'host')} as deployed</a>`
  return html`<a class="bad" href="#now">${messages.join(', ')}</a>`
}

/** For a host's page. */
export function liveHostStatusHtmlSection({ at, state }: LiveLabState, { name }: Host): Markup {
  const host = Object.hasOwn(state.hosts, name) ? state.hosts[name] : undefined
  const other = Object.entries(state.otherGuests ?? {}).find(([guest]) => guest === name)?.[1]
  if (other !== undefined) {
    return html`<h2>Status</h2>
      <p>As of ${formatTimestamp(at)}: ${formatOtherGuestStatus(other)}.</p>`
  }
  if (host === undefined) {
    return html`<h2>Status</h2>
      <p>Not checked at ${formatTimestamp(at)}, because quorate writes no files to this host.</p>`
  }
  const files = [
    ...host.drift.map(({ path, kind }) => html`${monospaceSpan(path)} ${driftKindLabels[kind]}`),
    ...(host.units ?? []).map((each) => html`${monospaceSpan(each.unit)} ${describeUnitDrift(each)}`),
  ]
  const others = extraStatus(state, name)
  return html`<h2>Status</h2>
    <p>As of ${formatTimestamp(at)}.</p>
    ${htmlDefinitionList([
      ['Reachable', reachableCell(host)],
      ['Commit', host.reachable ? commitCell(host) : null],
      ['Deployed', host.deployedAt === null ? null : formatTimestamp(host.deployedAt)],
      ['Drift', host.reachable ? (files.length === 0 ? driftCell(host) : htmlPlainList(files)) : null],
      ['Notes', others.length === 0 ? null : htmlPlainList(others)],
    ])}`
}

function listFaults({ faults = [] }: LabDriftStatus, name: string): readonly string[] {
  return faults.filter(({ hosts }) => hosts.includes(name)).map(({ what }) => what)
}

function isHealthy(state: LabDriftStatus, name: string): boolean {
  const { reachable, drift, units, pending, troubles } = state.hosts[name]!
  if (listFaults(state, name).length > 0) return false
  return reachable && drift.length === 0 && units === undefined && pending.length === 0 && troubles === undefined
}

function reachableCell({ reachable, why }: HostDriftStatus): Markup {
  if (reachable) return html`<span class="good">yes</span>`
  return html`<span class="bad">no</span> <span class="quiet">${why}</span>`
}

function commitCell({ reachable, commit, deployedAt }: HostDriftStatus): HtmlValue {
  if (!reachable) return html`<span class="quiet">unknown</span>`
  if (commit !== null) return monospaceSpan(commit.slice(0, 7))
  return deployedAt === null ? 'nothing deployed yet' : 'none (deployed from uncommitted files)'
}

function driftCell({ reachable, drift, units }: HostDriftStatus): Markup {
  if (!reachable) return html`<span class="quiet">unknown</span>`
  if (drift.length > 0) return html`<span class="bad">${pluralize(drift.length, 'file')}</span>`
  if (units !== undefined) return html`<span class="bad">${pluralize(units.length, 'unit')}</span>`
  return html`<span class="good">none</span>`
}

/** Lists problems, unfinished deployment work, the lease holder, and whether HA would reset the node. */
function extraStatus(state: LabDriftStatus, name: string): readonly HtmlValue[] {
  const host = state.hosts[name]!
  const { pending, lease, ha } = host
  return [
    ...[...listFaults(state, name), ...formatTroubles(host)].map((text) => html`<span class="bad">${text}</span>`),
    ...pending.map((text) => html`<span class="doubtful">${text}</span>`),
    ...(lease === null ? [] : [`${lease.owner} is deploying`]),
    ...(ha !== null && ['armed', 'disarming', 'disarmed'].includes(ha) ? [`HA ${ha}`] : []),
  ]
}

/** For example "2026-12-18 21:15 UTC". An invalid time is returned unchanged. */
function formatTimestamp(at: string): string {
  const time = new Date(at)
  return Number.isNaN(time.getTime()) ? at : formatUtcMinute(time.toISOString())
}
