/** What every host has pending, in one round of updates. */
import pLimit from 'p-limit'
import { runsProxmox, type PerHost } from '../../../../renderers/renderer.ts'
import { allOf } from '../all-of.ts'
import { liveGuests } from '../cluster/api.ts'
import { printed } from '../host/commands.ts'
import { conditionOf, doOn, pendingOn, writeNote, type Condition } from './condition.ts'
import { nothingPending, type Pending } from './pending.ts'
import type { UpkeepRequest } from './request.ts'

export interface Surveyed extends Condition, Pending {
  readonly host: string
  /** By name, of programs that no package brings. */
  readonly versions: Readonly<Record<string, string>>
}

/** Downloads share the line with the votes. */
const atOnce = 4

/** A round that some host has begun goes on, with the packages that the others have kept. Else a new one begins; with `apply`, all hosts fetch theirs. */
export async function survey(request: UpkeepRequest, hosts: readonly string[]): Promise<readonly Surveyed[]> {
  const limit = pLimit(atOnce)
  const all = await allOf(hosts, (host) => limit(async () => ({ host, ...(await conditionOf(request, host)) })))
  const begun = new Set(all.map(({ note }) => (note.turn === undefined ? note.round : note.kept)))
  const waiting = request.fresh ? [] : all.filter(({ note }) => note.kept !== undefined && begun.has(note.kept))
  const round = request.clock.now()
  const pendingOf = async (each: (typeof all)[number]) => {
    const { host, note } = each
    if (waiting.length > 0) return waiting.includes(each) ? await pendingOn(request, host, 'kept') : nothingPending
    if (!request.apply) return await pendingOn(request, host, 'now')
    // Half of a new round must not pass for the old one.
    if (note.kept !== undefined) await writeNote(request, host, { ...note, kept: undefined })
    await doOn(request, host, 'fetch')
    const pending = await pendingOn(request, host, 'kept')
    const isCurrent = pending.packages.length === 0
    if (isCurrent) await doOn(request, host, 'forget')
    return {
      ...pending,
      note: await writeNote(request, host, {
        ...note,
        ...(isCurrent ? { kept: undefined, current: round } : { kept: round }),
      }),
    }
  }
  return await allOf(all, (each) =>
    limit(async () => ({ ...each, ...(await pendingOf(each)), versions: await versionsOn(request, each.host) })),
  )
}

export async function versionsOn({ commands, programs }: UpkeepRequest, host: string): Promise<Surveyed['versions']> {
  const own = programs.filter(({ hosts }) => hosts.includes(host))
  const said = await allOf(
    own,
    async ({ name, ask }) =>
      [name, printed(host, `asking for the version of ${name}`, await commands.ask(host, ask)).trim()] as const,
  )
  return Object.fromEntries(said)
}

export function isProxmoxNode({ lab }: UpkeepRequest, host: string): boolean {
  return runsProxmox(lab.hosts[host])
}

/** By guest, its node: as the cluster says, and else as the lab does. */
export async function placesOf(request: UpkeepRequest): Promise<PerHost<string>> {
  const { lab, commands, without } = request
  const asked = Object.keys(lab.hosts).find((host) => isProxmoxNode(request, host) && !without.includes(host))
  const live = new Map(
    (asked === undefined ? [] : await liveGuests(commands, asked)).map(({ vmid, node }) => [vmid, node]),
  )
  return Object.fromEntries(
    Object.values(lab.hosts).flatMap(({ name, guest }) =>
      guest === null ? [] : [[name, live.get(guest.vmid) ?? guest.node]],
    ),
  )
}
