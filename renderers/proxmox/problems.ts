import { errorFinding, serviceDefinition, serviceLabPath, type Finding, type Lab } from '../renderer.ts'
import { datacenterProblems } from './datacenter-problems.ts'
import { guestOptionProblems } from './guests/guest-problems.ts'
import { haProblems } from './ha/ha-problems.ts'
import { aclPathProblems } from './acl-path-problems.ts'
import { proxmoxNodes } from './nodes.ts'
import { storageProblems } from './storage-problems.ts'
import { userProblems } from './user-problems.ts'
import type { ProxmoxService } from './schema.ts'

/** Reports settings that Proxmox VE would ignore with at most a log message. */
export function proxmoxProblems(lab: Lab): readonly Finding[] {
  const service = serviceDefinition<ProxmoxService>(lab, 'proxmox')
  if (service === null) return []
  if (proxmoxNodes(lab).length === 0) {
    const help = 'set  platform: proxmox  in lab.yaml or on the Proxmox VE nodes, or remove services/proxmox.yaml'
    return [errorFinding('no-proxmox-node', serviceLabPath('proxmox'), 'no node in the lab runs Proxmox VE', help)]
  }
  return [
    ...datacenterProblems(lab, service),
    ...storageProblems(lab, service),
    ...userProblems(lab, service),
    ...aclPathProblems(lab, service),
    ...haProblems(lab, service),
    ...guestOptionProblems(lab, service),
  ]
}
