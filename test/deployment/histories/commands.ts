/** What can happen in a history. Edits of the lab add up until the next deployment commits them. */
import { appendFileSync, existsSync, readFileSync } from 'node:fs'
import { join } from 'node:path'
import * as fc from 'fast-check'
import { firstDiskKey, readClusterState, secondDiskKey } from './cluster-state.ts'
import { commitLab, deployAndCheck, settleAndCheck, type HistoryModel, type HistorySystem } from './history.ts'
import {
  findDoomedGuest,
  findModelGuest,
  guestSlots,
  newModelGuest,
  nodeNames,
  otherNode,
  vmids,
  type ModelGuest,
  type ModelLab,
  type ModelNode,
  type ModelVmid,
} from './lab-model.ts'
import { deployRepair, recover } from './recovery.ts'
import { deployRevert } from './reverts.ts'
import type { DeployerFlags, RunFault } from './run-deployer.ts'
import { setMemberState } from './pool.ts'
import { pullAndCheck } from './pull.ts'

export type HistoryCommand = fc.AsyncCommand<HistoryModel, HistorySystem>

/** A command prints as the call that creates it, so that a failed history can be pasted into a test. */
export function command(
  name: string,
  args: readonly unknown[],
  check: (model: Readonly<HistoryModel>) => boolean,
  run: (model: HistoryModel, system: HistorySystem) => Promise<void> | void,
): HistoryCommand {
  const text = `${name}(${args.map((arg) => JSON.stringify(arg)).join(', ')})`
  return {
    check,
    async run(model, system) {
      system.count('commands', name)
      system.note(text)
      await run(model, system)
    },
    toString: () => text,
  }
}

export function editLab(
  name: string,
  args: readonly unknown[],
  edit: (lab: ModelLab) => Partial<ModelLab>,
  check: (lab: ModelLab) => boolean = () => true,
): HistoryCommand {
  return command(
    name,
    args,
    ({ lab }) => check(lab),
    (model) => void (model.lab = { ...model.lab, ...edit(model.lab) }),
  )
}

export function editGuest(
  name: string,
  args: readonly [ModelVmid, ...unknown[]],
  edit: (guest: ModelGuest) => Partial<ModelGuest>,
): HistoryCommand {
  const [vmid] = args
  return editLab(
    name,
    args,
    (lab) => ({ guests: lab.guests.map((guest) => (guest.vmid === vmid ? { ...guest, ...edit(guest) } : guest)) }),
    (lab) => findModelGuest(lab, vmid) !== undefined,
  )
}

export const addGuest = (vmid: ModelVmid, node: ModelNode): HistoryCommand =>
  editLab(
    'addGuest',
    [vmid, node],
    ({ guests }) => ({ guests: [...guests, newModelGuest(vmid, node)] }),
    (lab) => (findModelGuest(lab, vmid) ?? findDoomedGuest(lab, vmid)) === undefined,
  )

export const removeGuest = (vmid: ModelVmid): HistoryCommand =>
  editLab(
    'removeGuest',
    [vmid],
    ({ guests }) => ({ guests: guests.filter((guest) => guest.vmid !== vmid) }),
    (lab) => findModelGuest(lab, vmid) !== undefined,
  )

export const moveGuest = (vmid: ModelVmid): HistoryCommand =>
  editGuest('moveGuest', [vmid], ({ node }) => ({ node: otherNode(node) }))

export const renameGuest = (vmid: ModelVmid): HistoryCommand =>
  editGuest('renameGuest', [vmid], ({ name }) => ({ name: guestSlots[vmid].names.find((each) => each !== name) ?? '' }))

const guestChanges = {
  memory: ({ memoryMiB }) => ({ memoryMiB: memoryMiB === 1024 ? 2048 : 1024 }),
  'larger disk': ({ diskGiB }) => ({ diskGiB: diskGiB + 1 }),
  'second disk': ({ hasSecondDisk }) => ({ hasSecondDisk: !hasSecondDisk }),
  'with a restart': ({ hasExtra }) => ({ hasExtra: !hasExtra }),
  'bad option': () => ({ hasBadOption: true }),
} satisfies Record<string, (guest: ModelGuest) => Partial<ModelGuest>>

