/** Compares the version of Proxmox VE with the Debian release that the lab states for each node. */
import { errorFinding, serviceLabPath, warningFinding, type Finding, type Lab } from '../renderer.ts'
import { listHaAntiAffinityRules } from './ha/anti-affinity.ts'
import { addHaGuestsToPveDefinition } from './ha/replication-jobs-and-ha-guests.ts'
import { proxmoxNodes } from './nodes.ts'
import type { ProxmoxService } from './schema.ts'

/**
 * The version decides only how HA guests are placed, so a lab that places none works with either. Nodes differ during
 * an upgrade, and `deploy` then leaves the HA files alone. Both cases are warnings.
 */
export function validatePveVersion(lab: Lab, service: ProxmoxService): readonly Finding[] {
  const { version } = service
  const [debian, otherDebian, otherVersion] = version === 8 ? [12, 13, 9] : [13, 12, 8]
  const nodes = proxmoxNodes(lab)
  const others = nodes.filter((node) => node.debian === otherDebian).map(({ name }) => name)
  if (others.length === 0) return []
  const at = serviceLabPath('proxmox', 'version')
  const message = `Proxmox VE ${version} needs Debian ${debian}, but the lab says "debian: ${otherDebian}" for ${others.join(', ')}`
  if (others.length < nodes.length) {
    const help =
      "upgrade the remaining nodes (see quorate's docs/major-upgrade.md), then set  debian: 13  for all nodes and  version: 9"
    return [warningFinding('proxmox-versions-mixed', at, message, help)]
  }
  const help = `set  version: ${otherVersion}  or, if the nodes run Proxmox VE ${version},  debian: ${debian}`
  return [(hasPlacement(lab, service) ? errorFinding : warningFinding)('proxmox-version-mismatch', at, message, help)]
}

function hasPlacement(lab: Lab, service: ProxmoxService): boolean {
  const { resources = {}, placement = {} } = addHaGuestsToPveDefinition(lab, service).ha ?? {}
  return Object.keys(placement).length + listHaAntiAffinityRules(lab, resources).length > 0
}
