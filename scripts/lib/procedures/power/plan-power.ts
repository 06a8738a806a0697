/** The operations of `shutdown` and `startup`, with their refusals and durations. The nodes do the work. Pure. */
import { findSwitchOnText } from '../../../../renderers/shared/power/power-settings.ts'
import { refused, type FailureError } from '../../failure.ts'
import {
  typicalTime,
  addDurations,
  typicalSeconds,
  variableTime,
  type DurationEstimate,
} from '../../rollout/typical-times.ts'
import { runOrFail, type HostCommandRunner } from '../../hosts/command-runner.ts'
import type { Operation } from '../../hosts/operations/operation.ts'
import { findMaintenanceOf, formatCommandsToDeploy } from '../../hosts/open-work/list.ts'
import { chooseAction } from '../../hosts/open-work/rules.ts'
import {
  isShuttingDown,
  isStartingUp,
  listNodesWhere,
  powerProgram,
  type NodePowerPlan,
  type PowerCycledGuest,
  type PowerSurvey,
} from './node-program.ts'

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
    .map((node) => ({ ...createRequest(node, 'shutdown', nodes), interrupts: [node] }))
  return { operations, refusals: [...findCommonRefusals(survey), ...findShutdownRefusals(survey)] }
}

export function planStartup(survey: PowerSurvey): PowerPlan {
  const hasWork = ({ phase, problems }: NodePowerPlan) => phase !== null || Object.keys(problems).length > 0
  const unfinished = listNodesWhere(survey, hasWork)
  const rearming = listNodesWhere(survey, ({ isDisarmedByQuorate }) => isDisarmedByQuorate).slice(0, 1)
  const held = findNodeHeldByMaintenance(survey)
  const operations = (unfinished.length > 0 ? unfinished : rearming)
    .filter((node) => node !== held)
    .map((node) => createRequest(node, 'startup', survey.without))
  const busy = listNodesWhere(survey, (plan) => isShuttingDown(plan) && plan.phase !== 'joined').join(', ')
  const next = 'wait until the lab is off, and switch it on; "quorate shutdown --apply" follows the progress'
  const refusals = busy === '' ? [] : [refused('power-blocked', busy, { what: `${busy} is shutting down`, next })]
  // The other nodes go ahead, because the end of the maintenance may have to wait for their startup.
  if (held !== undefined && operations.length === 0) {
    const what = `the remaining guests would start on ${held}, which is in maintenance`
    const advice = `run "quorate maintenance end ${held} --apply" first`
    refusals.push(refused('node-in-maintenance', held, { what, next: advice }))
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

const requestTitles = {
  shutdown: 'shut down its guests and power off',
  startup: 'start the guests that were running, and restore HA',
}

/** `nodes` take part in a shutdown, or are not waited for in a startup. It ends once the node's unit has begun. */
function createRequest(node: string, action: 'shutdown' | 'startup', nodes: readonly string[]) {
  return {
    kind: `request-${action}`,
    subject: node,
    title: requestTitles[action],
    done: `started its ${action}`,
    hosts: [node],
    when: 'before-rollout',
    queue: 'nodes',
    // The nodes do the work afterwards. See estimateShutdown and estimateStartup.
    duration: typicalTime('bookkeeping'),
    async run(commands: HostCommandRunner) {
      await runOrFail(commands, node, [...powerProgram, `request-${action}`, ...nodes], `starting the ${action}`)
    },
  } as const
}

function findShutdownRefusals(survey: PowerSurvey): readonly FailureError[] {
  const { lab, plans } = survey
  const refusals: FailureError[] = []
  const addIfAny = (nodes: string, what: string, next: string) => {
    if (nodes !== '') refusals.push(refused('power-blocked', nodes, { what, next }))
  }
  const undescribed = [...plans.keys()].filter((node) => findSwitchOnText(lab, node) === undefined).join(', ')
  const advice = 'test the method, and describe it under "switchOn" in services/power.yaml'
  addIfAny(undescribed, `the lab does not say how to switch on ${undescribed}`, advice)
  const starting = listNodesWhere(survey, (plan) => plan.isRunning && isStartingUp(plan)).join(', ')
  addIfAny(starting, `the last startup is still running on ${starting}`, 'run "quorate startup --apply" first')
  const [frozen = ''] = listNodesWhere(survey, ({ disarmMode }) => disarmMode === 'freeze')
  const freeze = 'HA is disarmed with "freeze", in which it neither stops its guests nor lets them be stopped'
  addIfAny(frozen, freeze, 'run "ha-manager crm-command arm-ha" on a node, and run again')
  for (const [node, { silentPeers }] of plans) {
    const silent = silentPeers.join(', ')
    const next = `allow ping in the management network, or add --without ${node} and power it off yourself`
    addIfAny(silent, `${node} cannot ping ${silent}, so it could not tell when to power off`, next)
  }
  return refusals
}

/** What both commands need: every node answers, has quorum, and is not about to lose its power. */
function findCommonRefusals(survey: PowerSurvey): readonly FailureError[] {
  const { plans, nodesWithoutReport, openWork } = survey
  const refusals = [...nodesWithoutReport].map(([node, { cause, why }]) => {
    if (cause === 'not-deployed') {
      const what = `${node} cannot run the program of services/power.yaml: ${why}`
      return refused('power-not-deployed', node, { what, next: `first run ${formatCommandsToDeploy(openWork, node)}` })
    }
    const hint = findMaintenanceOf(openWork, node)?.what ?? 'run again when it answers'
    const next =
      plans.size === 0
        ? 'if the lab was shut down, it is off now; otherwise check the network and the nodes'
        : `${hint}; if it is off, add --without ${node}`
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
    const what = `there is no quorum on ${withoutQuorum}`
    refusals.push(refused('cluster-not-quorate', withoutQuorum, { what, next }))
  }
  const excluded = new Set([...plans.values()].flatMap(({ onlinePeers }) => onlinePeers))
  for (const node of [...excluded].filter((peer) => !plans.has(peer) && !nodesWithoutReport.has(peer))) {
    const what = `${node} is online in the cluster, so it cannot be left out`
    const next = survey.without.includes(node) ? `omit ${node} from --without` : 'add it to the lab, and deploy first'
    refusals.push(refused('power-blocked', node, { what, next }))
  }
  return refusals
}

export function estimateShutdown(survey: PowerSurvey): DurationEstimate {
  const isReplicating = ({ guests, onlinePeers }: NodePowerPlan) =>
    onlinePeers.length > 0 && guests.some(({ isRunning }) => isRunning)
  return addDurations([
    variableTime('running-task', ...listNodesWhere(survey, ({ tasks }) => tasks.length > 0)),
    usesHa(survey) && typicalTime('haRequest'),
    { seconds: countStages(survey, ({ isRunning }) => isRunning) * typicalSeconds.stopGuests },
    variableTime('replication', ...listNodesWhere(survey, isReplicating)),
    typicalTime('powerOffNode'),
  ])
}

export function estimateStartup(survey: PowerSurvey): DurationEstimate {
  return addDurations([
    variableTime('ceph-recovery', ...listNodesWhere(survey, ({ hasOsds }) => hasOsds)),
    { seconds: countStages(survey, ({ isRunning }) => !isRunning) * typicalSeconds.startGuests },
    typicalTime(usesHa(survey) ? 'haRequest' : 'hostCommands'),
  ])
}

function usesHa(survey: PowerSurvey): boolean {
  return listNodesWhere(survey, ({ hasHaGuests }) => hasHaGuests).length > 0
}

/** The guests of one stage count once. */
function countStages({ plans }: PowerSurvey, isCounted: (guest: PowerCycledGuest) => boolean): number {
  return new Set([...plans.values()].flatMap(({ guests }) => guests.filter(isCounted).map(({ stage }) => stage))).size
}
