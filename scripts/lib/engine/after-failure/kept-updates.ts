/**
 * No rollback undoes a confirmed update, because the old image may not work on the data that the new one has migrated,
 * and the saved data lacks what was written since. Pure.
 */
import { isImageUpdate } from '../../../../renderers/shared/model/application-updates.ts'
import { inflect } from '../../../../renderers/shared/words.ts'
import { replaceParts } from '../../bundle/replace-parts.ts'
import { findBundlePart } from '../../hosts/state/bundle-lookup.ts'
import { isSamePart, listPartLinks } from '../../rollout/ordering/applications/links.ts'
import type { PartOnHost } from '../../rollout/ordering/folder-providers.ts'
import { writtenHosts, type Step } from '../../rollout/rollout.ts'
import { formatPartOnHost } from '../held-applications.ts'
import type { DeploymentRun } from '../run.ts'
import type { RolloutState } from '../step/rollout-state.ts'
import { nameSteps } from './undo-steps.ts'

interface KeptUpdates {
  /** The updates, and the steps that they need. */
  readonly steps: readonly Step[]
  /** As if the hosts had had those steps before the run, so that a rollback returns to them. */
  readonly state: RolloutState
  /** For the failure's description of the current state. */
  readonly status: string
}

/** Returns null if none of the `confirmed` steps is an update. */
export function keepUpdates(run: DeploymentRun, state: RolloutState, confirmed: readonly Step[]): KeptUpdates | null {
  const { before, target } = state
  const isUpdate = ({ host, part }: PartOnHost) => {
    const [old, next] = [before, target.hosts].map((hosts) => findBundlePart(hosts[host], part)?.application)
    return isImageUpdate(old, next) || run.progress.imageUpdates.has(formatPartOnHost({ host, part }))
  }
  const updates = confirmed.filter((step) => listParts(step).some(isUpdate))
  if (updates.length === 0) return null

  const links = listPartLinks({ before: { ...target, hosts: before }, after: target }, [...state.facts.keys()])
  const hasPart = (step: Step, part: PartOnHost) => listParts(step).some((each) => isSamePart(each, part))
  const kept = new Set(updates)
  for (const step of kept) {
    const needed = links.flatMap((link) => {
      if (link.kind === 'canary') return []
      if (hasPart(step, link.dependant)) return link.needed
      // A proxy that has followed the application to a new port would not find it at the old one.
      return link.kind === 'points-at' && updates.includes(step) && hasPart(step, link.needed) ? link.dependant : []
    })
    for (const other of confirmed) if (needed.some((part) => hasPart(other, part))) kept.add(other)
  }

  const steps = confirmed.filter((step) => kept.has(step))
  const others = steps.filter((step) => !updates.includes(step))
  const names = updates.flatMap(listParts).map(({ part, host }) => `${part} on ${host}`)
  const status = [
    `the ${inflect(updates, 'update')} of ${names.join(', ')} ${inflect(updates, 'stays', 'stay')} (${nameSteps(updates)}), because a confirmed update is never rolled back`,
    ...(others.length === 0
      ? []
      : [`${nameSteps(others)} ${inflect(others, 'stays', 'stay')} with ${inflect(updates, 'it', 'them')}`]),
  ].join('; ')

  const parts = steps.flatMap(listParts)
  const empty = parts.map(
    ({ host }) => [host, { ...target.hosts[host]!, services: {}, parts: [], groups: [] }] as const,
  )
  const hosts = replaceParts({ ...Object.fromEntries(empty), ...before }, target.hosts, parts)
  return { steps, state: { ...state, before: hosts }, status }
}

function listParts(step: Step): readonly PartOnHost[] {
  return writtenHosts(step).map((host) => ({ host, part: step.part }))
}
