/** Asks every node what a shutdown or a startup would do there. */
import type { Lab } from '../../../../renderers/renderer.ts'
import { refused, type FailureError } from '../../failure.ts'
import type { Session } from '../../hosts/session.ts'
import { mapConcurrently } from '../../map-concurrently.ts'
import type { OpenWork } from '../../hosts/open-work/list.ts'
import { queryPowerPlan, type NodePowerPlan, type NodeWithoutReport } from './node-program.ts'

export interface PowerSurvey {
  readonly lab: Lab
  /** The nodes that the user has named as off. */
  readonly without: readonly string[]
  readonly openWork: readonly OpenWork[]
  readonly plans: ReadonlyMap<string, NodePowerPlan>
  readonly nodesWithoutReport: ReadonlyMap<string, NodeWithoutReport>
}

export async function surveyNodePower(
  session: Session,
  lab: Lab,
  without: readonly string[],
  openWork: readonly OpenWork[],
): Promise<PowerSurvey> {
  const nodes = Object.values(lab.hosts).flatMap(({ name, kind }) =>
    kind === 'node' && !without.includes(name) ? [name] : [],
  )
  const reports = await mapConcurrently(
    nodes,
    async (node) => [node, await queryPowerPlan(session, node, nodes)] as const,
  )
  const [plans, nodesWithoutReport] = [new Map<string, NodePowerPlan>(), new Map<string, NodeWithoutReport>()]
  for (const [node, report] of reports)
    if ('cause' in report) nodesWithoutReport.set(node, report)
    else plans.set(node, report)
  return { lab, without, openWork, plans, nodesWithoutReport }
}

export function listNodesWhere({ plans }: PowerSurvey, matches: (plan: NodePowerPlan) => boolean): readonly string[] {
  return [...plans].flatMap(([node, plan]) => (matches(plan) ? [node] : []))
}

/** What both commands need: every node answers, has quorum, and is not about to lose its power. */
export function findCommonRefusals(survey: PowerSurvey): readonly FailureError[] {
  const { plans, nodesWithoutReport } = survey
  const refusals = [...nodesWithoutReport].map(([node, { cause, why }]) => {
    if (cause === 'not-deployed') {
      const what = `${node} cannot run the program of services/power.yaml: ${why}`
      return refused('power-not-deployed', node, { what, next: 'run "quorate deploy --apply" first' })
    }
    const next =
      plans.size === 0
        ? 'if the lab was shut down, it is off now; otherwise check the network and the nodes'
        : `run again when it answers; if it is off, add --without ${node}`
    return refused('host-unreachable', node, { what: `${node} does not answer: ${why}`, next })
  })
  const onBattery = listNodesWhere(survey, ({ isOnBattery }) => isOnBattery).join(', ')
  if (onBattery !== '') {
    const next = 'the nodes shut down by themselves in time; run again when mains power is back'
    refusals.push(refused('on-battery', onBattery, { what: `the UPS is on battery for ${onBattery}`, next }))
  }
  const withoutQuorum = listNodesWhere(survey, ({ hasQuorum }) => !hasQuorum).join(', ')
  if (withoutQuorum !== '') {
    const next =
      'switch on the other nodes and check their links, because quorate never forces a quorum; then run again'
    refusals.push(
      refused('cluster-not-quorate', withoutQuorum, { what: `there is no quorum on ${withoutQuorum}`, next }),
    )
  }
  const excluded = new Set([...plans.values()].flatMap(({ onlinePeers }) => onlinePeers))
  for (const node of [...excluded].filter((peer) => !plans.has(peer) && !nodesWithoutReport.has(peer))) {
    const what = `${node} is online in the cluster, so it cannot be left out`
    const next = survey.without.includes(node) ? `omit ${node} from --without` : 'add it to the lab, and deploy first'
    refusals.push(refused('power-blocked', node, { what, next }))
  }
  return refusals
}
