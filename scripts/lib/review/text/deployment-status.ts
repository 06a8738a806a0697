/** Classifies how a deployment ended, from its outcome or, if it left none, from the command's exit code. */
import type { DeployOutcome } from '../../engine/outcome.ts'
import {
  deploymentFailureHeading,
  formatNothingToDeploy,
  formatHostDeployResultCounts,
  hasChangedAnything,
} from './outcome-text.ts'

/** The available evidence about a finished deployment. */
export interface DeploymentExit {
  /** Null if the run wrote no outcome, because it was aborted or was refused before contacting a host. */
  readonly outcome: DeployOutcome | null
  /** The command's exit code, "skipped" if it was not run, or any other string. Null if unknown. */
  readonly exit: string | null
  /** Full hash of the commit that was being deployed. */
  readonly commit: string | null
  /** Full hash of the head of the main branch when the run began, if known. */
  readonly head?: string | null
}

export interface DeploymentStatus {
  /**
   * The less obvious kinds:
   * - held: the commit would repeat a failed step
   * - superseded: the run of a later commit came first
   * - untouched: no host was contacted
   * - busy: another deployment is running
   * - unknown: the run was aborted
   */
  readonly kind:
    'deployed' | 'nothing' | 'reverted' | 'needs-attention' | 'held' | 'busy' | 'superseded' | 'untouched' | 'unknown'
  /** Contains only fixed wording and numbers, and no untrusted text. */
  readonly description: string
}

/** True if the hosts were deployed or were already up to date. */
export function isDeploymentSuccessful({ kind }: DeploymentStatus): boolean {
  return kind === 'deployed' || kind === 'nothing'
}

/** A run without an outcome counts as unknown, unless it is certain that no host was touched. */
export function classifyDeploymentResult({ outcome, exit, commit, head }: DeploymentExit): DeploymentStatus {
  if (outcome === null) return classifyByExitCode(exit)
  const isBehindHosts = [outcome.failure, ...(outcome.refusals ?? [])].some((each) => each?.code === 'hosts-ahead')
  if (isBehindHosts && (head ?? commit) !== commit)
    return { kind: 'superseded', description: 'skipped: the hosts are ahead of this commit, and main has a later one' }
  if (outcome.held !== undefined) return { kind: 'held', description: deploymentFailureHeading(outcome) }
  if (outcome.exit !== 0) return { kind: kindsByExit[outcome.exit], description: deploymentFailureHeading(outcome) }
  return hasChangedAnything(outcome)
    ? { kind: 'deployed', description: formatHostDeployResultCounts(outcome) }
    : { kind: 'nothing', description: formatNothingToDeploy(outcome.hosts) }
}

const kindsByExit = { 1: 'untouched', 2: 'untouched', 3: 'reverted', 4: 'needs-attention', 5: 'busy' } as const

function classifyByExitCode(exit: string | null): DeploymentStatus {
  if (exit === '1')
    return { kind: 'untouched', description: 'not deployed: the lab has errors, and no host was contacted' }
  if (exit === '2')
    return { kind: 'untouched', description: 'not deployed: the deployment was refused before any host was contacted' }
  if (exit === 'skipped')
    return { kind: 'untouched', description: 'not deployed: the run ended before any host was contacted' }
  const description = 'result unknown: the deployment was interrupted or could not start; see the workflow log'
  return { kind: 'unknown', description }
}
