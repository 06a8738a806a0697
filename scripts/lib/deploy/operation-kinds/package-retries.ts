/**
 * The second attempt to switch a host's package sources and install its packages. It follows the steps that may correct
 * what made the first attempt fail, and precedes the steps that need the packages.
 */
import { FailureError } from '../../failure.ts'
import type { Step } from '../../rollout/rollout.ts'
import { setProxmoxRepository } from '../../hosts/client/packages.ts'
import { estimatePackageInstall } from '../../hosts/operations/durations.ts'
import { installMissingPackages } from '../../hosts/packages/install-packages.ts'
import type { DeployContext, DeployOperation, OperationKind, PlanInput } from '../../engine/operation-kind.ts'
import type { DeploymentRun } from '../../engine/run.ts'
import type { HostFacts } from '../../hosts/state/facts.ts'
import { findPartsAwaitingPackages } from '../retried-work.ts'
import { inspectHostsConcurrently } from '../../hosts/state/survey.ts'
import { refuseHostsNotReadyToDeploy } from '../../hosts/state/readiness.ts'

export const packageRetries: OperationKind = {
  plan: (input) =>
    [...planPackageRetries(input)].map(([host, steps]): DeployOperation => ({
      kind: 'retry-packages',
      subject: host,
      title: 'install its packages, if the first attempt fails',
      done: 'installed its packages at the second attempt',
      hosts: [],
      ...(steps.length === 0 ? { when: 'after-rollout' } : { when: 'before-step', steps }),
      queue: 'retried packages',
      duration: estimatePackageInstall(host),
      run: (context) => retryInstallation(context, host),
    })),
}

/** By host, the steps that wait for the second attempt. A host has none unless a step runs between the two attempts. */
export function planPackageRetries({
  run,
  facts,
  state,
}: Pick<PlanInput, 'run' | 'facts' | 'state'>): ReadonlyMap<string, readonly number[]> {
  const waves = state?.rollout.waves ?? []
  if (waves.length === 0) return new Map()
  const changes = waves.flat().flatMap(({ writes }) => writes.flatMap((write) => write.changes))
  const retries = [...findPartsAwaitingPackages(run, facts, changes)].flatMap(([host, parts]) => {
    const writesToHost = ({ writes }: Step) => writes.some((write) => write.host === host)
    const waits = (step: Step) => writesToHost(step) && parts.includes(step.part)
    const first = waves.findIndex((wave) => wave.some(waits))
    const earlier = (first === -1 ? waves : waves.slice(0, first)).flat()
    // A new guest has its first attempt right before its first step.
    const isUseful = facts.get(host)?.isUncreated === true ? earlier.some(writesToHost) : earlier.length > 0
    return isUseful ? [[host, waves.flat().flatMap((step) => (waits(step) ? [step.id] : []))] as const] : []
  })
  return new Map(retries)
}

/** Reports the failure of a first attempt instead of throwing it, if a second attempt is planned. */
export async function awaitFirstAttempt<Result>(
  { report }: Pick<DeploymentRun, 'report'>,
  attempt: Promise<Result>,
  isRetried: boolean,
): Promise<Result | 'nothing-to-do'> {
  const retryable = ['package-sources-failed', 'package-install-failed', 'package-plan-refused', 'host-refused']
  try {
    return await attempt
  } catch (error) {
    if (!isRetried || !(error instanceof FailureError) || !retryable.includes(error.failure.code)) throw error
    report({ kind: 'waiting', detail: `${error.failure.what}; trying again after the steps that may correct this` })
    return 'nothing-to-do'
  }
}

async function retryInstallation({ run, state }: DeployContext, host: string): ReturnType<DeployOperation['run']> {
  const repository = run.target.repositories?.[host]
  const mustSwitch = repository !== undefined && state.facts.get(host)?.repositoryFiles !== undefined
  if (mustSwitch) await setProxmoxRepository(run.session, host, repository)
  const installed = await installMissingPackages(run, run.target, host)
  if (installed === null)
    return mustSwitch ? { done: `switched to the ${repository} repositories`, hosts: [host] } : 'nothing-to-do'
  run.progress.installed.push(installed)
  const inspection = await inspectHostsConcurrently(run.session, state.target, [host])
  refuseHostsNotReadyToDeploy(inspection, state.target, [])
  const { missing, heldBack = [], units } = inspection.facts.get(host) as HostFacts
  return {
    hosts: [host],
    update(context) {
      // The files keep the state that the plan saw, because the steps detect edits by it.
      const { units: _, ...planned } = context.state.facts.get(host) as HostFacts
      const fact = { ...planned, missing, heldBack, ...(units !== undefined && { units }) }
      return { ...context, state: { ...context.state, facts: new Map([...context.state.facts, [host, fact]]) } }
    },
  }
}
