/** The front page: an overview of the lab, whether it meets its requirements, and its machines. */
import { joinWithAnd, pluralize } from '../../../renderers/shared/words.ts'
import { listNodes } from '../../../renderers/renderer.ts'
import { formatMandatoryRequirementsMet, type RequirementReport } from '../review/text/requirements-text.ts'
import { collectAvailabilityGroups } from '../rollout/groups.ts'
import { listNeededNetworks } from '../analysis/failure-scenario.ts'
import type { SiteData, SitePage } from './site-data.ts'
import { liveHostStatusHtmlTable, liveHostStatusHtmlSummary } from './live-state.ts'
import { html, type Markup, type HtmlValue } from './markup.ts'
import { physicalTopologyDiagram, type QuorumVotingNetwork } from './physical-diagram.ts'
import { htmlTable } from './table.ts'
import { fixTable } from './failures-page.ts'

export function labOverviewHtmlPage(site: SiteData): SitePage {
  const { lab, title, requirements, problems, live } = site
  const content = html`<h1>${title ?? `The lab ${lab.name}`}</h1>
    <p class="lead">${labSizeSummary(site)}</p>
    <dl class="state">
      ${statusItems(site).map(
        ([name, value]) =>
          html`<div>
            <dt>${name}</dt>
            <dd>${value}</dd>
          </div>`,
      )}
    </dl>
    <h2>Machines</h2>
    ${physicalTopologyDiagram(lab, findQuorumNetwork(site))} ${live === null ? null : liveHostStatusHtmlTable(live)}
    ${
      requirements.length === 0
        ? null
        : html`<h2 id="requirements">Requirements</h2>
            ${htmlTable({ label: 'Requirements' }, ['Requirement', 'Priority', 'State', 'Found'], requirements.map(requirementRow))}`
    }
    ${
      problems.length === 0
        ? null
        : html`<h2 id="warnings">Warnings</h2>
            ${fixTable('Warnings', 'Warning', problems)}`
    }${acceptedWarningsSection(site)}`
  return { file: 'index.html', title: 'Overview', content }
}

function acceptedWarningsSection({ acceptances = [] }: SiteData): Markup | null {
  if (acceptances.length === 0) return null
  const rows = acceptances.map(({ rule, subject, reason }) => [html`<code>${rule}</code>`, subject, reason])
  return html`<h2 id="accepted-warnings">Accepted warnings</h2>
    ${htmlTable({ label: 'Accepted warnings' }, ['Warning', 'Subject', 'Reason'], rows)}`
}

function labSizeSummary({ lab }: SiteData): string {
  const nodes = listNodes(lab).length
  const guests = Object.keys(lab.hosts).length - nodes
  const networks = Object.keys(lab.networks).length
  const counts = { node: nodes, guest: guests, network: networks, service: Object.keys(lab.services).length }
  const present = Object.entries(counts).filter(([, count]) => count > 0)
  return joinWithAnd(present.map(([noun, count]) => pluralize(count, noun)))
}

function statusItems({ requirements, failures, problems, live }: SiteData): [string, HtmlValue][] {
  const single = failures.filter(({ kind }) => kind !== 'two-nodes')
  const outageCount = single.filter(({ outcome }) => outcome === 'outage').length
  const failoverNote = single.some(({ outcome }) => outcome === 'pause') ? ', but failover can take minutes' : ''
  const mandatory = requirements.filter(({ priority }) => priority === 'must')
  const areMandatoryMet = mandatory.every(({ kept }) => kept)
  return Object.entries({
    ...(live !== null && { 'Host status': liveHostStatusHtmlSummary(live) }),
    Requirements:
      mandatory.length === 0
        ? 'none'
        : statusLink(areMandatoryMet ? 'good' : 'bad', '#requirements', formatMandatoryRequirementsMet(requirements)),
    'After a single failure':
      outageCount === 0
        ? statusLink('good', 'failures.html', `everything keeps running${failoverNote}`)
        : statusLink('bad', 'failures.html', describeOutages(single, outageCount)),
    Checks:
      problems.length === 0
        ? html`<span class="good">no warnings</span>`
        : statusLink('doubtful', '#warnings', pluralize(problems.length, 'warning')),
  })
}

/**
 * If the page says that any one node may fail, this text speaks of "other failures", so that the two statements do not
 * seem to contradict each other.
 */
function describeOutages(single: SiteData['failures'], outageCount: number): string {
  const nodesMayFail = single.every(({ kind, outcome }) => kind !== 'node' || outcome !== 'outage')
  const other = nodesMayFail ? 'other ' : ''
  const verb = single.some(({ isUncertain }) => isUncertain) ? 'may cause' : outageCount === 1 ? 'causes' : 'cause'
  const words = `${pluralize(outageCount, `${other}failure`)} ${verb} an outage`
  return nodesMayFail ? `any one node may fail; ${words}` : words
}

/** Returns the first network other than the management network that a quorum of nodes depends on, or null. */
function findQuorumNetwork({ lab, rendering }: SiteData): QuorumVotingNetwork | null {
  for (const { id, kind, members, external } of collectAvailabilityGroups(rendering).values()) {
    if (kind !== 'quorum' || external !== undefined) continue
    const names = members.filter(({ host }) => lab.hosts[host]?.kind === 'node').flatMap(listNeededNetworks)
    const network = names.find((name) => name !== lab.management.network && Object.hasOwn(lab.networks, name))
    if (network !== undefined) return { network, quorum: id }
  }
  return null
}

function statusLink(tone: string, target: string, text: string): Markup {
  return html`<a class="${tone}" href="${target}">${text}</a>`
}

const priorities = { must: 'must', should: 'should', could: 'could', wont: "won't" } as const

/** An unmet "could" requirement is not shown as an error. */
function requirementRow({ priority, text, kept, found }: RequirementReport): readonly HtmlValue[] {
  const tone = kept ? 'good' : { must: 'bad', should: 'doubtful', could: 'quiet', wont: 'doubtful' }[priority]
  const status = priority === 'wont' ? (kept ? 'absent' : 'present') : kept ? 'met' : 'not met'
  const state = html`<span class="${tone}">${status}</span>`
  return [text, priorities[priority], state, html`<span class="quiet">${found}</span>`]
}
