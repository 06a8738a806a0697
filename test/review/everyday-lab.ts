/** A small Proxmox VE cluster with two guests, and functions that plan and review an edit to a lab. */
import { renderers } from '../../renderers/index.ts'
import { planForReview } from '../../scripts/lib/review/refusals/predict.ts'
import { diffAllowedTraffic } from '../../scripts/lib/analysis/reachability.ts'
import { listRenderedFileChanges } from '../../scripts/lib/bundle/compare.ts'
import { buildFileDiffs } from '../../scripts/lib/bundle/diff.ts'
import { findGuestRenames, renameGuestsInRendering } from '../../scripts/lib/bundle/guests/guest-renames.ts'
import { addPredictedDuration } from '../../scripts/lib/review/predict-duration.ts'
import type { LabValues } from '../settings/lab-files.ts'
import { requireValidLabState } from '../settings/state.ts'
import type { ReviewData } from '../../scripts/lib/review/review-data.ts'
import { buildLanLab } from '../definition/base-labs.ts'
import { sampleBaseCommit, blankReview } from './reviews.ts'

export const [wiki, docker, proxmox] = ['guests/wiki.yaml', 'guests/docker.yaml', 'services/proxmox.yaml']

const lan = (last: number) => ({ address: `192.0.2.${last}`, gateway: '192.0.2.1' })
export const everydayLab: LabValues = {
  ...buildLanLab({ name: 'home', platform: 'proxmox', gateway: '192.0.2.1' }),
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
  'services/firewall.yaml': { hosts: ['nodes'], docker: false },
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

export function planEdit(from: LabValues, to: LabValues) {
  const [old, next] = [requireValidLabState(from), requireValidLabState(to)]
  const renames = findGuestRenames(old.rendering.hosts, next.rendering.hosts)
  const [before, after] = [renameGuestsInRendering(old.rendering, renames), next.rendering]
  const labs = { labs: [old.lab, next.lab], baseLab: old.lab }
  const sides = {
    before,
    after,
    changes: listRenderedFileChanges(before, after),
    ...labs,
    renames,
    renderers,
    isReencrypted: false,
  }
  return { ...sides, ...planForReview(sides) }
}

export function reviewEdit(from: LabValues, to: LabValues): ReviewData {
  const sides = planEdit(from, to)
  const { before, after, changes, baseLab, result, effects, edits = [] } = sides
  const reach = diffAllowedTraffic(baseLab, requireValidLabState(to).lab, renderers)
  return {
    ...blankReview,
    lab: after.lab,
    problems: [],
    changes: {
      base: sampleBaseCommit,
      changes,
      diffs: buildFileDiffs(before, after, changes),
      sinceDeployed: null,
      reach,
    },
    plan:
      result.kind === 'refused'
        ? result
        : addPredictedDuration({ kind: 'rollout', rollout: result.rollout, effects, edits }, sides),
  }
}
