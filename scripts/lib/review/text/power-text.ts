/** The plans and results of `quorate shutdown` and `quorate startup`, for terminals. */
import { findSwitchOnText } from '../../../../renderers/shared/model/power-program.ts'
import { sanitizeForDisplay } from '../../definition/display-value.ts'
import type { PowerCycledGuest, PowerSurvey } from '../../procedures/power/node-program.ts'
import type { NodePowerResult } from '../../procedures/power/follow-nodes.ts'
import { groupByKey, unique } from '../../../../renderers/shared/collections.ts'
import { formatRoundedSeconds } from '../step-numbers.ts'

export function formatShutdownPlan(survey: PowerSurvey): string {
  const { lab, plans } = survey
  const all = [...plans.values()]
  const tasks = [...plans].flatMap(([node, plan]) => plan.tasks.map((task) => `${task} on ${node}`))
  const checks = unique(all.flatMap(({ cephChecks }) => cephChecks ?? ['no answer']))
  const stages = listStages(survey, ({ isRunning }) => isRunning).toReversed()
  const steps = [
    tasks.length > 0 && `wait up to an hour for ${tasks.join(', ')}`,
    all.some(({ hasOsds }) => hasOsds) && "set noout on Ceph's OSDs",
    all.some(({ hasHaGuests }) => hasHaGuests) &&
      (all.every(({ canDisarm, hasHaGuests }) => canDisarm || !hasHaGuests)
        ? 'disarm HA'
        : 'record the states of the HA guests; HA cannot be disarmed, so its services stop after the guests'),
    ...stages.map((guests) => {
      const seconds = Math.max(...guests.map(({ timeoutSeconds }) => timeoutSeconds))
      return `shut down ${listNames(guests)} (by force after up to ${formatRoundedSeconds(seconds)})`
    }),
    stages.length > 0 &&
      all.some(({ onlinePeers }) => onlinePeers.length > 0) &&
      'run their replication jobs once more',
    `power off ${[...plans.keys()].join(', ')}`,
  ]
  return formatLines([
    `To shut down ${lab.name}, the nodes will:`,
    ...numberSteps(steps),
    ...(checks.length === 0
      ? []
      : ['', `warning: Ceph is not healthy (${checks.join(', ')}), and may not be ready after the start`]),
    '',
    'The guests start by themselves once the nodes are on. quorate cannot switch the nodes on, so you will need:',
    ...[...plans.keys()].map((node) => `  ${node}: ${findSwitchOnText(lab, node) ?? 'not stated'}`),
  ])
}

export function formatStartupPlan(survey: PowerSurvey): string {
  const { lab, plans, without } = survey
  const fencing =
    without.length === 0 ? '' : `, which recovers the HA guests of ${without.join(', ')} from their replicas`
  const all = [...plans.values()]
  const steps = [
    all.some(({ hasOsds }) => hasOsds) && 'wait for Ceph, and unset the noout that the shutdown has set',
    ...listStages(survey, ({ isRunning }) => !isRunning).map((guests) => `start ${listNames(guests)}`),
    all.some(({ isDisarmedByQuorate }) => isDisarmedByQuorate)
      ? `arm HA${fencing}`
      : `restore the HA states and services that the shutdown has changed${fencing}`,
  ]
  return formatLines([`To start ${lab.name}, the nodes will:`, ...numberSteps(steps)])
}

const stateWords: Readonly<Record<NodePowerResult['state'], string>> = {
  unchanged: 'unchanged',
  off: 'has stopped its guests, and no longer answers',
  continuing: 'out of contact, as expected; it continues by itself',
  started: 'started',
  unfinished: 'unfinished',
  unknown: 'out of contact',
}

export function formatPowerResults(nodes: readonly NodePowerResult[]): string {
  const width = Math.max(...nodes.map(({ node }) => node.length))
  return formatLines(nodes.map(({ node, state }) => `${node.padEnd(width)}  ${stateWords[state]}`))
}

/** In the order in which they start. */
function listStages({ plans }: PowerSurvey, isListed: (guest: PowerCycledGuest) => boolean) {
  const guests = [...plans.values()].flatMap((plan) => plan.guests.filter(isListed))
  return [
    ...groupByKey(
      guests.toSorted((a, b) => a.stage - b.stage),
      ({ stage }) => String(stage),
    ).values(),
  ]
}

function listNames(guests: readonly PowerCycledGuest[]): string {
  return guests.map(({ name }) => name).join(', ')
}

function numberSteps(steps: readonly (string | false)[]): readonly string[] {
  return steps.filter((step) => step !== false).map((step, index) => `  ${index + 1}. ${step}`)
}

function formatLines(lines: readonly string[]): string {
  return `${lines.map(sanitizeForDisplay).join('\n')}\n`
}
