/** Collects the locations in the lab where the impact of failures can be reduced. */
import type { Finding } from '../../../renderers/renderer.ts'
import type { Problem } from '../definition/problem.ts'
import type { FailureImpact } from './failure-impact.ts'

export interface FaultToleranceSuggestions {
  /** Each single point of failure, with the way to remove it. */
  readonly fixes: readonly Problem[]
  /** Why the guests of a single failed node cannot, or might not, be started on another node. */
  readonly failoverProblems: readonly Problem[]
  /** Why a node loses quorum when its link to another node fails. */
  readonly linkProblems: readonly Problem[]
}

/** Lists each fix once, however many failures it addresses. `locate` resolves a finding to its file and line. */
export function collectFaultToleranceSuggestions(
  impacts: readonly FailureImpact[],
  locate: (finding: Finding) => Problem,
): FaultToleranceSuggestions {
  const singleFailures = impacts.filter(({ kind }) => kind !== 'two-nodes' && kind !== 'line')
  const linkFailures = impacts.filter(({ kind }) => kind === 'line')
  const failoverProblems = singleFailures.flatMap(({ restarts }) => restarts.flatMap(({ fix }) => fix ?? []))
  const locateUnique = (findings: readonly Finding[]) => {
    const problems = findings.map(locate)
    return [
      ...new Map(problems.map((problem) => [`${problem.file}:${problem.line} ${problem.message}`, problem])).values(),
    ]
  }
  return {
    fixes: locateUnique(singleFailures.flatMap(({ fixes }) => fixes)),
    failoverProblems: locateUnique(failoverProblems),
    linkProblems: locateUnique(linkFailures.flatMap(({ fixes }) => fixes)),
  }
}
