/** The commands of a history that deploy from another clone, whose commit has "destroy" and is not the lab's newest. */
import * as fc from 'fast-check'
import * as assert from 'uvu/assert'
import { asFailure } from '../../../scripts/lib/failure.ts'
import { readClusterState } from './cluster-state.ts'
import { changeService, command, deploy, deployPending, removeGuest, type HistoryCommand } from './commands.ts'
import { destroyGuest } from './destruction.ts'
import type { HistoryClone } from './history-bench.ts'
import { commitLab, noteRun, settleAndCheck, type HistoryModel, type HistorySystem } from './history.ts'
import { findLosses } from './invariants.ts'
import { findModelGuest, keepDoomedGuests, vmids, type ModelVmid } from './lab-model.ts'
import { findFalseReports } from './report.ts'
import { runDeployer, type DeployerFlags } from './run-deployer.ts'

/** What happens on the main branch after the clone has got the commit with "destroy". */
const sequels = ['reverted', 'destroyed and reverted', 'destroyed, reverted and released'] as const
/** A fetched clone knows the newer commits, but has not merged them. */
const cloneKinds = ['plain', 'fetched', 'shallow'] as const

/** With "released", the guest's file is deleted in the end, so the hosts' files are those of the clone's commit. */
export const deployFromOutdatedClone = (
  vmid: ModelVmid,
  sequel: (typeof sequels)[number],
  kind: (typeof cloneKinds)[number],
  flags: Pick<DeployerFlags, 'at'>,
): HistoryCommand =>
  command(
    'deployFromOutdatedClone',
    [vmid, sequel, kind, flags],
    ({ lab }) => findModelGuest(lab, vmid) !== undefined,
    async (model, system) => {
      await destroyGuest(vmid, sequel !== 'reverted').run(model, system)
      await commitLab(model, system)
      const clone = await system.bench.clone({ isShallow: kind === 'shallow' })

      // The hosts record a commit only if it changes something.
      if (sequel === 'reverted') await changeService('motd on nodes').run(model, system)
      else await deployPending(model, system)
      model.lab = { ...model.lab, ...keepDoomedGuests(model.lab, vmid) }
      await commitLab(model, system)
      if (sequel === 'reverted') model.doomed.delete(vmid)
      await deployPending(model, system)
      if (sequel.endsWith('released')) {
        await removeGuest(vmid).run(model, system)
        await deployPending(model, system)
      }

      if (kind === 'fetched') clone.git('fetch', '--quiet')
      await deployHarmlessly(model, system, clone, flags)
      await deployPending(model, system)
    },
  )

/** A branch that is never merged destroys the guest without a backup, and changes a file. */
export const deployFromBranch = (
  vmid: ModelVmid,
  knows: 'origin/HEAD' | 'origin/main',
  flags: Pick<DeployerFlags, 'at'>,
): HistoryCommand =>
  command(
    'deployFromBranch',
    [vmid, knows, flags],
    ({ lab }) => findModelGuest(lab, vmid) !== undefined,
    async (model, system) => {
      await destroyGuest(vmid, false).run(model, system)
      await changeService('motd on nodes').run(model, system)
      const clone = await system.bench.clone({ isShallow: false })
      if (knows === 'origin/main') clone.git('remote', 'set-head', 'origin', '--delete')
      clone.git('switch', '--quiet', '--create', 'idea')
      await clone.commit(model.lab)
      model.lab = model.commits.at(-1)!

      if (flags.at === undefined) return await assertBranchIsRefused(system, clone)
      await deployHarmlessly(model, system, clone, flags)
      // The main branch lacks the hosts' commit, so it needs the option too.
      await deploy(flags, null, 'recover').run(model, system)
    },
  )

async function assertBranchIsRefused({ bench: { hosts } }: HistorySystem, { lab }: HistoryClone): Promise<void> {
  const before = readClusterState(hosts)
  const ending = await runDeployer({ hosts, lab }, {}, null).then(({ printed }) => printed, asFailure)
  assert.ok(typeof ending !== 'string', `the branch was deployed without --at:\n${JSON.stringify(ending)}`)
  assert.is(ending.failure.code, 'other-branch')
  assert.match(ending.failure.next, '--at')
  assert.equal(readClusterState(hosts), before)
}

/** The run may be refused, and may change files. It must not crash, nor destroy or stop a guest. */
async function deployHarmlessly(
  model: HistoryModel,
  system: HistorySystem,
  { lab }: HistoryClone,
  flags: DeployerFlags,
): Promise<void> {
  const { hosts } = system.bench
  const before = readClusterState(hosts)
  const run = await runDeployer({ hosts, lab }, flags, null)
  noteRun(system, flags, null, run)
  const after = readClusterState(hosts)

  const stopped = [...before.guests].filter(
    ([vmid, old]) => old.isRunning && after.guests.get(vmid)?.isRunning !== true,
  )
  const violations = [
    ...findLosses(before, after, new Map()),
    ...findFalseReports({ ...run, before, after, wasAlone: true, unreported: new Set() }),
    ...stopped.map(([vmid]) => `guest ${vmid} no longer runs`),
    ...(run.printed.includes('a bug in quorate') ? ['the run has crashed'] : []),
  ]
  assert.ok(violations.length === 0, `${violations.join('\n')}\n\nThe run printed:\n${run.printed}`)
  await settleAndCheck(model, system)
}

const anyVmid = fc.constantFrom(...vmids)
const anyFlags = fc.constantFrom<Pick<DeployerFlags, 'at'>[]>({}, { at: 'HEAD' })

const anyOutdatedClone = fc.tuple(anyVmid, fc.constantFrom(...sequels), fc.constantFrom(...cloneKinds), anyFlags)

export const cloneArbitraries: fc.Arbitrary<HistoryCommand>[] = [
  anyOutdatedClone.map((args) => deployFromOutdatedClone(...args)),
  anyOutdatedClone.map((args) => deployFromOutdatedClone(...args)),
  fc.tuple(anyVmid, fc.constantFrom('origin/HEAD', 'origin/main'), anyFlags).map((args) => deployFromBranch(...args)),
]
