/** Whether the newest backup of a guest can be restored, boots and serves. */
import type { Host } from '../../../../renderers/renderer.ts'
import type { Rendering } from '../../bundle/rendering.ts'
import { FailureError, type Failure } from '../../failure.ts'
import { liveGuests, type LiveGuest } from '../cluster/api.ts'
import type { Workplace } from '../run/lease/locked.ts'
import { markPrefix, remove, restore, startAlone, toolOf } from './copy.ts'
import { findBackup } from './find-backup.ts'
import { probeCopy } from './probe-copy.ts'

export interface RestoreRequest extends Workplace {
  readonly target: Rendering
  readonly apply: boolean
  /** Random, new for every run. */
  readonly token: string
  tell(host: string, detail: string): void
}

export interface Restored {
  readonly guest: string
  /** Null where none was found that there is room for. */
  readonly backup: string | null
  /** What the copy was asked, and passed. Empty without `apply`. */
  readonly passed: readonly string[]
  /** Probes that were not run, because the VM has no guest agent; may be empty. Absent for all other guests. */
  readonly skipped?: readonly string[]
  readonly failure: Failure | null
}

/** Far from the numbers that people give, and that Proxmox VE offers. */
const firstNumber = 900_000_000

export async function restoreTest(request: RestoreRequest, host: Host): Promise<Restored> {
  const { commands, target, tell } = request
  let result: Restored = { guest: host.name, backup: null, passed: [], failure: null }
  try {
    const all = await liveGuests(commands, host.guest?.node ?? '')
    const guest = originalOf(host, all, target)
    const backup = await findBackup(commands, guest)
    result = { ...result, backup: backup.volume }
    if (backup.offline.length > 0)
      tell(host.name, `${backup.offline.join(', ')} is offline, and may have a newer backup`)
    if (!request.apply) return result
    const taken = new Set(all.map(({ vmid }) => vmid))
    const copy = { ...guest, vmid: firstNumber, mark: `${markPrefix}${request.token}` }
    while (taken.has(copy.vmid)) copy.vmid += 1
    tell(host.name, `${backup.volume} is restored as guest ${copy.vmid} on ${copy.node}`)
    try {
      await restore(commands, copy, backup)
      await startAlone(commands, copy)
      tell(host.name, 'its copy runs, without a network')
      return { ...result, ...(await probeCopy(request, copy, host, target.hosts[host.name]?.parts ?? [])) }
    } finally {
      await remove(commands, copy)
    }
  } catch (error) {
    if (!(error instanceof FailureError) || error.exit === 5) throw error
    return { ...result, failure: error.failure }
  }
}

function originalOf(host: Host, all: readonly LiveGuest[], { hosts }: Rendering): LiveGuest {
  const now = 'nothing was restored'
  const left = all.find(({ tags }) => tags.some((tag) => tag.startsWith(markPrefix)))
  if (left !== undefined) {
    const next = `if nobody needs it: ${toolOf(left)} stop ${left.vmid}; ${toolOf(left)} destroy ${left.vmid}`
    throw new FailureError(
      {
        code: 'restore-unsafe',
        what: `guest ${left.vmid} is a copy that an earlier test left`,
        where: left.node,
        now,
        next,
      },
      4,
    )
  }
  const guest = all.find(({ vmid, node }) => vmid === host.guest?.vmid && hosts[node]?.kind === 'node')
  if (guest !== undefined) return guest
  throw new FailureError(
    {
      code: 'guest-missing',
      what: `no node of the lab has ${host.name}`,
      where: host.name,
      now,
      next: 'see "quorate status"',
    },
    4,
  )
}
