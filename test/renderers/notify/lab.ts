/** A small lab for the tests of alerts. */
import type { Json } from '../../../renderers/renderer.ts'
import type { LabValues } from '../../settings/lab-files.ts'
import { buildLanLab } from '../../definition/base-labs.ts'

const base: LabValues = {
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
  return buildLanLab({ name: 'attic', platform: 'proxmox' }, base, ...patches)
}
