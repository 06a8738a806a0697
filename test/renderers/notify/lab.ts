/** A small lab for the tests of alerts. */
import type { Json } from '../../../renderers/renderer.ts'
import { applyMergePatch, type LabValues } from '../../settings/lab-files.ts'

const node = (id: number): Json => ({ id, addresses: { lan: { port: 'eno1', address: `192.0.2.1${id}` } } })
const base: LabValues = {
  'lab.yaml': { name: 'attic', platform: 'proxmox', debian: 13, management: { network: 'lan' } },
  'networks.yaml': { lan: { carrier: 'physical', subnets: ['192.0.2.0/24'], bridge: 'vmbr0' } },
  'nodes/pve1.yaml': node(1),
  'nodes/pve2.yaml': node(2),
  'nodes/pve3.yaml': node(3),
  'guests/web.yaml': { node: 'pve1', type: 'lxc', vmid: 101, addresses: { lan: { address: '192.0.2.21' } } },
  'services/proxmox.yaml': { version: 9 },
}

export const withCeph: Json = {
  'services/ceph.yaml': { network: 'lan', monitors: ['nodes'], osds: ['nodes'], acceptedChecks: ['ACCEPTED'] },
}
export const withTargets = (notify: Json): Json => ({ 'lab.yaml': { notify } })
export const withPrometheus = (more: Readonly<Record<string, Json>> = {}): Json => ({
  'services/prometheus.yaml': { network: 'lan', servers: ['pve1'], exporters: ['nodes'], ...more },
})

export function buildAlertLab(...patches: readonly Json[]): LabValues {
  return patches.reduce<LabValues>((lab, patch) => applyMergePatch(lab, patch), base)
}
