/** The front page: what the lab is, whether it is as it has to be, and its machines. */
import { nodesIn } from '../../../renderers/renderer.ts'
import { listed } from '../definition/resolve/draft.ts'
import { mustsText, type RequirementReport } from '../review/text/requirements-text.ts'
import { groupsOf } from '../rollout/groups.ts'
import type { Documentation } from './documentation.ts'
import { hostsNow, summaryNow } from './live.ts'
import { html, type Markup, type Value } from './markup.ts'
import type { PageContent } from './page.ts'
import { physicalDiagram, type Votes } from './physical-diagram.ts'
import { table } from './table.ts'
import { plural } from '../plural.ts'

export function frontPage(all: Documentation): PageContent {
  const { lab, title, requirements, problems, live } = all
  const content = html`<h1>${title ?? `The lab ${lab.name}`}</h1>
    <p class="lead">${sizeOf(all)}</p>
    <dl class="state">
      ${state(all).map(
        ([name, value]) =>
          html`<div>
            <dt>${name}</dt>
            <dd>${value}</dd>
          </div>`,
      )}
    </dl>
    <h2>Machines</h2>
    ${physicalDiagram(lab, votesIn(all))} ${live === null ? null : hostsNow(live)}
    ${
      requirements.length === 0
        ? null
        : html`<h2 id="requirements">Requirements</h2>
            ${table({ label: 'Requirements' }, ['Requirement', 'Priority', 'State', 'Found'], requirements.map(requirementRow))}`
    }
    ${
      problems.length === 0
        ? null
        : html`<h2 id="warnings">Warnings</h2>
            ${table(
              { label: 'Warnings' },
              ['Warning', 'What to do', 'Where'],
              problems.map(({ file, line, message, help }) => [message, help, html`<code>${file}:${line}</code>`]),
            )}`
    }`
  return { file: 'index.html', title: 'Overview', content }
}

function sizeOf({ lab }: Documentation): string {
  const nodes = nodesIn(lab).length
  const guests = Object.keys(lab.hosts).length - nodes
  const counts = [
    [nodes, 'node'],
    [guests, 'guest'],
    [Object.keys(lab.networks).length, 'network'],
    [Object.keys(lab.services).length, 'service'],
  ] as const
  return listed(counts.flatMap(([count, noun]) => (count === 0 ? [] : [plural(count, noun)])))
}

function state({ requirements, failures, problems, live }: Documentation): readonly (readonly [string, Value])[] {
  const single = failures.filter(({ kind }) => kind !== 'two-nodes')
  const alone = single.filter(({ outcome }) => outcome === 'outage').length
  const later = single.some(({ outcome }) => outcome === 'pause') ? ', some of it after minutes' : ''
  const musts = requirements.filter(({ priority }) => priority === 'must')
  const mustsHold = musts.every(({ kept }) => kept)
  return [
    ...(live === null ? [] : [['Hosts now', summaryNow(live)] as const]),
    musts.length === 0
      ? ['Requirements', 'none']
      : ['Requirements', marked(mustsHold, 'requirements', mustsText(requirements))],
    [
      'When one thing fails',
      alone === 0
        ? html`<a class="good" href="failures.html">everything goes on${later}</a>`
        : html`<a class="bad" href="failures.html">${outageWords(single, alone)}</a>`,
    ],
    [
      'Checks',
      problems.length === 0
        ? html`<span class="good">no warnings</span>`
        : html`<a class="doubtful" href="#warnings">${plural(problems.length, 'warning')}</a>`,
    ],
  ]
}

/** That nodes may fail is no contradiction: then it is something else that may not. */
function outageWords(single: Documentation['failures'], alone: number): string {
  const holds = single.every(({ kind, outcome }) => kind !== 'node' || outcome !== 'outage')
  const other = holds ? 'other ' : ''
  const words = `${plural(alone, `${other}failure`)} ${alone === 1 ? 'causes' : 'cause'} an outage`
  return holds ? `any one node may fail; ${words}` : words
}

/** The first network between the nodes that a quorum of theirs needs; null where there is none. */
function votesIn({ lab, rendering }: Documentation): Votes | null {
  for (const { id, kind, members } of groupsOf(rendering).values()) {
    const ways =
      kind === 'quorum'
        ? members.flatMap(({ host, needs }) => (lab.hosts[host]?.kind === 'node' ? needs.flat() : []))
        : []
    const names = ways.flatMap((way) => /^net:([^@]+)@/.exec(way)?.[1] ?? [])
    const network = names.find((name) => name !== lab.management.network && Object.hasOwn(lab.networks, name))
    if (network !== undefined) return { network, quorum: id }
  }
  return null
}

function marked(isWell: boolean, anchor: string, text: string): Markup {
  return html`<a class="${isWell ? 'good' : 'bad'}" href="#${anchor}">${text}</a>`
}

const priorities = { must: 'must', should: 'should', could: 'could', wont: "won't" } as const

/** What could be and is not is no fault. */
function requirementRow({ priority, text, kept, found }: RequirementReport): readonly Value[] {
  const tone = kept ? 'good' : { must: 'bad', should: 'doubtful', could: 'quiet', wont: 'doubtful' }[priority]
  const said = priority === 'wont' ? (kept ? 'not so' : 'is so') : kept ? 'met' : 'not met'
  return [
    text,
    priorities[priority],
    html`<span class="${tone}">${said}</span>`,
    html`<span class="quiet">${found}</span>`,
  ]
}
