/** Compares the version of Proxmox VE with the Debian release that the lab states for each node. */
import { errorFinding, serviceLabPath, warningFinding, type Finding, type Lab } from '../renderer.ts'
import { formatGuestReplicationJobs, listHaGuests } from './ha/replication-jobs-and-ha-guests.ts'
import { proxmoxNodes } from './nodes.ts'
import type { ProxmoxService } from './schema.ts'

/**
 * A warning, because such a lab may deploy and work. The exception is a replicated HA guest with `version: 9`: nodes on
 * 8 do not read the rule that keeps it on the nodes with a replica.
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
  const isUnsafe = version === 9 && listHaGuests(lab).some((guest) => formatGuestReplicationJobs(guest) !== null)
  return [(isUnsafe ? errorFinding : warningFinding)('proxmox-version-mismatch', at, message, help)]
}
