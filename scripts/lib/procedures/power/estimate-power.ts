/** Estimates how long the nodes take for a shutdown or a startup. The guests of one stage count once. Pure. */
import {
  addDurations,
  typicalSeconds,
  typicalTime,
  variableTime,
  type DurationEstimate,
} from '../../rollout/typical-times.ts'
import type { NodePowerPlan, PowerCycledGuest } from './node-program.ts'
import { listNodesWhere, type PowerSurvey } from './survey-nodes.ts'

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

function countStages({ plans }: PowerSurvey, isCounted: (guest: PowerCycledGuest) => boolean): number {
  return new Set([...plans.values()].flatMap(({ guests }) => guests.filter(isCounted).map(({ stage }) => stage))).size
}
