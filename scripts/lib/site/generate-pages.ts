/** Generates all pages of the site from the lab and its rendering. Pure, so the same lab gives identical output. */
import type { Lab } from '../../../renderers/renderer.ts'
import type { RolloutPlan } from '../rollout/rollout.ts'
import { addressAllocationHtmlPage } from './addresses-page.ts'
import type { DocsSiteInputData } from './site-data.ts'
import { failureAnalysisHtmlPage } from './failures-page.ts'
import { labOverviewHtmlPage } from './front-page.ts'
import { hostDetailHtmlPages, hostListHtmlPage } from './host-pages.ts'
import { networkDetailHtmlPage, networkListHtmlPage } from './network-pages.ts'
import { wrapInDocsSiteLayout, type DocsSiteHtmlFile } from './page-layout.ts'
import { rehearsalReportHtmlPage } from './rehearsal-page.ts'
import { rolloutPlanHtmlPage } from './rollout-page.ts'
import { buildDocsSiteServiceOverviews } from './service-overview.ts'
import { docsSiteSearchPage } from './search-page.ts'
import { serviceDetailHtmlPage, serviceListHtmlPage } from './service-pages.ts'

export function generateDocsSitePages(data: DocsSiteInputData): readonly DocsSiteHtmlFile[] {
  const lab = sortHostsNaturally(data.lab)
  const site = { ...data, lab }
  const plan = site.plan === null || isEmpty(site.plan) ? null : site.plan
  const services = buildDocsSiteServiceOverviews(lab, site.rendering, site.renderers)
  const pages = [
    labOverviewHtmlPage(site),
    hostListHtmlPage(site),
    ...hostDetailHtmlPages(site),
    networkListHtmlPage(site),
    ...Object.values(lab.networks).map((network) => networkDetailHtmlPage(site, network)),
    serviceListHtmlPage(site, services),
    ...services.map((service) => serviceDetailHtmlPage(site, service)),
    addressAllocationHtmlPage(site),
    failureAnalysisHtmlPage(site),
    ...(plan === null ? [] : [rolloutPlanHtmlPage(lab, plan)]),
    ...(site.rehearsal === null ? [] : [rehearsalReportHtmlPage(lab, site.rehearsal)]),
    docsSiteSearchPage(site, services),
  ]
  const files = new Set(pages.map(({ file }) => file))
  return pages.map((page) => wrapInDocsSiteLayout(site, files, page))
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
