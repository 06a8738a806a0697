/** The check for lost backups counts days and weeks in local time, as Proxmox VE and Proxmox Backup Server do. */
import { test } from 'uvu'
import * as assert from 'uvu/assert'
import {
  findBackupsLostToRetention,
  type BackupRetentionChange,
} from '../../../scripts/lib/proxmox/cluster/config/backup-loss.ts'
import { parseBackupRetention } from '../../../scripts/lib/proxmox/cluster/config/retention.ts'
import { formatLocalTime, selectTimesToKeep } from '../../proxmox/harness/backup-server/prune.ts'

const day = 86_400
const keep = 'keep-daily=3,keep-weekly=3,keep-monthly=2'
const toSeconds = (date: string) => Date.parse(date) / 1000
const prune = (times: readonly number[], zone: string) =>
  selectTimesToKeep(times, new URLSearchParams(keep.replaceAll(',', '&')), zone)

const volumeNames = {
  files: (time: number, zone: string) =>
    `vzdump-qemu-230-${formatLocalTime(time, zone).replaceAll(/[-:]/g, '_').replace(' ', '-')}.vma.zst`,
  'a backup server': (time: number) => `vm/230/${new Date(time * 1000).toISOString().slice(0, 19)}Z`,
}

/** By default, the job returns to a place that it has pruned before. */
function isLoss(times: readonly number[], name: (time: number) => string, more: Partial<BackupRetentionChange> = {}) {
  const rules = [{ kind: 'storage', id: 'vault', retention: null }] as const
  const change = { vmid: '230', storage: 'vault', job: 'lab', retention: parseBackupRetention(keep), rules }
  const backups = times.map((time) => ({ vmid: '230', volume: `vault:backup/${name(time)}`, time }))
  return (
    findBackupsLostToRetention({ ...change, formerJob: 'same-place', ...more }, backups, Math.max(...times) * 1000) !==
    null
  )
}

/** The backups after each of 80 daily runs, which span a change of daylight saving time. */
function runJobDaily(zone: string, at: string): readonly (readonly number[])[] {
  const states: (readonly number[])[] = []
  const offsetAt = (time: number) => toSeconds(`${formatLocalTime(time, zone)}Z`) - time
  for (let local = toSeconds(`2026-02-10T${at}Z`); states.length < 80; local += day)
    states.push(prune([...(states.at(-1) ?? []), local - offsetAt(local - offsetAt(local))], zone))
  return states
}

for (const [zone, at] of [
  ['America/Denver', '23:30'],
  ['Europe/London', '00:15'],
  ['Asia/Kathmandu', '04:00'],
  ['Pacific/Auckland', '06:00'],
] as const)
  for (const [place, nameVolume] of Object.entries(volumeNames))
    test(`with ${place} in ${zone}, a job's own backups pass, and those that it would thin out do not`, () => {
      const name = (time: number) => nameVolume(time, zone)
      const states = runJobDaily(zone, at)
      assert.equal(
        states.filter((times) => isLoss(times, name)),
        [],
      )

      // Six are fewer than the sum of the counts.
      const runs = states.map((times) => Math.max(...times))
      for (let first = 0; first < 7; first += 1) assert.ok(isLoss(runs.slice(first, first + 6), name))
    })

const sameDayInDenver = ['2026-05-12T15:00Z', '2026-05-13T03:00Z'].map(toSeconds)

test('two files from the same local day are a loss, although their days differ in UTC', () => {
  const isLossIn = (zone: string) => isLoss(sameDayInDenver, (time) => volumeNames.files(time, zone))
  assert.equal(['America/Denver', 'UTC'].map(isLossIn), [true, false])
})

test("another job's backups on a backup server are a loss if they would be pruned in any time zone", () => {
  const rules = [{ kind: 'job', id: 'mine', retention: parseBackupRetention('keep-last=3') }] as const
  assert.ok(isLoss(sameDayInDenver, volumeNames['a backup server'], { rules, formerJob: undefined }))
})

test.run()