export const changeGuest = (vmid: ModelVmid, change: keyof typeof guestChanges): HistoryCommand =>
  editGuest('changeGuest', [vmid, change], guestChanges[change])

const serviceChanges = {
  'motd on nodes': ({ motd }) => ({ motd: { on: 'nodes', text: `${motd?.text ?? ''}welcome\n` } }),
  'motd on all': ({ motd }) => ({ motd: { on: 'all', text: `${motd?.text ?? ''}welcome\n` } }),
  'no motd': () => ({ motd: null }),
  hosts: ({ hostsOn }) => ({ hostsOn: hostsOn === 'all' ? 'nodes' : 'all' }),
} satisfies Record<string, (lab: ModelLab) => Partial<ModelLab>>

export const changeService = (change: keyof typeof serviceChanges): HistoryCommand =>
  editLab('changeService', [change], serviceChanges[change])

const mistakes = {
  'failing probe': { hasFailingProbe: true },
  'closed port': { hasClosedPort: true },
  'short retention': { hasShortRetention: true },
} satisfies Record<string, Partial<ModelLab>>

export const makeMistake = (mistake: keyof typeof mistakes): HistoryCommand =>
  editLab('makeMistake', [mistake], () => mistakes[mistake])

export const editFileByHand = (host: ModelNode | ModelVmid): HistoryCommand =>
  command(
    'editFileByHand',
    [host],
    () => true,
    (model, { bench }) => {
      model.wasEditedByHand = true
      const path = join(bench.hosts.folder(typeof host === 'number' ? guestSlots[host].names[0] : host), 'etc/hosts')
      if (existsSync(path)) appendFileSync(path, '192.0.2.99 printer\n')
    },
  )

/** The members on the nodes `down` crash, and those on `changed` get a new file. Deploys the pool first if it is new. */
export const changePool = (changed: readonly ModelNode[], down: readonly ModelNode[]): HistoryCommand =>
  command(
    'changePool',
    [changed, down],
    () => true,
    async (model, system) => {
      const pool = { pve1: 0, pve2: 0, ...model.lab.pool }
      if (model.commits.slice(model.deployed).some((lab) => lab.pool === undefined)) {
        model.lab = { ...model.lab, pool: { ...pool } }
        await deployPending(model, system)
      }

      await settleAndCheck(model, system)
      for (const node of down) setMemberState(system.bench.hosts, node, 'down')
      for (const node of changed) pool[node] += 1
      model.lab = { ...model.lab, pool }
    },
  )

const manualChanges = ['memory', 'migrate', 'stop'] as const

export const editGuestByHand = (vmid: ModelVmid, change: (typeof manualChanges)[number]): HistoryCommand =>
  command(
    'editGuestByHand',
    [vmid, change],
    ({ commits, deployed }) =>
      commits.slice(0, deployed + 1).some((lab) => findModelGuest(lab, vmid) !== undefined) &&
      commits.slice(deployed).every((lab) => findDoomedGuest(lab, vmid) === undefined),
    async (model, system) => {
      model.wasEditedByHand = true
      const node = readClusterState(system.bench.hosts).guests.get(vmid)?.node ?? 'pve1'
      const { tool } = guestSlots[vmid]
      const live = tool === 'pct' ? ['--restart'] : ['--online', '--with-local-disks']
      const args = {
        memory: ['set', vmid, '--memory', 3072],
        migrate: ['migrate', vmid, otherNode(node), ...live],
        stop: ['stop', vmid],
      }[change]
      if (system.bench.type(node, tool, ...args) && change === 'migrate') {
        const committed = model.commits.slice(model.deployed).flatMap((lab) => findModelGuest(lab, vmid)?.node ?? [])
        model.staysWith.set(vmid, committed)
      }
      await settleAndCheck(model, system)
    },
  )

