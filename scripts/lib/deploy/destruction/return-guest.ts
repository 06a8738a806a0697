/** Brings a destroyed guest back from its final backup, with the code of `restore`. */
import { runsProxmox } from '../../../../renderers/renderer.ts'
import { parseGuestLines } from '../../../../renderers/shared/guests/keys.ts'
import { normalizeGuestConfig } from '../../../../renderers/shared/guests/view.ts'
import type { OrderedGuest } from '../../../../renderers/shared/model/ordered-guest.ts'
import { isLeftOut } from '../../engine/left-out.ts'
import type { DeploymentRun } from '../../engine/run.ts'
import { asFailure, refused, reworded, type FailureError } from '../../failure.ts'
import {
  listFormerlyDestroyedGuests,
  listReturningGuests,
  type FormerlyDestroyedGuest,
} from '../../hosts/open-work/destructions.ts'
import { listOpenWork } from '../../hosts/open-work/list.ts'
import type { LabFacts } from '../../hosts/state/facts.ts'
import type { GuestDestruction, GuestState } from '../../hosts/state/guest-state.ts'
import { formatGuestLabel, isNamedAs } from '../../proxmox/guest-kinds.ts'
import { findAnsweringAddresses } from '../../proxmox/guests/needs/addresses.ts'
import type { RestoreContext } from '../restore/request.ts'
import { planGuestRestore } from '../restore/restore-guests.ts'
import { listNicBridges } from '../../proxmox/guests/needs/nic-addresses.ts'

const pingSeconds = 1

/** Returns the names of those that are part of the run. Throws a FailureError if another guest has taken the VMID of one. */
export function findGuestsToBringBack(run: DeploymentRun, facts: LabFacts): readonly string[] {
  const isIncluded = ({ guest }: FormerlyDestroyedGuest) => !isLeftOut(run, guest.name)
  const isTaken = ({ guest, state, destruction: { currentName, record } }: FormerlyDestroyedGuest) => {
    const isSame = currentName === record.pveName || isNamedAs(currentName, guest.vmid, guest.name)
    return state.kind === 'reappeared' && !isSame
  }

  const taken = listFormerlyDestroyedGuests(facts, run.target).filter(isIncluded).find(isTaken)
  if (taken !== undefined) throw vmidTakenError(taken)
  return listReturningGuests(facts, run)
    .filter(isIncluded)
    .map(({ guest }) => guest.name)
}

export interface GuestReturn {
  /** The ID that the final backup has now. */
  readonly volume: string | undefined
  /** What the restored guest will lack. */
  readonly gaps: readonly string[]
  /** Those of its NICs in the backup. Empty once its disks are restored. */
  readonly bridges: readonly string[]
  /** With `start` false, the guest is left stopped. */
  run(options: { readonly start: boolean }): Promise<void>
}

/** Changes nothing. Throws a FailureError if the guest cannot be restored. */
export async function planReturn(
  run: DeploymentRun,
  facts: LabFacts,
  guest: OrderedGuest,
  state: GuestState,
  { stage, record }: GuestDestruction,
): Promise<GuestReturn> {
  const { name } = guest
  const context = createRestoreContext(run, facts, name)
  const found = { guest, node: state.node, state, destruction: stage === 'destroyed' ? record : undefined }
  const { backup, gaps, operations } = await planGuestRestore(context, found, []).catch((error: unknown) => {
    throw explainRefusal(error, guest, record.backup)
  })

  const view = normalizeGuestConfig(backup?.config.map(({ line }) => line).join('\n') ?? '')
  return {
    volume: backup?.id ?? state.recovery?.backup,
    gaps,
    bridges: listNicBridges(parseGuestLines(view)),
    async run({ start }) {
      for (const operation of operations) {
        if (operation.kind === 'start-restored-guest' && !start) continue
        await operation
          .run(context, () => {})
          .catch((error: unknown) => {
            const now = `${name} is not running yet, its final backup is intact, and the next deployment continues its restore`
            throw reworded(asFailure(error), { now })
          })
      }
    },
  }
}

/** The backup had all of the guest's own disks, and quorate has deleted no others, so neither gaps nor volumes stop it. */
function createRestoreContext(run: DeploymentRun, facts: LabFacts, name: string): RestoreContext {
  return {
    ...run,
    command: 'restore',
    nodes: [...facts.keys()].filter((host) => runsProxmox(run.target.hosts[host])),
    openWork: listOpenWork(facts, run.target),
    beside: [name],
    acceptIncomplete: [name],
    listEarlierNames: () => [],
    reportProgress: (host, detail) => run.report({ kind: 'guest', host, detail }),
  }
}

function explainRefusal(error: unknown, { name, node }: OrderedGuest, backup: string | undefined): unknown {
  const cause = asFailure(error)
  const { code } = cause.failure
  const others = `run "quorate restore ${name} --backup VOLUME --apply"; to start again without the data, give ${name} a new VMID in guests/${name}.yaml`
  const next = `make that backup available, and deploy again; to use another one, ${others}`

  if (code === 'command-failed')
    return reworded(cause, { next: `${cause.failure.next}; if its final backup is damaged, ${others}` })
  if (code !== 'backup-not-found') return cause
  return refused(code, name, {
    what: `${name} was destroyed, and ${node} does not find its final backup ${backup}`,
    next,
  })
}

export async function refuseTakenAddress({ commands }: DeploymentRun, guest: OrderedGuest): Promise<void> {
  const { name, node, addresses } = guest
  const answers = await findAnsweringAddresses(commands, node, addresses, pingSeconds)
  const used = answers.find(({ isRouted }) => !isRouted)
  if (used === undefined) return

  throw refused('address-in-use', name, {
    what: `${name} would be restored with ${used.ip}, but another machine already answers ${node} at that address`,
    next: `write another address in guests/${name}.yaml, or give that machine another one, and deploy again`,
  })
}

function vmidTakenError({
  guest,
  state: { node },
  destruction: { currentName },
}: FormerlyDestroyedGuest): FailureError {
  const { name, vmid } = guest
  const other = currentName === null ? 'an unnamed guest' : `"${currentName}"`
  return refused('guest-conflict', name, {
    what: `${name} was destroyed, and cannot return as ${formatGuestLabel(guest)}, because that VMID belongs to ${other} on ${node}`,
    next: `free VMID ${vmid}, and deploy again; if that guest is ${name}, rename it on ${node}; to start again without the data, give ${name} a new VMID in guests/${name}.yaml`,
  })
}
