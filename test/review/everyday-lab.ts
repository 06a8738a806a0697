/** A small Proxmox VE cluster with two guests, and the review of an edit to a lab. */
import { renderers } from '../../renderers/index.ts'
import { planWithEffects } from '../../scripts/lib/analysis/plan-with-effects.ts'
import { reachChange } from '../../scripts/lib/analysis/reach.ts'
import { compare } from '../../scripts/lib/bundle/compare.ts'
import { diffChanges } from '../../scripts/lib/bundle/diff.ts'
import { findRenames, renameInRendering } from '../../scripts/lib/bundle/renames.ts'
import type { Review } from '../../scripts/lib/review/markdown/comment.ts'
import type { LabFiles } from '../keys/lab-files.ts'
import { soundState } from '../keys/state.ts'
import { base, nothingKnown } from './reviews.ts'

export const [wiki, docker, proxmox] = ['guests/wiki.yaml', 'guests/docker.yaml', 'services/proxmox.yaml']

const lan = (last: number) => ({ address: `192.0.2.${last}`, gateway: '192.0.2.1' })
const node = (id: number) => ({ id, addresses: { lan: { port: 'eno1', ...lan(10 + id) } } })

export const everydayLab: LabFiles = {
  'lab.yaml': { name: 'home', platform: 'proxmox', debian: 13, management: { network: 'lan' } },
  'networks.yaml': { lan: { carrier: 'physical', subnets: ['192.0.2.0/24'], bridge: 'vmbr0' } },
  ...Object.fromEntries([1, 2, 3].map((id) => [`nodes/pve${id}.yaml`, node(id)])),
  [wiki]: {
    type: 'lxc',
    vmid: 110,
    node: 'pve1',
    memory: '1GiB',
    addresses: { lan: lan(110) },
    create: { disk: '8GiB' },
    survives: { node: '15m' },
    backup: 'daily',
  },
  [docker]: {
    type: 'vm',
    vmid: 111,
    node: 'pve2',
    memory: '4GiB',
    addresses: { lan: lan(111) },
    create: { storage: 'local-lvm', image: 'local:import/debian-13-genericcloud-amd64.qcow2' },
    backup: 'daily',
  },
  'services/corosync.yaml': { cluster: 'home', links: ['lan'] },
  'services/firewall.yaml': { hosts: ['nodes'] },
  [proxmox]: {
    version: 9,
    storage: {
      tank: { zfspool: 'tank', content: ['rootdir', 'images'] },
      nas: { dir: '/mnt/nas', shared: true, content: ['backup'] },
      spare: { dir: '/srv/spare', content: ['iso'] },
    },
    backups: { storage: 'nas' },
    groups: { ops: { members: ['anna@pve'] } },
    access: [{ path: '/vms', groups: ['ops'], roles: ['PVEVMAdmin'] }],
  },
}

export function planEdit(from: LabFiles, to: LabFiles) {
  const [old, next] = [soundState(from), soundState(to)]
  const renames = findRenames(old.rendering.hosts, next.rendering.hosts)
  const [before, after] = [renameInRendering(old.rendering, renames), next.rendering]
  const labs = { labs: [old.lab, next.lab], formerLab: old.lab }
  const sides = { before, after, changes: compare(before, after), ...labs, renames, renderers, isReencrypted: false }
  return { ...sides, ...planWithEffects(sides) }
}

export function reviewEdit(from: LabFiles, to: LabFiles): Review {
  const { before, after, changes, formerLab, result, effects } = planEdit(from, to)
  const reach = reachChange(formerLab, soundState(to).lab, renderers)
  return {
    ...nothingKnown,
    lab: after.lab,
    problems: [],
    changes: { base, changes, diffs: diffChanges(before, after, changes), sinceDeployed: null, reach },
    plan: result.kind === 'refused' ? result : { kind: 'rollout', rollout: result.rollout, effects },
  }
}
