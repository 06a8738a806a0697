/** The operations of `quorate shutdown` and `quorate startup`, and their refusals. The nodes do the work. Pure. */
import { findSwitchOnText } from '../../../../renderers/shared/model/power-program.ts'
import { refused, type FailureError } from '../../failure.ts'
import { typicalTime } from '../../rollout/typical-times.ts'
import type { HostCommandRunner } from '../../hosts/command-runner.ts'
import type { Operation } from '../../hosts/operations/operation.ts'
import { isShuttingDown, isStartingUp, requestOnNode, type NodePowerPlan } from './node-program.ts'
import { findCommonRefusals, listNodesWhere, type PowerSurvey } from './survey-nodes.ts'
import { chooseAction } from '../../hosts/open-work/rules.ts'

export interface PowerPlan {
  readonly operations: readonly Operation<HostCommandRunner>[]
  readonly refusals: readonly FailureError[]
}

export function planShutdown(survey: PowerSurvey): PowerPlan {
  const { lab, plans } = survey
  const nodes = [...plans.keys()]
  // The first nodes may already be off.
  const isEnding = (plan: NodePowerPlan) => isShuttingDown(plan) && plan.phase !== 'joined' && !plan.isOnBattery
  if (listNodesWhere(survey, isEnding).length > 0 && [...plans.values()].every(isShuttingDown))
    return { operations: [], refusals: [] }
  // A node without Proxmox VE goes off as soon as the others do not answer.
  const isDebian = (node: string) => Number(lab.hosts[node]?.platform === 'debian')
  const operations = listNodesWhere(survey, (plan) => !isShuttingDown(plan))
    .toSorted((a, b) => isDebian(a) - isDebian(b))
    .map((node) => ({
      ...createRequest(node, 'shutdown', nodes),
      title: 'shut down its guests and power off',
      done: 'started its shutdown',
      interrupts: [node],
    }))
  return { operations, refusals: [...findCommonRefusals(survey), ...findShutdownRefusals(survey)] }
}

export function planStartup(survey: PowerSurvey): PowerPlan {
  const hasWork = ({ phase, problems }: NodePowerPlan) => phase !== null || Object.keys(problems).length > 0
  const unfinished = listNodesWhere(survey, hasWork)
  const rearming = listNodesWhere(survey, ({ isDisarmedByQuorate }) => isDisarmedByQuorate).slice(0, 1)
  const held = findNodeHeldByMaintenance(survey)
  const operations = (unfinished.length > 0 ? unfinished : rearming)
    .filter((node) => node !== held)
    .map((node) => ({
      ...createRequest(node, 'startup', survey.without),
      title: 'start the guests that were running, and restore HA',
      done: 'started its startup',
    }))
  const busy = listNodesWhere(survey, (plan) => isShuttingDown(plan) && plan.phase !== 'joined').join(', ')
  const next = 'wait until the lab is off, and switch it on; "quorate shutdown --apply" follows the progress'
  const refusals = busy === '' ? [] : [refused('power-blocked', busy, { what: `${busy} is shutting down`, next })]
  // The other nodes go ahead, because the end of the maintenance may have to wait for their startup.
  if (held !== undefined && operations.length === 0) {
    const what = `the remaining guests would start on ${held}, which is in maintenance`
    refusals.push(
      refused('node-in-maintenance', held, { what, next: `run "quorate maintenance end ${held} --apply" first` }),
    )
  }
  return { operations, refusals: [...refusals, ...findCommonRefusals(survey)] }
}

/** A repeated startup would start the guests that the last one has left stopped there. */
function findNodeHeldByMaintenance(survey: PowerSurvey): string | undefined {
  const hasGuestsLeft = ({ phase, problems }: NodePowerPlan) =>
    phase === null && Object.keys(problems).some((key) => key.startsWith('guest '))
  const skipped = survey.openWork.filter((work) => chooseAction(work, { command: 'startup', apply: true }) === 'skip')
  return listNodesWhere(survey, hasGuestsLeft).find((node) => skipped.some(({ hosts }) => hosts.includes(node)))
}

function createRequest(node: string, action: 'shutdown' | 'startup', nodes: readonly string[]) {
  return {
    kind: `request-${action}`,
    subject: node,
    hosts: [node],
    when: 'before-rollout',
    queue: 'nodes',
    // The nodes do the work afterwards. See estimate-power.ts.
    duration: typicalTime('bookkeeping'),
    run: (commands: HostCommandRunner) => requestOnNode(commands, node, action, nodes),
  } as const
}

function findShutdownRefusals(survey: PowerSurvey): readonly FailureError[] {
  const { lab, plans } = survey
  const describeRefusal = (nodes: readonly string[], what: (names: string) => string, next: string) =>
    nodes.length === 0 ? [] : [refused('power-blocked', nodes.join(', '), { what: what(nodes.join(', ')), next })]
  return [
    ...describeRefusal(
      [...plans.keys()].filter((node) => findSwitchOnText(lab, node) === undefined),
      (names) => `the lab does not say how to switch on ${names}`,
      'test the method, and describe it under "switchOn" in services/power.yaml',
    ),
    ...describeRefusal(
      listNodesWhere(survey, (plan) => plan.isRunning && isStartingUp(plan)),
      (names) => `the last startup is still running on ${names}`,
      'run "quorate startup --apply" first',
    ),
    ...describeRefusal(
      listNodesWhere(survey, ({ disarmMode }) => disarmMode === 'freeze').slice(0, 1),
      () => 'HA is disarmed with "freeze", in which it neither stops its guests nor lets them be stopped',
      'run "ha-manager crm-command arm-ha" on a node, and run again',
    ),
    ...[...plans].flatMap(([node, { silentPeers }]) =>
      describeRefusal(
        silentPeers,
        (names) => `${node} cannot ping ${names}, so it could not tell when to power off`,
        `allow ping in the management network, or add --without ${node} and power it off yourself`,
      ),
    ),
  ]
}
