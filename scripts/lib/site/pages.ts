/** Lab and rendering → all pages of the site. Pure: the same lab gives the same bytes. */
import type { Lab } from '../../../renderers/renderer.ts'
import type { Plan } from '../rollout/rollout.ts'
import { addressesPage } from './addresses-page.ts'
import type { Documentation } from './documentation.ts'
import { failuresPage } from './failures-page.ts'
import { frontPage } from './front-page.ts'
import { hostPages, hostsPage } from './host-pages.ts'
import { networkPage, networksPage } from './network-pages.ts'
import { framed, type Page } from './page.ts'
import { rehearsalPage } from './rehearsal-page.ts'
import { rolloutPage } from './rollout-page.ts'
import { runningServices } from './running-service.ts'
import { searchPage } from './search-page.ts'
import { servicePage, servicesPage } from './service-pages.ts'

export function sitePages(documentation: Documentation): readonly Page[] {
  const lab = inOrder(documentation.lab)
  const all = { ...documentation, lab }
  const plan = all.plan === null || isEmpty(all.plan) ? null : all.plan
  const services = runningServices(lab, all.rendering, all.renderers)
  const pages = [
    frontPage(all),
    hostsPage(all),
    ...hostPages(all),
    networksPage(all),
    ...Object.values(lab.networks).map((network) => networkPage(all, network)),
    servicesPage(all, services),
    ...services.map((service) => servicePage(all, service)),
    addressesPage(all),
    failuresPage(all),
    ...(plan === null ? [] : [rolloutPage(lab, plan)]),
    ...(all.rehearsal === null ? [] : [rehearsalPage(lab, all.rehearsal)]),
    searchPage(all, services),
  ]
  const files = new Set(pages.map(({ file }) => file))
  return pages.map((page) => framed(all, files, page))
}

/** Its hosts as a person counts them: pve2 before pve10. */
function inOrder(lab: Lab): Lab {
  const { compare } = new Intl.Collator('en', { numeric: true })
  return { ...lab, hosts: Object.fromEntries(Object.entries(lab.hosts).toSorted(([a], [b]) => compare(a, b))) }
}

function isEmpty(plan: Plan): boolean {
  if (plan.kind === 'refused') return false
  return plan.rollout.waves.length + (plan.effects?.length ?? 0) === 0 && plan.rollout.byHand === undefined
}
