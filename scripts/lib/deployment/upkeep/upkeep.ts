/** Updates and restarts, one host at a time. The first that does not do well stops the run. */
import { FailureError, type Exit, type Failure } from '../../failure.ts'
import { hostsToAsk } from '../state/survey.ts'
import { conditionOf, doOn, writeNote, type Condition } from './condition.ts'
import { demandSpare } from './gate.ts'
import { nothingPending } from './pending.ts'
import { orderOf, planOf, turnOf, whyNoRestart, type Turn } from './plan.ts'
import type { UpkeepRequest } from './request.ts'
import { lacksUpdates, placesOf, survey, versionsOn, type Surveyed } from './survey.ts'
import { BadKernel, finishTurn, openTurn } from './turn.ts'

/** What --json prints. */
export interface UpkeepOutcome {
  readonly format: 1
  readonly lab: string
  /** In the order of their turns. */
  readonly hosts: readonly Turn[]
  readonly failure: Failure | null
  readonly exit: Exit
}

type Turns = Map<string, Turn>

/** Never throws for what hosts do or say. Without `apply` nothing is changed. */
export async function upkeep(request: UpkeepRequest): Promise<UpkeepOutcome> {
  const { target, without } = request
  const hosts = orderOf(
    request,
    hostsToAsk(target).filter((host) => !without.includes(host)),
  )
  const blank = { ...nothingPending, restart: [], notes: [], interrupts: [], groups: [], seconds: 0 }
  const turns: Turns = new Map(hosts.map((host) => [host, { ...blank, host, state: 'unknown' }]))
  const outcome = (failure: Failure | null, exit: Exit): UpkeepOutcome => ({
    format: 1,
    lab: target.lab,
    hosts: [...turns.values()],
    failure,
    exit,
  })
  try {
    await finishOpenTurns(request, turns)
    await takeTurns(request, turns)
    return outcome(null, 0)
  } catch (error) {
    if (!(error instanceof FailureError)) throw error
    const open = [...turns.values()].find(({ state }) => state === 'unfinished')?.host
    const now = `the turn of ${open} is not finished, and its guests may be elsewhere or shut down; no other host is touched before it is`
    const next = `${error.failure.next}; if a new version rejects a file of the lab, correct it and run "quorate deploy --apply --only ${open}" first`
    return outcome(open === undefined ? error.failure : { ...error.failure, where: open, now, next }, error.exit)
  }
}

/** Nodes first: their guests may be shut down. */
async function finishOpenTurns(request: UpkeepRequest, turns: Turns): Promise<void> {
  const isNode = (host: string) => Number(request.lab.hosts[host]?.kind === 'node')
  for (const turn of [...turns.values()].toSorted((a, b) => isNode(b.host) - isNode(a.host))) {
    const { host } = turn
    const { note } = await conditionOf(request, host)
    if (note.turn === undefined) continue
    turns.set(host, { ...turn, state: 'unfinished' })
    if (!request.apply) continue
    request.tell(host, 'goes on with the turn that an earlier run began')
    if (request.fresh) {
      await doOn(request, host, 'fetch')
      await writeNote(request, host, { ...note, kept: request.clock.now() })
    }
    await demandSpare(request, host)
    await finished(request, turns, turn)
  }
}

async function takeTurns(request: UpkeepRequest, turns: Turns): Promise<void> {
  const { clock } = request
  const all = [...(await survey(request, [...turns.keys()]))]
  const planned = planOf(request, all, await placesOf(request), clock.now())
  for (const turn of planned)
    if (turn.state !== 'up-to-date' || turns.get(turn.host)?.state !== 'updated') turns.set(turn.host, turn)
  refuseSources(all)
  refuse(planned)
  if (!request.apply) return
  for (const [index, mine] of all.entries()) {
    const { host, note } = mine
    // Somebody has updated it by hand: the round would wait for it for ever.
    if (mine.packages.length === 0 && note.kept !== undefined)
      await writeNote(request, host, {
        ...note,
        kept: undefined,
        ...(lacksUpdates(mine, mine.held) ? {} : { current: note.kept }),
      })
    if (request.only.length === 0 || request.only.includes(host)) await adjustPin(request, mine)
    if (planned[index]?.state === 'up-to-date') continue
    // Guests have moved since, and time has passed.
    const turn = turnOf(request, mine, all, await placesOf(request), clock.now())
    turns.set(host, turn)
    refuse([turn])
    if (turn.state !== 'pending') continue
    await openTurn(request, host)
    all[index] = { ...mine, ...(await finished(request, turns, turn)), versions: await versionsOn(request, host) }
  }
}

/** For a kernel that was installed, or booted, without quorate. */
async function adjustPin(
  request: UpkeepRequest,
  { host, newKernel, isNewestRunning, pinOwner, canPin }: Surveyed,
): Promise<void> {
  if (newKernel !== null && pinOwner === 'nobody' && canPin) await doOn(request, host, 'pin')
  else if (isNewestRunning && pinOwner === 'quorate') await doOn(request, host, 'keep_kernel')
}

async function finished(request: UpkeepRequest, turns: Turns, turn: Turn): Promise<Condition> {
  const { host } = turn
  turns.set(host, { ...turn, state: 'unfinished' })
  const after = await finishTurn(request, host).catch((error: unknown) => {
    if (error instanceof BadKernel)
      turns.set(host, { ...turn, state: 'updated', restart: [], notes: [], failedKernel: error.kernel })
    throw error
  })
  const postponed = after.restart.length === 0 ? null : whyNoRestart(request, host, after)
  const { restart, keptConfigs, caveats } = after
  const notes = [...(postponed === null ? [] : [postponed]), ...caveats]
  turns.set(host, { ...turn, state: 'updated', restart, notes, ...(keptConfigs.length === 0 ? {} : { keptConfigs }) })
  request.tell(host, 'is updated, and all is healthy')
  return after
}

/** No round begins without these hosts, because they would never get its versions. */
function refuseSources(all: readonly Surveyed[]): void {
  const failures = all.flatMap(({ sourceError }) => sourceError ?? [])
  if (failures[0] === undefined) return
  const hostsWith = (what: string) => failures.filter((each) => each.what === what).map(({ where }) => where)
  const what = [...new Set(failures.map((each) => each.what))].map((each) => `on ${hostsWith(each).join(', ')} ${each}`)
  const next = `${[...new Set(failures.map((each) => each.next))].join('; ')}; then run again`
  throw new FailureError(
    { ...failures[0], what: what.join('; '), where: failures.map(({ where }) => where).join(', '), next },
    4,
  )
}

function refuse(turns: readonly Turn[]): void {
  const [first, ...more] = turns.filter(({ state }) => state === 'refused')
  if (first === undefined) return
  const what = `${first.host} cannot be updated: ${first.notes.join('; ')}`
  const where = [first, ...more].map(({ host }) => host).join(', ')
  throw new FailureError(
    {
      code: 'upkeep-blocked',
      what,
      where,
      now: 'nothing was installed there',
      next: 'fix that, or name the other hosts with --only',
    },
    4,
  )
}
