/** The revert of a deployed commit deploys without an option, apart from the exceptions below. */
import type { Failure } from '../../../scripts/lib/failure.ts'
import { diskGiB, firstDiskKey, readClusterState } from './cluster-state.ts'
import type { HistoryBench } from './history-bench.ts'
import { deployAndCheck, settleAndCheck, type HistoryModel, type HistorySystem } from './history.ts'
import { nodeNames, type ModelLab } from './lab-model.ts'
import { isMemberUp } from './pool.ts'
import { hasMistake, listFailures } from './recovery.ts'

interface Revert {
  /** The lab that the revert restores. */
  readonly lab: ModelLab
  readonly hosts: HistoryBench['hosts']
  /** Whether an administrator has changed a file or a guest since the reverted commit was deployed. */
  readonly wasEditedByHand: boolean
}

interface RevertException {
  /** Begins an item of the list in docs/repair/failed-deployment.md. */
  readonly name: string
  readonly reason: string
  applies(failure: Failure, revert: Revert): boolean
}

export const revertExceptions: readonly RevertException[] = [
  {
    name: 'The commit has enlarged a disk.',
    reason: 'Proxmox VE cannot shrink a disk.',
    applies({ what }, { lab, hosts }) {
      const { guests } = readClusterState(hosts)
      const isSmaller = lab.guests.some(
        ({ vmid, diskGiB: size }) => size < diskGiB(guests.get(vmid)?.settings[firstDiskKey(vmid)]),
      )
      return isSmaller && what.includes('shrink')
    },
  },
  {
    name: 'The revert would delete backups.',
    reason: 'Only a person may give up data.',
    applies: ({ code, next }) => code === 'cluster-config-unsafe' && next.includes('--accept-loss backups@'),
  },
  {
    name: "An update has migrated an application's data.",
    reason: 'Only a person may give up what was written since the update.',
    applies: ({ what }) => /the containers of \S+ are healthy/.test(what),
  },
  {
    name: "An application's data has moved.",
    reason: 'The revert would start it without that data, or on an older copy.',
    applies: ({ code }) => code === 'data-left-behind',
  },
  {
    name: 'The commit has replaced a file with a folder.',
    reason: 'One step cannot empty the folder and write the file.',
    applies: ({ code }) => code === 'path-is-folder',
  },
  {
    name: 'The commit was a repair.',
    reason: 'Its revert is a mistake like any other, and must not take a service down again.',
    applies: (_failure, { lab }) => hasMistake(lab),
  },
  {
    name: 'Someone has changed a host since.',
    reason: 'The revert would overwrite their edit, replace their disk, or start the guest that they have stopped.',
    applies: ({ code }, { wasEditedByHand }) =>
      wasEditedByHand && ['files-drifted', 'hardware-conflict', 'guest-rename-refused'].includes(code),
  },
  {
    name: 'A group cannot spare a member.',
    reason: 'A member that the revert does not change is down, so only a person may interrupt the others.',
    applies: ({ code, next }, { hosts }) =>
      code === 'group-unhealthy' &&
      nodeNames.some((node) => next.startsWith(`repair custom.pool@${node} `) && !isMemberUp(hosts, node)),
  },
]

/** `model.lab` must be the lab from before the last deployed commit. Throws if that does not deploy, unless it is an exception. */
export async function deployRevert(model: HistoryModel, system: HistorySystem): Promise<void> {
  await settleAndCheck(model, system)
  const revert = { lab: model.lab, hosts: system.bench.hosts, wasEditedByHand: model.wasEditedByHand }
  const run = await deployAndCheck(model, system, {}, null)
  if (run.outcome?.exit === 0) return system.count('reverts', 'deployed')

  for (const failure of listFailures(run)) {
    const exception = revertExceptions.find((each) => each.applies(failure, revert))
    if (exception === undefined)
      throw new Error(`the revert of a deployed commit did not deploy. The run printed:\n${run.printed}`)
    system.count('reverts', exception.name)
  }
}
