/** The simulator's view of a rollout: the planner's steps, each matched with its job. */
import type { Rollout, Step } from '../../../scripts/lib/rollout/rollout.ts'
import type { SimulatorFacts } from './facts.ts'
import type { SimulatorJob } from './job.ts'

export interface SimulatedRun {
  readonly waves: readonly (readonly SimulatedStep[])[]
  /** Errors about jobs that are omitted, repeated, split or invented. */
  readonly faults: readonly string[]
}

export interface SimulatedStep {
  readonly step: Step
  readonly job: SimulatorJob
  /** The jobs of earlier waves. */
  readonly done: ReadonlySet<SimulatorJob>
  /** The other jobs of the same wave. */
  readonly beside: readonly SimulatorJob[]
}

export function matchStepsToJobs(facts: SimulatorFacts, rollout: Rollout): SimulatedRun {
  const open = new Map(facts.jobs.map((job) => [job.key, job]))
  const faults: string[] = []
  const done = new Set<SimulatorJob>()
  const waves: (readonly SimulatedStep[])[] = []
  for (const wave of rollout.waves) {
    const matched = wave.flatMap((step) => {
      const hosts = step.writes.map(({ host }) => host).toSorted()
      const job = open.get(`${step.part}@${hosts.join('+')}`)
      open.delete(job?.key ?? '')
      if (job === undefined) faults.push(`step ${step.id} is no job: ${step.part} on ${hosts.join(', ')}`)
      return job === undefined ? [] : [{ step, job }]
    })
    const jobs = matched.map(({ job }) => job)
    const before = new Set(done)
    waves.push(matched.map((match) => ({ ...match, done: before, beside: jobs.filter((job) => job !== match.job) })))
    for (const job of jobs) done.add(job)
  }
  const steps = waves.flat()
  faults.push(...[...open.keys()].map((key) => `nobody does ${key}`))
  faults.push(
    ...steps
      .filter(({ step, job }) => writtenPaths(step) !== job.paths.join())
      .map(({ step }) => `step ${step.id} does not write what changes`),
  )
  faults.push(
    ...steps
      .filter(({ step, job }) => step.layer !== job.layer)
      .map(({ step, job }) => `step ${step.id} is of layer ${step.layer}, not ${job.layer}`),
  )
  faults.push(...steps.flatMap((simulated) => checkLockstep(simulated)))
  return { waves, faults }
}

/**
 * A lockstep step must stop all its hosts except the active one, and change the active one first. Other steps must stop
 * nothing.
 */
function checkLockstep({ step, job }: SimulatedStep): readonly string[] {
  const { lockstep } = step
  const expected = job.move === null ? null : job.hosts.filter((host) => host !== job.move?.inCharge)
  const stopped = lockstep === undefined ? null : Object.keys(lockstep.stop).toSorted()
  const isSame = expected?.join() === stopped?.join() && job.move?.inCharge === lockstep?.inCharge
  const isLate = lockstep !== undefined && step.writes.slice(1).some(({ host }) => host === lockstep.inCharge)
  return [
    ...(isSame ? [] : [`step ${step.id} stops ${stopped?.join(', ')}; to be stopped are ${expected?.join(', ')}`]),
    ...(isLate ? [`step ${step.id} does not begin with ${lockstep.inCharge}`] : []),
  ]
}

function writtenPaths({ writes }: Step): string {
  return writes
    .flatMap(({ host, changes }) => changes.map(({ path }) => `${host}:${path}`))
    .toSorted()
    .join()
}