const diskChanges = [
  'detach the second disk',
  'move the second disk',
  'move the first disk and delete its source',
] as const

/** Deploys a second disk first, if the guest has none. Does nothing to a disk that is detached. */
export const editDiskByHand = (vmid: ModelVmid, change: (typeof diskChanges)[number]): HistoryCommand =>
  command(
    'editDiskByHand',
    [vmid, change],
    ({ lab }) => findModelGuest(lab, vmid) !== undefined,
    async (model, system) => {
      if (!model.diskData.has(`${vmid} ${secondDiskKey(vmid)}`)) {
        await editGuest('changeGuest', [vmid, 'second disk'], () => ({ hasSecondDisk: true })).run(model, system)
        await deployPending(model, system)
      }
      await settleAndCheck(model, system)
      const { node = '', settings = {}, isRunning } = readClusterState(system.bench.hosts).guests.get(vmid) ?? {}
      const key = change.includes('first') ? firstDiskKey(vmid) : secondDiskKey(vmid)
      if (settings[key] === undefined) return
      model.wasEditedByHand = true
      const { tool } = guestSlots[vmid]
      const storages = join(system.bench.hosts.folder(node), 'etc/pve/storage.cfg')
      if (!readFileSync(storages, 'utf8').includes('dir: spare'))
        appendFileSync(storages, '\ndir: spare\n\tpath /mnt/spare\n\tcontent images,rootdir\n')
      const storage = settings[key].startsWith('spare:') ? 'local-lvm' : 'spare'
      const move = [...(tool === 'pct' ? ['move-volume'] : ['disk', 'move']), vmid, key, storage]
      const edit = change.startsWith('detach')
        ? ['set', vmid, '--delete', key]
        : [...move, ...(change.includes('delete') ? ['--delete', 1] : [])]
      // A container's disks change only while it is stopped.
      const calls = tool === 'pct' && isRunning === true ? [['stop', vmid], edit, ['start', vmid]] : [edit]
      for (const args of calls)
        if (!system.bench.type(node, tool, ...args)) throw new Error(`${tool} ${args.join(' ')} failed`)
      await settleAndCheck(model, system)
    },
  )

/**
 * What the administrator does if the run fails. "retry" runs the same again without waiting, and "go on" leaves the
 * recovery to a later command or to the end of the history.
 */
const reactions = ['recover', 'retry', 'revert', 'go on'] as const
type Reaction = (typeof reactions)[number]

export const deploy = (flags: DeployerFlags, fault: RunFault | null, reaction: Reaction): HistoryCommand =>
  command(
    'deploy',
    [flags, fault, reaction],
    (model) => model.failed !== null || model.lab !== model.commits.at(-1) || fault === null,
    async (model, system) => {
      await deployAndCheck(model, system, flags, fault)
      if (model.failed !== null && reaction === 'retry') await deployAndCheck(model, system, flags, null)
      await settleAndCheck(model, system)
      const revert = revertCommit()
      if (model.failed !== null && reaction === 'revert' && revert.check(model)) await revert.run(model, system)
      if (reaction !== 'go on') await recover(model, system, flags)
    },
  )

/** Deploys the working tree until a run ends with 0. */
export const deployPending = (model: HistoryModel, system: HistorySystem): Promise<void> =>
  deploy({}, null, 'recover').run(model, system)

/** Discards uncommitted edits, reverts the last commit and deploys that. */
export const revertCommit = (): HistoryCommand =>
  command(
    'revertCommit',
    [],
    ({ commits }) => commits.length > 1,
    async (model, system) => {
      const undoesFailure = model.failed !== null && model.deployed === model.commits.length - 2
      const wasDeployed = model.failed === null && model.deployed === model.commits.length - 1
      model.lab = model.commits.at(-2) ?? model.lab
      await commitLab(model, system)
      if (wasDeployed) await deployRevert(model, system)
      else if (undoesFailure) await deployRepair(model, system, {})
      else await deployAndCheck(model, system, {}, null)
      await settleAndCheck(model, system)
    },
  )

