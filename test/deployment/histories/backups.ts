/** The commands of a history that make and prune backups, and bring a guest back from its final one. */
import { readFileSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import * as fc from 'fast-check'
import * as assert from 'uvu/assert'
import { diskGiB, firstDiskKey, listBackupJobs, readClusterState } from './cluster-state.ts'
import { command, deployPending, editGuest, type HistoryCommand } from './commands.ts'
import { destroyGuest } from './destruction.ts'
import { isOldBackup } from './history-bench.ts'
import { deployAndCheck, settleAndCheck, type HistoryModel, type HistorySystem } from './history.ts'
import {
  findModelGuest,
  guestSlots,
  keepDoomedGuests,
  nodeNames,
  vmids,
  type ModelGuest,
  type ModelVmid,
} from './lab-model.ts'

export const setBackup = (vmid: ModelVmid, backup: NonNullable<ModelGuest['backup']>): HistoryCommand =>
  editGuest('setBackup', [vmid, backup], () => ({ backup }))

/** Deploys what is pending, and clicks "Backup now". Does nothing if the guest does not exist. */
export const backUpByHand = (vmid: ModelVmid): HistoryCommand =>
  command(
    'backUpByHand',
    [vmid],
    () => true,
    async (model, system) => {
      await deployPending(model, system)
      const before = readClusterState(system.bench.hosts)
      const node = before.guests.get(vmid)?.node
      if (node === undefined) return

      const options = ['--storage', 'safe', '--remove', 0, '--prune-backups', 'keep-all=1']
      assert.ok(system.bench.type(node, 'vzdump', vmid, ...options), `guest ${vmid} cannot be backed up`)
      if (listBackupJobs(before).some((job) => job.storage === 'safe' && job.vmids.includes(vmid))) return
      for (const name of Object.keys(readClusterState(system.bench.hosts).backups))
        if (!Object.hasOwn(before.backups, name)) model.uncoveredBackups.set(name, vmid)
    },
  )

/** An administrator sets a retention outside the lab. The guests of the initial lab are at its limit or beyond. */
export const setRetention = (place: 'storage' | 'nodes', keepLast: number): HistoryCommand =>
  command(
    'setRetention',
    [place, keepLast],
    () => true,
    async (model, system) => {
      await settleAndCheck(model, system)
      const pathOn = (node: string, path: string) => join(system.bench.hosts.folder(node), path)
      if (place === 'nodes') {
        for (const node of nodeNames)
          writeFileSync(pathOn(node, 'etc/vzdump.conf'), `prune-backups: keep-last=${keepLast}\n`)
        return
      }

      const path = pathOn('pve1', 'etc/pve/storage.cfg')
      const text = readFileSync(path, 'utf8').replace(/^\tprune-backups keep-last=.*\n/m, '')
      assert.match(text, /^dir: safe$/m)
      writeFileSync(path, text.replace(/^dir: safe\n/m, `$&\tprune-backups keep-last=${keepLast}\n`))
    },
  )

/** The night comes, whatever state the last run has left. */
export const runBackupJobs = (): HistoryCommand => command('runBackupJobs', [], () => true, runJobsAndCheck)

/** A history takes one day, so a job may prune only that day's backups, and only those of its own guests. */
export async function runJobsAndCheck(model: HistoryModel, system: HistorySystem): Promise<void> {
  await settleAndCheck(model, system)
  const { hosts } = system.bench
  const before = readClusterState(hosts)
  for (const node of nodeNames) assert.ok(system.bench.type(node, 'sim-backup-jobs'), `a job has failed on ${node}`)
  const after = readClusterState(hosts)

  const pruned = Object.keys(before.backups).filter((name) => !Object.hasOwn(after.backups, name))
  if (pruned.length > 0) system.count('backups', 'pruning jobs')
  const mustStay = (name: string) =>
    model.uncoveredBackups.has(name) || model.finalBackups.has(name) || isOldBackup(name)
  assert.equal(pruned.filter(mustStay), [], `a job has pruned ${pruned.filter(mustStay).join(', ')}`)
}

const complications = ['nothing', 'a manual backup', 'the jobs', 'a larger disk'] as const

/** Destroys the guest with a final backup, and reverts that. The revert must deploy at once, and without an option. */
export const destroyAndRevert = (vmid: ModelVmid, complication: (typeof complications)[number]): HistoryCommand =>
  command(
    'destroyAndRevert',
    [vmid, complication],
    ({ lab }) => findModelGuest(lab, vmid) !== undefined,
    async (model, system) => {
      if (complication === 'a manual backup' || complication === 'the jobs') await runBackupJobs().run(model, system)
      if (complication === 'a manual backup') await backUpByHand(vmid).run(model, system)
      await destroyGuest(vmid, true).run(model, system)
      if (complication === 'a larger disk') growFirstDisk(system, vmid)
      await deployPending(model, system)
      if (readClusterState(system.bench.hosts).guests.has(vmid)) return
      if (complication === 'the jobs') await runBackupJobs().run(model, system)

      model.lab = { ...model.lab, ...keepDoomedGuests(model.lab, vmid) }
      const { outcome, printed } = await deployAndCheck(model, system, {}, null)
      assert.is(outcome?.exit, 0, `the revert did not deploy. The run printed:\n${printed}`)
      await settleAndCheck(model, system)
    },
  )

function growFirstDisk({ bench }: HistorySystem, vmid: ModelVmid): void {
  const { node, settings } = readClusterState(bench.hosts).guests.get(vmid)!
  const key = firstDiskKey(vmid)
  const size = `${diskGiB(settings[key]) + 1}G`
  const resize = guestSlots[vmid].tool === 'pct' ? ['pct', 'resize'] : ['qm', 'disk', 'resize']
  assert.ok(bench.type(node, ...resize, vmid, key, size), `the disk of guest ${vmid} cannot grow`)
}

const anyVmid = fc.constantFrom(...vmids)

export const backupArbitraries: fc.Arbitrary<HistoryCommand>[] = [
  fc.tuple(anyVmid, fc.constantFrom('none', 'none', 'default', 'daily')).map((args) => setBackup(...args)),
  fc.tuple(anyVmid, fc.constantFrom('none', 'default', 'daily')).map((args) => setBackup(...args)),
  anyVmid.map(backUpByHand),
  anyVmid.map(backUpByHand),
  fc.tuple(fc.constantFrom('storage', 'nodes'), fc.constantFrom(1, 2)).map((args) => setRetention(...args)),
  fc.constant(null).map(runBackupJobs),
  fc.constant(null).map(runBackupJobs),
  fc.tuple(anyVmid, fc.constantFrom(...complications)).map((args) => destroyAndRevert(...args)),
]
