/** What the hosts said when they were asked. Only in a site that was made so; all else in it follows from the definition. */
import type { Host } from '../../../renderers/renderer.ts'
import type { HostState, LabState } from '../deployment/drift.ts'
import { driftKinds } from '../review/text/lab-state-text.ts'
import { link } from './links.ts'
import { html, type Markup, type Value } from './markup.ts'
import { facts, mono, stacked, table } from './table.ts'
import { plural } from '../plural.ts'

export interface Live {
  /** When they were asked: ISO 8601, UTC. */
  readonly at: string
  readonly state: LabState
}

/** For the front page: every host that was asked, those that want looking at first. */
export function hostsNow({ at, state }: Live): Markup {
  const rows = Object.entries(state.hosts)
    .toSorted(([, a], [, b]) => Number(isWell(a)) - Number(isWell(b)))
    .map(([name, host]): readonly Value[] => [
      link('host', name),
      answerOf(host),
      commitOf(host),
      driftOf(host),
      stacked(othersOf(host)),
    ])
  return html`<h2 id="now">Hosts now</h2>
    <p>State at ${moment(at)}.</p>
    ${table({ label: 'Hosts now', kind: 'sortable' }, ['Host', 'Answers', 'Commit', 'Drift', 'Also'], rows)}`
}

/** The same in a few words, linked to the table. */
export function summaryNow({ state }: Live): Markup {
  const hosts = Object.values(state.hosts)
  const count = (is: (host: HostState) => boolean) => hosts.filter(is).length
  const silent = count(({ reachable }) => !reachable)
  const faults = [
    [silent, `${plural(silent, 'host')} ${silent === 1 ? 'does' : 'do'} not answer`],
    [count(({ drift }) => drift.length > 0), 'drift on'],
    [count(({ pending }) => pending.length > 0), 'a deployment is not finished on'],
    [count(({ reachable, deployedAt }) => reachable && deployedAt === null), 'nothing was deployed yet to'],
  ] as const
  const said = faults.flatMap(([number, text], index) =>
    number === 0 ? [] : [index === 0 ? text : `${text} ${number}`],
  )
  if (said.length === 0) return html`<a class="good" href="#now">${plural(hosts.length, 'host')} as deployed</a>`
  return html`<a class="bad" href="#now">${said.join(', ')}</a>`
}

/** For a host's page. */
export function hostNow({ at, state }: Live, { name }: Host): Markup {
  const host = Object.hasOwn(state.hosts, name) ? state.hosts[name] : undefined
  if (host === undefined) {
    return html`<h2>Now</h2>
      <p>Not asked at ${moment(at)}: quorate writes no files to this host.</p>`
  }
  const files = host.drift.map(({ path, kind }) => html`${mono(path)} ${driftKinds[kind]}`)
  const others = othersOf(host)
  return html`<h2>Now</h2>
    <p>State at ${moment(at)}.</p>
    ${facts([
      ['Answers', answerOf(host)],
      ['Commit', host.reachable ? commitOf(host) : null],
      ['Deployed', host.deployedAt === null ? null : moment(host.deployedAt)],
      ['Drift', host.reachable ? (files.length === 0 ? driftOf(host) : stacked(files)) : null],
      ['Also', others.length === 0 ? null : stacked(others)],
    ])}`
}

function isWell({ reachable, drift, pending }: HostState): boolean {
  return reachable && drift.length === 0 && pending.length === 0
}

function answerOf({ reachable, why }: HostState): Markup {
  if (reachable) return html`<span class="good">yes</span>`
  return html`<span class="bad">no</span> <span class="quiet">${why}</span>`
}

function commitOf({ reachable, commit, deployedAt }: HostState): Value {
  if (!reachable) return html`<span class="quiet">not known</span>`
  if (commit !== null) return mono(commit.slice(0, 7))
  return deployedAt === null ? 'nothing was deployed yet' : 'none: the host has files that are in no commit'
}

function driftOf({ reachable, drift }: HostState): Markup {
  if (!reachable) return html`<span class="quiet">not known</span>`
  if (drift.length === 0) return html`<span class="good">none</span>`
  return html`<span class="bad">${plural(drift.length, 'file')}</span>`
}

/** What a deployment left to do, who deploys, and whether HA would reset the node. */
function othersOf({ pending, lease, ha }: HostState): readonly Value[] {
  return [
    ...pending.map((text) => html`<span class="doubtful">${text}</span>`),
    ...(lease === null ? [] : [`${lease.owner} deploys`]),
    ...(ha !== null && ['armed', 'disarming', 'disarmed'].includes(ha) ? [`HA ${ha}`] : []),
  ]
}

/** "2026-12-18 21:15 UTC"; what is no time is shown as it is. */
function moment(at: string): string {
  const time = new Date(at)
  return Number.isNaN(time.getTime()) ? at : `${time.toISOString().slice(0, 16).replace('T', ' ')} UTC`
}
