/** Generates all pages of the site from the lab and its rendering. Pure, so the same lab gives identical output. */
import type { Lab } from '../../../renderers/renderer.ts'
import type { RolloutPlan } from '../rollout/rollout.ts'
import { addressesPage } from './addresses-page.ts'
import type { SiteData } from './site-data.ts'
import { failuresPage } from './failures-page.ts'
import { frontPage } from './front-page.ts'
import { hostDetailPages, hostListPage } from './host-pages.ts'
import { networkDetailPage, networkListPage } from './network-pages.ts'
import { applyPageLayout, type SitePage } from './page-layout.ts'
import { rehearsalPage } from './rehearsal-page.ts'
import { rolloutPage } from './rollout-page.ts'
import { buildServiceOverviews } from './service-overview.ts'
import { searchPage } from './search-page.ts'
import { serviceDetailPage, serviceListPage } from './service-pages.ts'

export function generateSitePages(data: SiteData): readonly SitePage[] {
  const lab = sortHostsNaturally(data.lab)
  const site = { ...data, lab }
  const plan = site.plan === null || isEmpty(site.plan) ? null : site.plan
  const services = buildServiceOverviews(lab, site.rendering, site.renderers)
  const pages = [
    frontPage(site),
    hostListPage(site),
    ...hostDetailPages(site),
    networkListPage(site),
    ...Object.values(lab.networks).map((network) => networkDetailPage(site, network)),
    serviceListPage(site, services),
    ...services.map((service) => serviceDetailPage(site, service)),
    addressesPage(site),
    failuresPage(site),
    ...(plan === null ? [] : [rolloutPage(lab, plan)]),
    ...(site.rehearsal === null ? [] : [rehearsalPage(lab, site.rehearsal)]),
    searchPage(site, services),
  ]
  const files = new Set(pages.map(({ file }) => file))
  return pages.map((page) => applyPageLayout(site, files, page))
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
