import { listNodes, type Lab } from '../renderer.ts'

export function proxmoxNodes(lab: Lab) {
  return listNodes(lab).filter(({ platform }) => platform === 'proxmox')
}
