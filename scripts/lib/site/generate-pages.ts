/** Generates all pages of the site from the lab and its rendering. Pure, so the same lab gives identical output. */
import { createHash } from 'node:crypto'
import type { Lab } from '../../../renderers/renderer.ts'
import type { RolloutPlan } from '../rollout/rollout.ts'
import { addressAllocationHtmlPage, networkDetailHtmlPage, networkListHtmlPage } from './network-pages.ts'
import { applicationListHtmlPages } from './application-pages.ts'
import type { SiteData, SitePage } from './site-data.ts'
import { failureAnalysisHtmlPage } from './failures-page.ts'
import { labOverviewHtmlPage } from './front-page.ts'
import { hostDetailHtmlPages, hostListHtmlPage } from './host-pages.ts'
import { rehearsalReportHtmlPage, rolloutPlanHtmlPage } from './rollout-pages.ts'
import { listServiceOverviews, serviceDetailHtmlPage, serviceListHtmlPage } from './service-pages.ts'
import { docsSiteSearchPage } from './search-page.ts'
import frame from './frame.html'
import { fillHtmlTemplate, html } from './markup.ts'

export function generateDocsSitePages(data: SiteData): readonly DocsSiteHtmlFile[] {
  const lab = sortHostsNaturally(data.lab)
  const site = { ...data, lab }
  const plan = site.plan === null || isEmpty(site.plan) ? null : site.plan
  const services = listServiceOverviews(site)
  const pages = [
    labOverviewHtmlPage(site),
    hostListHtmlPage(site),
    ...hostDetailHtmlPages(site),
    networkListHtmlPage(site),
    ...Object.values(lab.networks).map((network) => networkDetailHtmlPage(site, network)),
    serviceListHtmlPage(site, services),
    ...services.map((service) => serviceDetailHtmlPage(site, service)),
    ...applicationListHtmlPages(site),
    addressAllocationHtmlPage(site),
    failureAnalysisHtmlPage(site),
    ...(plan === null ? [] : [rolloutPlanHtmlPage(lab, plan)]),
    ...(site.rehearsal === null ? [] : [rehearsalReportHtmlPage(lab, site.rehearsal)]),
    docsSiteSearchPage(site, services),
  ]
  const files = new Set(pages.map(({ file }) => file))
  return pages.map((page) => addLayout(site, files, page))
}

/** Sorts pve2 before pve10. */
function sortHostsNaturally(lab: Lab): Lab {
  const { compare } = new Intl.Collator('en', { numeric: true })
  return { ...lab, hosts: Object.fromEntries(Object.entries(lab.hosts).toSorted(([a], [b]) => compare(a, b))) }
}

function isEmpty(plan: RolloutPlan): boolean {
  if (plan.kind === 'refused') return false
  return plan.rollout.waves.length + (plan.effects?.length ?? 0) === 0 && plan.rollout.byHand === undefined
}

export interface DocsSiteHtmlFile {
  /** The file name. All pages are in one folder. */
  readonly file: string
  readonly text: string
}

/** The pages in the navigation bar, in order. */
const docsSiteNavigationPages: Readonly<Record<string, string>> = {
  'index.html': 'Overview',
  'hosts.html': 'Hosts',
  'networks.html': 'Networks',
  'services.html': 'Services',
  'applications.html': 'Applications',
  'addresses.html': 'Addresses',
  'failures.html': 'Failures',
  'rollout.html': 'Rollout',
  'rehearsal.html': 'Rehearsal',
}

/**
 * Each page is one file with inline style and script, so that it can be opened from disk, mailed and printed. `files`
 * has the file names of all pages of the site.
 */
function addLayout({ lab, revision }: SiteData, files: ReadonlySet<string>, page: SitePage): DocsSiteHtmlFile {
  const { file, title, navSection, content } = page
  const links = Object.entries(docsSiteNavigationPages)
    .filter(([target]) => files.has(target))
    .map(([target, name]) =>
      target === (navSection ?? file)
        ? html`<a href="${target}" aria-current="${target === file ? 'page' : 'true'}">${name}</a>`
        : html`<a href="${target}">${name}</a>`,
    )
  const from = revision === null ? null : `, revision ${revision}`
  const values = { policy, title: `${title} · ${lab.name}`, lab: lab.name, nav: links, content, from }
  return { file, text: fillHtmlTemplate(unindentedLayout, values).toString() }
}

const unindentedLayout = { text: frame.text.replaceAll(/^ +/gm, '') }

/** Blocks all external resources, and all scripts except the layout's own. */
const policy = html`<meta
  http-equiv="Content-Security-Policy"
  content="default-src 'none'; img-src data:; style-src '${cspHash('style')}'; script-src '${cspHash('script')}'; base-uri 'none'"
/>`

/** Hashes the element's text in the form that Content Security Policy expects. */
function cspHash(element: 'style' | 'script'): string {
  const text = unindentedLayout.text.split(`<${element}>`)[1]?.split(`</${element}>`)[0] ?? ''
  return `sha256-${createHash('sha256').update(text).digest('base64')}`
}