/** Deploys what is pending, lets the administrator change a guest, and pulls that. */
export const editAndPull = (...args: Parameters<typeof editGuestByHand>): HistoryCommand =>
  command(
    'editAndPull',
    args,
    ({ lab }) => findModelGuest(lab, args[0]) !== undefined,
    async (model, system) => {
      await deployPending(model, system)
      await editGuestByHand(...args).run(model, system)
      await pullAndCheck(model, system)
    },
  )

const keysOf = <Key extends string>(values: Record<Key, unknown>) => fc.constantFrom(...(Object.keys(values) as Key[]))
const anyVmid = fc.constantFrom(...vmids)
const anyNode = fc.constantFrom(...nodeNames)
const upTo = (max: number) => fc.integer({ min: 1, max })

const anyCall = fc.oneof(
  fc.record({ among: fc.constant('changing' as const), nth: fc.constantFrom(1, 1, 2, 3) }),
  fc.record({ among: fc.constant('any' as const), nth: upTo(8) }),
)
export const anyFault: fc.Arbitrary<RunFault | null> = fc.oneof(
  fc.constant(null),
  fc
    .tuple(anyCall, fc.constantFrom('fails', 'keeps-failing', 'fails-afterwards'))
    .map(([call, how]) => ({ ...call, how })),
  fc
    .tuple(anyCall, fc.constantFrom(10, 45, 150))
    .map(([call, seconds]) => ({ ...call, how: 'slow', seconds }) as const),
  fc.record({ how: fc.constant('killed' as const), nth: upTo(16), when: fc.constantFrom('before', 'during') }),
)
const anyFlags = fc.constantFrom<DeployerFlags[]>({}, {}, {}, { backupFirst: true }, { postponeRestarts: true })

export const weighted = (weight: number, arbitrary: fc.Arbitrary<HistoryCommand>): fc.Arbitrary<HistoryCommand>[] =>
  Array.from({ length: weight }, () => arbitrary)

export const everydayArbitraries: fc.Arbitrary<HistoryCommand>[] = [
  ...weighted(
    3,
    fc.tuple(anyVmid, anyNode).map((args) => addGuest(...args)),
  ),
  ...weighted(
    4,
    fc.tuple(anyVmid, keysOf(guestChanges)).map((args) => changeGuest(...args)),
  ),
  ...weighted(3, anyVmid.map(moveGuest)),
  ...weighted(3, anyVmid.map(renameGuest)),
  ...weighted(2, anyVmid.map(removeGuest)),
  ...weighted(2, keysOf(serviceChanges).map(changeService)),
  ...weighted(
    2,
    fc.constantFrom('failing probe', 'failing probe', 'closed port', 'closed port', 'short retention').map(makeMistake),
  ),
  ...weighted(
    3,
    fc
      .tuple(fc.subarray([...nodeNames], { minLength: 1 }), fc.subarray([...nodeNames]))
      .map((args) => changePool(...args)),
  ),
  fc.oneof(anyNode, anyVmid).map(editFileByHand),
  fc.tuple(anyVmid, fc.constantFrom(...manualChanges)).map((args) => editGuestByHand(...args)),
  fc.tuple(anyVmid, fc.constantFrom('memory', 'migrate')).map((args) => editAndPull(...args)),
  ...weighted(
    3,
    fc.tuple(anyVmid, fc.constantFrom(...diskChanges)).map((args) => editDiskByHand(...args)),
  ),
  fc.constant(null).map(revertCommit),
  ...weighted(
    6,
    fc.tuple(anyFlags, anyFault, fc.constantFrom(...reactions)).map((args) => deploy(...args)),
  ),
]
