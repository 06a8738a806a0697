/** The plans and results of `quorate shutdown` and `quorate startup`, for terminals. */
import { findSwitchOnText } from '../../../../renderers/shared/power/power-settings.ts'
import { sanitizeForDisplay } from '../../../../renderers/shared/display-value.ts'
import type { PowerCycledGuest, PowerSurvey } from '../../procedures/power/node-program.ts'
import type { NodePowerResult } from '../../procedures/power/follow-nodes.ts'
import { unique } from '../../../../renderers/shared/collections.ts'
import { alignPairs } from '../lists.ts'
import { formatRoundedSeconds } from './duration-text.ts'

export function listShutdownWarnings({ plans }: PowerSurvey): readonly string[] {
  const checks = unique([...plans.values()].flatMap(({ cephChecks }) => cephChecks ?? ['no answer']))
  return checks.length === 0 ? [] : [`Ceph is not healthy (${checks.join(', ')}), and may not be ready after the start`]
}

export function formatShutdownPlan(survey: PowerSurvey): string {
  const { lab, plans } = survey
  const all = [...plans.values()]
  const tasks = [...plans].flatMap(([node, plan]) => plan.tasks.map((task) => `${task} on ${node}`))
  const stages = listStages(survey, ({ isRunning }) => isRunning).toReversed()
  const steps = tasks.length === 0 ? [] : [`wait up to an hour for ${tasks.join(', ')}`]
  if (all.some(({ hasOsds }) => hasOsds)) steps.push("set noout on Ceph's OSDs")
  if (all.some(({ canDisarm, hasHaGuests }) => hasHaGuests && !canDisarm))
    steps.push('record the states of the HA guests; HA cannot be disarmed, so its services stop after the guests')
  else if (all.some(({ hasHaGuests }) => hasHaGuests)) steps.push('disarm HA')
  for (const guests of stages) {
    const seconds = Math.max(...guests.map(({ timeoutSeconds }) => timeoutSeconds))
    steps.push(`shut down ${listNames(guests)} (by force after up to ${formatRoundedSeconds(seconds)})`)
  }
  if (stages.length > 0 && all.some(({ onlinePeers }) => onlinePeers.length > 0))
    steps.push('run their replication jobs once more')
  steps.push(`power off ${[...plans.keys()].join(', ')}`)
  const lines = [`To shut down ${lab.name}, the nodes will:`, ...numberSteps(steps), '']
  for (const warning of listShutdownWarnings(survey)) lines.push(`warning: ${warning}`, '')
  lines.push(
    'The guests start by themselves once the nodes are on. quorate cannot switch the nodes on, so you will need:',
  )
  for (const node of plans.keys()) lines.push(`  ${node}: ${findSwitchOnText(lab, node) ?? 'not stated'}`)
  return formatLines(lines)
}

export function formatStartupPlan(survey: PowerSurvey): string {
  const { lab, plans, without } = survey
  const fencing =
    without.length === 0 ? '' : `, which recovers the HA guests of ${without.join(', ')} from their replicas`
  const all = [...plans.values()]
  const steps: string[] = []
  if (all.some(({ hasOsds }) => hasOsds)) steps.push('wait for Ceph, and unset the noout that the shutdown has set')
  for (const guests of listStages(survey, ({ isRunning }) => !isRunning)) steps.push(`start ${listNames(guests)}`)
  if (all.some(({ isDisarmedByQuorate }) => isDisarmedByQuorate)) steps.push(`arm HA${fencing}`)
  else steps.push(`restore the HA states and services that the shutdown has changed${fencing}`)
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
  return formatLines(alignPairs(nodes.map(({ node, state }) => [node, stateWords[state]])))
}

/** In the order in which they start. */
function listStages({ plans }: PowerSurvey, isListed: (guest: PowerCycledGuest) => boolean) {
  const guests = [...plans.values()].flatMap((plan) => plan.guests.filter(isListed))
  const sorted = guests.toSorted((a, b) => a.stage - b.stage)
  return [...Map.groupBy(sorted, ({ stage }) => stage).values()]
}

function listNames(guests: readonly PowerCycledGuest[]): string {
  return guests.map(({ name }) => name).join(', ')
}

function numberSteps(steps: readonly string[]): readonly string[] {
  return steps.map((step, index) => `  ${index + 1}. ${step}`)
}

function formatLines(lines: readonly string[]): string {
  return `${lines.map(sanitizeForDisplay).join('\n')}\n`
}
