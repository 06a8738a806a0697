import { mistake, serviceOf, servicePlace, type Finding, type Lab } from '../renderer.ts'
import { datacenterProblems } from './datacenter-problems.ts'
import { guestProblems } from './guests/guest-problems.ts'
import { haProblems } from './ha/ha-problems.ts'
import { pathProblems } from './path-problems.ts'
import { proxmoxNodes } from './nodes.ts'
import { storageProblems } from './storage-problems.ts'
import { userProblems } from './user-problems.ts'
import type { ProxmoxService } from './schema.ts'

/** What Proxmox VE would leave out of its files with no more than a line in a log. */
export function problems(lab: Lab): readonly Finding[] {
  const service = serviceOf<ProxmoxService>(lab, 'proxmox')
  if (service === null) return []
  if (proxmoxNodes(lab).length === 0) {
    const help = 'set  platform: proxmox  in lab.yaml or on the nodes that run it, or remove services/proxmox.yaml'
    return [mistake('no-proxmox-node', servicePlace('proxmox'), 'no node of the lab runs Proxmox VE', help)]
  }
  return [
    ...datacenterProblems(lab, service),
    ...storageProblems(lab, service),
    ...userProblems(lab, service),
    ...pathProblems(lab, service),
    ...haProblems(lab, service),
    ...guestProblems(lab, service),
  ]
}
