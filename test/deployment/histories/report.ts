/** The report says that a guest was destroyed exactly when it was, in its text and in its JSON. */
import type { DeployOutcome } from '../../../scripts/lib/engine/outcome.ts'
import { formatDeploymentOutcome } from '../../../scripts/lib/review/text/outcome-text.ts'
import type { ClusterState } from './cluster-state.ts'
import { guestSlots, vmids, type ModelVmid } from './lab-model.ts'

export interface ReportedRun {
  /** Null if the deployer was killed. */
  readonly outcome: DeployOutcome | null
  readonly before: ClusterState
  readonly after: ClusterState
  /** False if a killed run may have destroyed a guest in the meantime. */
  readonly wasAlone: boolean
  /** The guests whose destruction an earlier run has begun and not reported. */
  readonly unreported: ReadonlySet<ModelVmid>
}

const isNameOf = (vmid: ModelVmid, name: string) => guestSlots[vmid].names.some((each) => each === name)

/** The name of the file that simulates the backup with this volume ID. */
export const toBackupFileName = (volume: string): string => volume.replace(':backup/', '.')

export function findFalseReports({ outcome, before, after, wasAlone, unreported }: ReportedRun): readonly string[] {
  if (outcome === null) return []
  const text = formatDeploymentOutcome(outcome, true)

  const faults: string[] = []
  for (const vmid of vmids) {
    const fault = (what: string) => faults.push(`the report is wrong: guest ${vmid} ${what}`)
    const inJson = Object.values(outcome.destroyed ?? {}).find((guest) => guest.vmid === vmid)
    const line = new RegExp(`^ +(?:${guestSlots[vmid].names.join('|')}) +destroyed\\b.*`, 'm').exec(text)?.[0]
    const isGone = !after.guests.has(vmid)
    const hasVanished = isGone && before.guests.has(vmid)

    if ((line === undefined) !== (inJson === undefined)) fault('is destroyed in only one of the text and the JSON')
    if (inJson === undefined) {
      if (hasVanished && wasAlone && !isReportedAsUnfinished(outcome, vmid)) fault('is gone, but not reported')
      continue
    }
    if (!isGone) fault('still exists')
    else if (!hasVanished && !unreported.has(vmid)) fault('was gone before the run')
    if (text.includes(`/${vmid}.conf`)) fault('is said to keep its configuration')

    const { backup } = inJson
    if (line?.includes(backup ?? 'no final backup') === false) fault('has another backup in the text')
    if (backup !== undefined && !after.finalBackups.includes(after.backups[toBackupFileName(backup)] ?? ''))
      fault(`has no protected backup ${backup}`)
  }
  return faults
}

/** A call may fail after it has done its work. */
function isReportedAsUnfinished({ operations = [], failure }: DeployOutcome, vmid: ModelVmid): boolean {
  const hasFailed = operations.some(
    ({ kind, subject, outcome }) => kind === 'destroy-guest' && outcome === 'failed' && isNameOf(vmid, subject),
  )
  return hasFailed && /delet|destroy/.test(failure?.now ?? '')
}
