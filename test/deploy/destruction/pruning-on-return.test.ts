/** Whether a guest with a record of "destroy" may join a backup job that would prune its unprotected backups. */
import { test } from 'uvu'
import * as assert from 'uvu/assert'
import { excuseReturn } from '../../../scripts/lib/deploy/refusals/returning-backups.ts'
import {
  closeDestructionRecord,
  listFormerlyDestroyedGuests,
} from '../../../scripts/lib/hosts/open-work/destructions.ts'
import { indexGuestStates } from '../../../scripts/lib/hosts/state/guest-state.ts'
import { findBackupsLostToRetention } from '../../../scripts/lib/proxmox/cluster/config/backup-loss.ts'
import { parseBackupRetention } from '../../../scripts/lib/proxmox/cluster/config/retention.ts'
import { renderGuestLab } from '../../deployment/labs/guest-lab.ts'
import {
  destroyedAt,
  notesFile,
  releasedRecords,
  reportGuest,
  type StoredGuest,
} from '../../hosts/state/released-records.ts'

const { notBegun, calledOff, destroyed, restored, recreated } = releasedRecords
const target = renderGuestLab({ 'guests/wiki.yaml': null, 'guests/notes.yaml': notesFile() })
const job = { place: 'dir /mnt/safe', retention: 'keep-daily=5' }
const managed = { runsAs: 'notes', marker: 'made notes' }

/** The ages of backups in hours, at the time of the destruction. */
const sameDay = [8.5, 8.6, 32]
const yearly = [9000, 18_000]

const withJobs = (record: string, ...pruning: readonly object[]) => JSON.stringify({ ...JSON.parse(record), pruning })

function isRefused(stored: StoredGuest, ages: readonly number[], { isDeployed = false } = {}): boolean {
  const facts = reportGuest(stored, isDeployed ? target.hosts['pve1'] : null)
  const rules = [{ kind: 'storage', id: 'safe', retention: null }] as const
  const retention = parseBackupRetention(job.retention)
  const joining = { vmid: '140', storage: 'safe', place: job.place, job: 'quorate-daily', retention, rules }
  const change = excuseReturn(joining, listFormerlyDestroyedGuests(facts, target)[0]!, facts)

  const then = Date.parse(destroyedAt)
  const backups = ages.map((hours) => ({ vmid: '140', volume: `${hours}`, time: then / 1000 - hours * 3600 }))
  return change !== null && findBackupsLostToRetention(change, backups, then + 30 * 86_400_000) !== null
}

test('a guest returns to the job that it has left, whatever backups it has', () => {
  for (const ages of [sameDay, yearly]) {
    assert.not(isRefused({ destroyed: withJobs(destroyed, job) }, ages))
    assert.not(isRefused({ ...managed, destroyed: withJobs(calledOff, job) }, ages))
    assert.not(isRefused({ destroyed: withJobs(destroyed, { ...job, retention: 'keep-daily=2' }) }, ages))
  }
})

test('it does not join a job that it never had, that prunes elsewhere, or that keeps less', () => {
  for (const jobs of [[], [{ ...job, place: 'dir /mnt/other' }], [{ ...job, retention: 'keep-last=9' }]])
    assert.ok(isRefused({ destroyed: withJobs(destroyed, ...jobs) }, sameDay), JSON.stringify(jobs))
  assert.ok(isRefused({ ...managed, destroyed: withJobs(recreated, job) }, yearly))
})

test('the exception ends when the guest is back in the lab', () => {
  for (const record of [notBegun, calledOff, restored]) {
    const stored = { ...managed, destroyed: withJobs(record, job) }
    const closed = closeDestructionRecord(indexGuestStates(reportGuest(stored)).get(140)!.destruction!)
    assert.ok(isRefused({ ...managed, destroyed: JSON.stringify(closed) }, sameDay))
  }
})

test('with a record of 0.3.0, a guest returns if its backups look like those of the job', () => {
  for (const stored of [{ destroyed }, { runsAs: 'notes', marker: 'released notes', destroyed: calledOff }])
    assert.equal([isRefused(stored, sameDay), isRefused(stored, yearly)], [false, true])
})

test('a record of 0.3.0 excuses no guest that is in the lab, and is not written again', () => {
  for (const record of [notBegun, calledOff, restored]) {
    const stored = { ...managed, destroyed: record }
    assert.ok(isRefused(stored, sameDay, { isDeployed: true }))
    assert.is(closeDestructionRecord(indexGuestStates(reportGuest(stored)).get(140)!.destruction!), null)
  }
})

test.run()
