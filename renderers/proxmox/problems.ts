import { errorFinding, serviceDefinition, serviceLabPath, type Finding, type Lab } from '../renderer.ts'
import { validatePveDatacenterOptions } from './datacenter-problems.ts'
import { validatePveGuestOptions } from './guests/guest-problems.ts'
import { validateAntiAffinity } from './ha/anti-affinity-problems.ts'
import { validatePveHaDefinition } from './ha/ha-problems.ts'
import { validatePveAclPaths } from './acl-path-problems.ts'
import { proxmoxNodes } from './nodes.ts'
import { validatePveRealms } from './realms/realm-problems.ts'
import { validateBackupRetention } from './ha/backup-jobs.ts'
import { validatePveStorages } from './storage-problems.ts'
import { validatePveAccessControl } from './user-problems.ts'
import { validatePveVersion } from './version-problems.ts'
import { validateWebCertificate } from './web-certificate/problems.ts'
import type { ProxmoxService } from './schema.ts'
import { findRealmsWithoutLdaps } from './realms/ldap-server-problems.ts'
import { findScheduledUpdateObstacles } from './upkeep-problems.ts'

/** Reports settings that Proxmox VE would ignore with at most a log message. */
export function validateProxmoxService(lab: Lab): readonly Finding[] {
  const service = serviceDefinition<ProxmoxService>(lab, 'proxmox')
  if (service === null) return []
  if (proxmoxNodes(lab).length === 0) {
    const help = 'set  platform: proxmox  in lab.yaml or on the Proxmox VE nodes, or remove services/proxmox.yaml'
    return [errorFinding('no-proxmox-node', serviceLabPath('proxmox'), 'no node in the lab runs Proxmox VE', help)]
  }
  return [
    ...validatePveVersion(lab, service),
    ...validatePveDatacenterOptions(lab, service),
    ...validateBackupRetention(service),
    ...validatePveStorages(lab, service),
    ...validatePveAccessControl(lab, service),
    ...validatePveRealms(service),
    ...validatePveAclPaths(lab, service),
    ...validatePveHaDefinition(lab, service),
    ...validateAntiAffinity(lab, service),
    ...validatePveGuestOptions(lab, service),
    ...validateWebCertificate(lab, service),
    ...findRealmsWithoutLdaps(lab, service),
    ...findScheduledUpdateObstacles(lab, service),
  ]
}
