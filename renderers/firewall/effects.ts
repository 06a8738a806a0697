/** Describes a change that opens every published port, which no flow shows. */
import { defineEffect, serviceDefinition, type Lab, type LabEffect } from '../renderer.ts'
import type { FirewallService } from './schema.ts'
import { firewallHostsAndOwnFlows } from './settings.ts'

const opened = defineEffect('port-opened', 'unprotected', 'Opens the published ports of', 'host')

export function describeOpenedPublishedPorts(before: Lab, after: Lab): readonly LabEffect[] {
  const areOpen = (lab: Lab) => serviceDefinition<FirewallService>(lab, 'firewall')?.docker === false
  if (areOpen(before) || !areOpen(after)) return []

  const [old = [], next = []] = [before, after].map((lab) => firewallHostsAndOwnFlows(lab)?.hosts)
  return next
    .filter((host) => old.includes(host))
    .map((host) => opened(host, `Every port that Docker or k3s publishes on ${host} is open to everyone.`))
}
