/** Tells reviewers which certificates a change orders, and which are no longer renewed. */
import { defineEffect, serviceDefinition, setDifference, type Lab, type LabEffect } from '../renderer.ts'
import { acmeCertificateUses } from '../shared/certificates.ts'
import { directoryUrl, formatNameSet } from './authority.ts'
import type { AcmeService } from './schema.ts'
import { orderingHosts } from './settings.ts'

const ordered = defineEffect('certificate-ordered', 'notice', 'Orders the certificate', 'certificate')
const abandoned = defineEffect('certificate-not-renewed', 'notice', 'Stops renewing the certificate', 'certificate')

interface CertificateOrder {
  readonly names: string
  readonly authority: string
  readonly hosts: readonly string[]
}

export function describeCertificateChanges(before: Lab, after: Lab): readonly LabEffect[] {
  const old = listOrders(before)
  const next = listOrders(after)
  const effects: LabEffect[] = []
  for (const [name, { names, authority, hosts }] of next) {
    const equal = [...old.values()].filter((order) => order.names === names && order.authority === authority)
    const newHosts = hosts.filter((host) => !equal.some((order) => order.hosts.includes(host)))
    if (newHosts.length === 0) continue
    const selfSignedNote = old.has(name) ? '' : ' Until it is issued, clients get a self-signed certificate.'
    const detail = `After the last step, a certificate for ${names} is ordered from ${authority} on ${newHosts.join(', ')}.`
    effects.push(ordered(name, `${detail}${selfSignedNote}`))
  }
  for (const name of setDifference(old.keys(), next.keys())) {
    const isKept = old.get(name)!.hosts.some((host) => Object.hasOwn(after.hosts, host))
    const keptNote = `The certificate ${name} is no longer renewed. The hosts keep it in /var/lib/quorate/acme, and use it again if it returns to the lab.`
    effects.push(abandoned(name, isKept ? keptNote : `The certificate ${name} leaves the lab together with its hosts.`))
  }
  return effects
}

function listOrders(lab: Lab): ReadonlyMap<string, CertificateOrder> {
  const orders = new Map<string, CertificateOrder>()
  const service = serviceDefinition<AcmeService>(lab, 'acme')
  if (service === null) return orders
  const uses = acmeCertificateUses(lab)
  for (const [name, { names }] of Object.entries(service.certificates)) {
    const hosts = orderingHosts(uses, [name])
    if (hosts.length > 0) orders.set(name, { names: formatNameSet(names), authority: directoryUrl(service), hosts })
  }
  return orders
}
