/** The commands of a history that destroy guests, take them back, and reuse their VMIDs. */
import { appendFileSync, existsSync, mkdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { dirname, join } from 'node:path'
import * as fc from 'fast-check'
import * as assert from 'uvu/assert'
import { nameKey, readClusterState } from './cluster-state.ts'
import { command, deployPending, editLab, type HistoryCommand } from './commands.ts'
import { writeDiskData } from './disk-data.ts'
import { commitLab, settleAndCheck } from './history.ts'
import { findDoomedGuest, findModelGuest, guestSlots, keepDoomedGuests, vmids, type ModelVmid } from './lab-model.ts'
import { runDeployer } from './run-deployer.ts'

/** Deploys what is pending, lets the guest write to its disks, and adds the key to its file. */
export const destroyGuest = (vmid: ModelVmid, finalBackup: boolean): HistoryCommand =>
  command(
    'destroyGuest',
    [vmid, finalBackup],
    ({ lab }) => findModelGuest(lab, vmid) !== undefined,
    async (model, system) => {
      await deployPending(model, system)
      const { hosts } = system.bench
      const { node, volumes } = readClusterState(hosts).guests.get(vmid)!
      for (const volume of Object.keys(volumes))
        appendFileSync(join(hosts.folder(node), 'run/volumes', volume.replace(':', '.')), '+')
      writeDiskData(model.diskData, vmid, '+')

      const { guests, doomed = [] } = model.lab
      const guest = { ...findModelGuest(model.lab, vmid)!, finalBackup }
      model.lab = { ...model.lab, guests: guests.filter((each) => each.vmid !== vmid), doomed: [...doomed, guest] }
    },
  )

export const keepGuests = (): HistoryCommand =>
  editLab(
    'keepGuests',
    [],
    (lab) => keepDoomedGuests(lab),
    ({ doomed = [] }) => doomed.length > 0,
  )

/** A commit waives the guest's backup, and is reverted before any run. Then that commit is deployed with --at. */
export const deployOlderDestruction = (vmid: ModelVmid): HistoryCommand =>
  command(
    'deployOlderDestruction',
    [vmid],
    ({ lab }) => findModelGuest(lab, vmid) !== undefined,
    async (model, system) => {
      await destroyGuest(vmid, false).run(model, system)
      const [older, newest] = [model.lab, model.commits.at(-1)!]
      const at = await system.bench.commit(older)
      await system.bench.commit(newest)
      model.lab = newest

      const before = readClusterState(system.bench.hosts).guests
      const { printed } = await runDeployer(system.bench, { at }, null)
      assert.equal(readClusterState(system.bench.hosts).guests.get(vmid), before.get(vmid), printed)
      await settleAndCheck(model, system)
      await deployPending(model, system)
    },
  )

/** An administrator gives the VMID of a destroyed guest to another one, which neither the key nor a revert may touch. */
export const reuseVmid = (vmid: ModelVmid, finalBackup: boolean): HistoryCommand =>
  command(
    'reuseVmid',
    [vmid, finalBackup],
    ({ lab }) => (findModelGuest(lab, vmid) ?? findDoomedGuest(lab, vmid)) !== undefined,
    async (model, system) => {
      const { bench } = system
      if (findDoomedGuest(model.lab, vmid) === undefined) await destroyGuest(vmid, finalBackup).run(model, system)
      await deployPending(model, system)
      if (readClusterState(bench.hosts).guests.has(vmid)) return

      const files = createStranger(bench.hosts.folder('pve1'), vmid)
      const readFiles = () => files.map((path) => existsSync(path) && readFileSync(path, 'utf8'))
      const before = readFiles()
      const again = await runDeployer(bench, {}, null)
      assert.equal([again.outcome?.exit, readFiles()], [0, before], again.printed)

      model.lab = { ...model.lab, ...keepDoomedGuests(model.lab) }
      await commitLab(model, system)
      const revert = await runDeployer(bench, {}, null)
      assert.equal([revert.outcome?.exit, revert.calls, readFiles()], [4, [], before], revert.printed)

      for (const path of files) rmSync(path)
      await deployPending(model, system)
    },
  )

/** Returns the paths of its configuration and its volume. */
function createStranger(root: string, vmid: ModelVmid): readonly string[] {
  const isContainer = guestSlots[vmid].type === 'lxc'
  const files = {
    [`etc/pve/nodes/pve1/${isContainer ? 'lxc' : 'qemu-server'}/${vmid}.conf`]: `${nameKey(vmid)}: stranger\n${isContainer ? 'rootfs' : 'scsi0'}: local-lvm:vm-${vmid}-disk-0,size=1G\n`,
    [`run/volumes/local-lvm.vm-${vmid}-disk-0`]: 'the data of a stranger',
  }
  return Object.entries(files).map(([name, text]) => {
    const path = join(root, name)
    mkdirSync(dirname(path), { recursive: true })
    writeFileSync(path, text)
    return path
  })
}

const anyVmid = fc.constantFrom(...vmids)
const anyDestruction = fc.tuple(anyVmid, fc.constantFrom(true, true, false))

export const destructionArbitraries: fc.Arbitrary<HistoryCommand>[] = [
  anyDestruction.map((args) => destroyGuest(...args)),
  anyDestruction.map((args) => destroyGuest(...args)),
  fc.constant(null).map(keepGuests),
  fc.constant(null).map(keepGuests),
  anyVmid.map(deployOlderDestruction),
  anyDestruction.map((args) => reuseVmid(...args)),
]
