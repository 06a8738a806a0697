/** What every host has pending, in one round of updates. */
import pLimit from 'p-limit'
import { runsProxmox, type PerHost } from '../../../../renderers/renderer.ts'
import type { Failure } from '../../failure.ts'
import { allOf } from '../all-of.ts'
import { liveGuests } from '../cluster/api.ts'
import { printed } from '../host/commands.ts'
import { conditionOf, doOn, pendingOn, SourceError, writeNote, type Condition } from './condition.ts'
import { checkNicNames } from './nic-names.ts'
import { mayRenameNics, nothingPending, type Pending } from './pending.ts'
import type { UpkeepRequest } from './request.ts'

export interface Surveyed extends Condition, Pending {
  readonly host: string
  /** By name, of programs that no package brings. */
  readonly versions: Readonly<Record<string, string>>
  /** About NICs that may be renamed. */
  readonly warnings: readonly string[]
  /** Set if it cannot read one of its package sources. */
  readonly sourceError?: Failure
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
  const pendingOf = async (each: (typeof all)[number]): Promise<Pending & Partial<Surveyed>> => {
    const { host, note } = each
    if (waiting.includes(each)) return await pendingOn(request, host, 'kept')
    if (waiting.length > 0) return { ...nothingPending, ...(note.held === undefined ? {} : { held: note.held }) }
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
        held: pending.held?.slice(0, 50),
        kept: isCurrent ? undefined : round,
        ...(isCurrent && !lacksUpdates(each, pending.held) ? { current: round } : {}),
      }),
    }
  }
  const surveyOne = async (each: (typeof all)[number]): Promise<Surveyed> => {
    const pending = await pendingOf(each).catch((error: unknown) => {
      if (error instanceof SourceError) return { ...nothingPending, sourceError: error.failure }
      throw error
    })
    const warnings = mayRenameNics(pending) || each.newKernel !== null ? await checkNicNames(request, each.host) : []
    return { ...each, ...pending, warnings, versions: await versionsOn(request, each.host) }
  }
  return await allOf(all, (each) => limit(surveyOne, each))
}

/** Whether a host still lacks updates that matter once apt has nothing more to do. */
export function lacksUpdates({ caveats }: Condition, held: Pending['held'] = []): boolean {
  return caveats.length > 0 || held.some(({ security }) => security)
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
