/** What the review says when guests gain backups, and about the data that those leave out. */
import { test } from 'uvu'
import * as assert from 'uvu/assert'
import type { Json } from '../../renderers/renderer.ts'
import { planWithEffects } from '../../scripts/lib/analysis/plan-with-effects.ts'
import { reviewCommentBody } from '../../scripts/lib/review/markdown/review-comment.ts'
import { applyMergePatch, type LabValues } from '../settings/lab-files.ts'
import { requireValidLabState } from '../settings/state.ts'
import { docker, everydayLab, planEdit, reviewEdit, wiki } from './everyday-lab.ts'

const edit = (changes: LabValues, lab = everydayLab) => applyMergePatch(lab, changes)
const withDocker = (keys: Json) => edit({ [docker]: keys })

/** The earlier version rendered a guest without "backup" as this one renders "backup: false". */
function planUpgrade(to: LabValues) {
  const baseLab = requireValidLabState(withDocker({ backup: null })).lab
  const sides = { ...planEdit(withDocker({ backup: false }), to), baseLab }
  return planWithEffects(sides)
}

const listBackupEffects = ({ effects }: ReturnType<typeof planWithEffects>) =>
  effects.filter(({ kind }) => /back(?:up|ed-up)/.test(kind))

test('the review of the upgrade warns about every existing guest that gains backups', () => {
  const names = Array.from({ length: 30 }, (_, index) => `application-${index + 10}`)
  const withGuests = (backup: Json) => {
    const files = names.map((name, index) => {
      const guest = { type: 'lxc', vmid: 200 + index, node: 'pve3', addresses: { lan: `192.0.2.${200 + index}` } }
      return [`guests/${name}.yaml`, { ...guest, create: {}, backup }] as const
    })
    return edit(Object.fromEntries(files))
  }
  const [before, after] = [withGuests(false), withGuests(null)]
  const { result, effects } = planWithEffects({ ...planEdit(before, after), baseLab: requireValidLabState(after).lab })
  assert.ok(result.kind === 'rollout')

  const comment = reviewCommentBody({ ...reviewEdit(before, after), plan: { ...result, effects } })
  assert.match(comment, '⚠️ Starts backups of 30 guests.')
  const warnings = comment.match(/^- ⚠️ .*by default.*backup: false.*earlier backups\.$/gm)?.join('\n') ?? ''
  assert.equal(warnings.match(/application\S+\d|wiki|docker/g), names)
})

test('an upgrade that says what each guest gets has no such warning', () => {
  const list = (backup: Json) => listBackupEffects(planUpgrade(withDocker({ backup })))
  assert.equal(list(false), [])
  assert.equal(
    list('weekly').map(({ kind, severity }) => `${severity} ${kind}`),
    ['info backup-started'],
  )
})

test('after the upgrade, the default is no news', () => {
  const upgraded = withDocker({ backup: null })
  assert.equal(listBackupEffects(planEdit(upgraded, edit({ [wiki]: { memory: '2GiB' } }, upgraded))), [])
})

const describe = (from: LabValues, to: LabValues) =>
  listBackupEffects(planEdit(from, to))
    .map(({ detail }) => detail)
    .join('\n')

const music = { '/music': { source: '/pool/music' } }
const player = (keys: Record<string, Json>) => {
  const guest = { type: 'lxc', vmid: 115, node: 'pve3', addresses: { lan: '192.0.2.115' } }
  return edit({ 'guests/player.yaml': { ...guest, ...keys } })
}

test('a guest is called backed up only together with the mounts and disks that no backup has', () => {
  const mounts = { '/cache': { disk: '1GiB', backup: false }, '/state': { disk: '1GiB' } }
  assert.match(
    describe(everydayLab, player({ create: { bindMounts: music, mounts } })),
    /^player is backed up daily.* No backup has the disk at \/cache and the bind mount at \/music \(\/pool\/music\)\.$/,
  )

  const create = {
    diskOptions: { backup: false },
    disks: { scsi1: { disk: '1GiB', backup: false }, scsi2: { disk: '1GiB' } },
    nodeDisks: { scsi3: { device: '/dev/disk/by-id/a' }, scsi4: { device: '/dev/disk/by-id/b', backup: true } },
  }
  assert.match(
    describe(withDocker({ create }), withDocker({ create, backup: 'weekly' })),
    /^docker is backed up weekly\. No backup has the disk scsi0, the disk scsi1 and the physical disk scsi3 \(\S+\)\.$/,
  )
  assert.match(describe(everydayLab, player({ backup: 'daily' })), '"quorate status" names any disks and mounts')
})

test('the review names data without backups that a backed-up guest gets', () => {
  assert.is(
    describe(player({ create: {} }), player({ create: { bindMounts: music } })),
    'No backup of player has the bind mount at /music (/pool/music).',
  )

  const nodeDisk = (backup: boolean) =>
    withDocker({ create: { nodeDisks: { scsi3: { device: '/dev/disk/by-id/a', backup } } } })
  assert.match(describe(nodeDisk(true), nodeDisk(false)), 'scsi3 in docker is no longer backed up.')
})

test.run()
