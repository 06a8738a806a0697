/** Compares what a run's new and changed guests need with what their nodes have, and with what the same run adds. */
import { basename } from 'node:path/posix'
import type { PlanInput } from '../../engine/operation-kind.ts'
import { reportWarningsOnce } from '../../engine/run.ts'
import type { RolloutState } from '../../engine/step/rollout-state.ts'
import { asFailure, refused } from '../../failure.ts'
import { mapConcurrently } from '../../map-concurrently.ts'
import type { GuestNeeds } from '../../proxmox/guests/needs/list-needs.ts'
import { findUnmetNeeds, type UnmetNeed } from '../../proxmox/guests/needs/unmet-needs.ts'
import type { PveQueryRunner } from '../../proxmox/pvesh.ts'
import { listPlannedChanges } from '../step-writes.ts'
import { describeShortages } from './capacity.ts'
import { findMissingBridges } from './missing-bridges.ts'
import { runsCustomActions } from './run-outlook.ts'
import { surveyGuestNeeds, type AbsentGuests, type NeedFinding, type NeedsSurvey } from './survey.ts'
import { findUsedAddresses } from './used-addresses.ts'

/** Warns about space and memory, and returns the other findings. Asks a node only about what a guest gains. */
export async function checkGuestNeeds(
  input: PlanInput,
  state: RolloutState,
  absent: AbsentGuests,
  commands: PveQueryRunner,
): Promise<readonly NeedFinding[]> {
  const isIdle =
    state.rollout.waves.length === 0 && [...state.facts.values()].every((host) => host.isUncreated !== true)
  // Disposable hosts say nothing about the real nodes.
  if (isIdle || state.target.isRehearsal === true) return []

  const survey = await surveyGuestNeeds(input, state, absent, commands)
  const finders = [findStorageObstacles, findMissingBridges, findUsedAddresses]
  const findings = await mapConcurrently(finders, (find) => find(survey))

  reportWarningsOnce(input.run, await describeShortages(survey))
  return findings.flat()
}

export async function reportNeedFindings({ run, checks }: PlanInput, findings: readonly NeedFinding[]): Promise<void> {
  for (const { guest, verdict, what, next } of findings)
    if (verdict === 'warning') reportWarningsOnce(run, [`${what}; ${next}`])
    else if (verdict === 'unchecked') checks.addUnchecked(`${what}, but the steps may resolve that`)
    else
      await checks.attempt(() => {
        throw refused(verdict, guest, { what, next: `${next}; then deploy again` })
      })
}

async function findStorageObstacles(survey: NeedsSurvey): Promise<readonly NeedFinding[]> {
  const findings: NeedFinding[] = []
  for (const needs of survey.needs)
    try {
      for (const unmet of await findUnmetNeeds(survey.outlook, needs))
        findings.push({ ...unmet, guest: needs.name, verdict: judgeUnmetNeed(survey, needs, unmet) })
    } catch (error) {
      // The same run may repair the storage that makes the query fail. A new guest is checked again before its creation.
      const { code, what } = asFailure(error).failure
      if (code !== 'command-failed') throw error
      const next = `see "pvesm status" on ${needs.node}`
      findings.push({
        guest: needs.name,
        verdict: 'warning',
        what: `the storages of ${needs.name} are unchecked: ${what}`,
        next,
      })
    }
  return findings
}

function judgeUnmetNeed(survey: NeedsSurvey, { creation }: GuestNeeds, unmet: UnmetNeed): NeedFinding['verdict'] {
  const { kind, volume = '' } = unmet
  if (kind === 'offline') return 'warning'
  if (kind === 'unknown-file' || runsCustomActions(survey.state)) return 'unchecked'
  if (kind === 'file' && mayProvideFile(survey, volume)) return 'unchecked'
  if (kind === 'clone' && survey.moving.some(({ vmid }) => vmid === creation?.clone?.source)) return 'unchecked'
  return creation === undefined ? 'storage-unavailable' : 'guest-create-failed'
}

/** Whether a step writes a file of that name, or the creation of another guest may download it. */
function mayProvideFile({ state, needs }: NeedsSurvey, volume: string): boolean {
  if (listPlannedChanges(state.rollout).some(({ path }) => basename(path) === basename(volume))) return true

  return needs.some(({ creation }) => {
    const { template, download } = creation ?? {}
    if (template != null) return volume.startsWith(`${template.storage}:vztmpl/${template.name}_`)
    return download !== undefined && volume.startsWith(`${download.storage}:${download.content}/quorate-`)
  })
}
