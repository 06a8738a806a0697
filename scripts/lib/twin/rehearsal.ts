/** A rehearsal: the base revision on bare machines, then the change, with everything watched that a user or a quorum depends on. */
import { setTimeout as sleep } from 'node:timers/promises'
import { FailureError } from '../failure.ts'
import { killInTurn } from './faults/damage.ts'
import { reportOf } from './findings.ts'
import type { RehearsalReport } from './report.ts'
import type { RehearsalRequest, Tell } from './request.ts'
import { roundsOf } from './rounds.ts'
import { excused, watchLoad } from './sampling/load.ts'
import { startSampling } from './sampling/sample-addresses-and-groups.ts'
import { deployBase, openContext, wakeBase } from './rehearsal-context.ts'

/** How long everything is watched before the rollout. Milliseconds. */
const quietMs = 3000

/** Expects namespaces of its own for network, mounts and processes. Throws a FailureError where the twin cannot be built or the base deployed. */
export async function rehearse(request: RehearsalRequest, tell: Tell): Promise<RehearsalReport> {
  const { wiring, before } = request
  const started = performance.now()
  const since = (moment: number) => Math.round((performance.now() - moment) / 100) / 10
  const context = await openContext(request, tell)
  const { twin, nodes, groups, stage } = context
  const load = watchLoad()
  try {
    stage(`booting ${nodes.length} nodes`)
    await twin.startNodes(nodes).catch(context.blame)
    const boot = since(started)
    const isBare = Object.values(before.hosts).every(({ parts }) => parts.length === 0)
    const deploying = performance.now()
    if (context.hasBase) await wakeBase(context).catch(context.blame)
    else if (!isBare) await deployBase(context)
    const base = isBare ? 0 : since(deploying)

    const visitor = [...request.quorate, 'rehearse-part', 'visitor']
    const sampling = startSampling({ twin, wiring, groups: isBare ? [] : groups, visitor })
    await sleep(quietMs)
    stage(isBare ? 'rolling out on bare nodes' : 'rolling out the change')
    const rolling = performance.now()
    const all = await roundsOf(context, request.faults, isBare, sampling.resume)
    const rollout = since(rolling)
    const isSound =
      !isBare &&
      all.rounds.every(
        ({ rolled: { outcome, struck }, unwell }) => outcome?.exit === 0 && struck === null && unwell === null,
      )
    const killed = isSound ? await killInTurn(context, sampling.resume, request.eachNode) : []
    stage('counting')
    const busy = await load.whatWaited(twin, askedForLoad(request))
    const sampled = await sampling.stop()
    const seconds = { boot, base, rollout, total: since(started) }
    const { refusedLines } = twin
    return reportOf(request, { ...all, killed, sampled, groups, refusedLines, busy, isBare, seconds })
  } catch (error) {
    throw explained(error, await load.whatWaited(twin, askedForLoad(request)))
  } finally {
    load.stop()
    if (!request.keep) await twin.close()
  }
}

/** One that stood still on purpose says that it got no processor, too. */
function askedForLoad({ wiring, faults }: RehearsalRequest): readonly string[] {
  return faults.some(({ name }) => name === 'node-frozen') ? [] : wiring.nodes.map(({ name }) => name)
}

function explained(error: unknown, busy: string | null): unknown {
  if (busy === null || !(error instanceof FailureError)) return error
  const { failure, exit } = error
  const [first = '', ...found] = excused([failure.what], busy)
  return new FailureError({ ...failure, what: first, now: `${found.join('')}; ${failure.now}` }, exit, { cause: error })
}
