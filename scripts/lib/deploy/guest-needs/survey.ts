/** What the checks of the guests' needs are given, and what they report. */
import type { GuestCreationPlan } from '../../../../renderers/renderer.ts'
import type { PlanInput } from '../../engine/operation-kind.ts'
import type { RolloutState } from '../../engine/step/rollout-state.ts'
import type { FailureCode } from '../../failure-codes.ts'
import { isSelectedByOnly } from '../../hosts/host-selection.ts'
import { mapConcurrently } from '../../map-concurrently.ts'
import { listGuestHardwareStates, type GuestHardwareState } from '../../proxmox/guests/hardware-state.ts'
import { listChangeNeeds, listCreationNeeds, type GuestNeeds } from '../../proxmox/guests/needs/list-needs.ts'
import type { NodeOutlook } from '../../proxmox/guests/needs/unmet-needs.ts'
import type { PveQueryRunner } from '../../proxmox/pvesh.ts'
import { changesGuestConfig } from '../step-writes.ts'
import { createRunOutlook } from './run-outlook.ts'

export interface NeedsSurvey {
  readonly state: RolloutState
  readonly outlook: NodeOutlook
  /** Of the guests that the run creates or changes. */
  readonly needs: readonly GuestNeeds[]
  /** The existing guests whose configuration the run changes. */
  readonly changing: readonly GuestHardwareState[]
  /** The guests that migrate before the first step. */
  readonly moving: readonly (GuestHardwareState & { readonly to: string })[]
}

export interface NeedFinding {
  readonly guest: string
  /** A failure code refuses the run. "unchecked" is for what the steps may provide. */
  readonly verdict: FailureCode | 'warning' | 'unchecked'
  readonly what: string
  readonly next: string
  /** The file that the guest cannot get. */
  readonly volume?: string
}

export type AbsentGuests = readonly { readonly host: string; readonly guest: GuestCreationPlan }[]

export async function surveyGuestNeeds(
  { run, earlier }: PlanInput,
  state: RolloutState,
  absent: AbsentGuests,
  commands: PveQueryRunner,
): Promise<NeedsSurvey> {
  const { facts, target, before, rollout } = state
  const outlook = createRunOutlook(run.session, commands, state)

  const steps = rollout.waves.flat()
  const existing = listGuestHardwareStates(facts, target, Object.values(before))
  const isContinued = (name: string) => facts.get(name)?.isUncreated === true && isSelectedByOnly(run, name)
  const changing = existing.filter(
    ({ name, vmid }) => isContinued(name) || steps.some((step) => changesGuestConfig(step, vmid)),
  )

  const hasOperation = (name: string, kind: string) =>
    earlier.some((each) => each.kind === kind && each.subject === name)
  const moving = existing
    .filter(({ name }) => hasOperation(name, 'relocate-guest') && !hasOperation(name, 'migrate-guest'))
    .map((guest) => ({ ...guest, to: target.guests?.[guest.name]?.node ?? guest.node }))
    .filter(({ node, to }) => node !== to)

  const created = await mapConcurrently(absent, async ({ host, guest }) => {
    const others = guest.clone === undefined ? [] : await outlook.listGuests(guest.node)
    return listCreationNeeds(host, guest, others.find(({ vmid }) => vmid === guest.clone?.source)?.view)
  })
  const changed = changing.map((guest) =>
    listChangeNeeds({ ...guest, node: moving.find(({ vmid }) => vmid === guest.vmid)?.to ?? guest.node }),
  )

  const needs = [...created, ...changed].filter(({ node }) => facts.has(node))
  return { state, outlook, needs, changing, moving }
}
