/** Inspects a guest again between the step that gives it a mount or a larger disk, and the steps that write to it. */
import { filterValues } from '../../../../renderers/shared/collections.ts'
import type { DeployContext, OperationKind } from '../../engine/operation-kind.ts'
import type { HostFacts } from '../../hosts/state/facts.ts'
import { isDiskFull, refuseHostsNotReadyToDeploy } from '../../hosts/state/readiness.ts'
import { inspectHostsConcurrently } from '../../hosts/state/survey.ts'
import { isInAnyFolder } from '../../rollout/ordering/guest-settings.ts'
import { findReconfiguredGuests } from '../reconfigured-guests.ts'
import { defineBookkeeping } from './define.ts'

export const guestSpace: OperationKind = {
  plan: ({ facts, state }) =>
    [...findReconfiguredGuests(state).values()].flatMap(({ guest, later, mounted }) => {
      if (later.length === 0 || (mounted.length === 0 && !isDiskFull(facts.get(guest)!))) return []

      return defineBookkeeping('inspect-guest', guest, {
        title: 'inspect it with its new disks',
        done: 'inspected it with its new disks',
        when: 'before-step',
        steps: later.map(({ id }) => id),
        async run(context) {
          const fresh = await prepareForWrites(context, guest)
          const isHidden = (path: string) => isInAnyFolder(path, mounted) && fresh.paths[path]?.kind === 'absent'
          return { update: (current) => updateHostFacts(current, fresh, isHidden) }
        },
      })
    }),
}

/** Returns the host's facts. Refuses if its disk is still full, and otherwise gives it the fencing number that it may lack. */
export async function prepareForWrites({ run, state }: DeployContext, host: string): Promise<HostFacts> {
  const inspection = await inspectHostsConcurrently(run.session, state.target, [host])
  refuseHostsNotReadyToDeploy(inspection, state.target, [])

  const fact = inspection.facts.get(host)!
  if (fact.fence !== run.session.fence) await run.raiseFence(host)
  return fact
}

/** Unless its change `isExpected`, a file keeps the state that the plan saw, because the steps detect edits by it. */
export function updateHostFacts(
  context: DeployContext,
  fresh: HostFacts,
  isExpected: (path: string) => boolean = () => false,
): DeployContext {
  const { host, freeKib, missing, heldBack = [], units } = fresh
  const { units: _, ...planned } = context.state.facts.get(host)!

  const paths = { ...planned.paths, ...filterValues(fresh.paths, (_state, path) => isExpected(path)) }
  const managed = [
    ...planned.managed.filter(({ path }) => !isExpected(path)),
    ...fresh.managed.filter(({ path }) => isExpected(path)),
  ]
  const fact = { ...planned, paths, managed, freeKib, missing, heldBack, ...(units !== undefined && { units }) }
  return { ...context, state: { ...context.state, facts: new Map([...context.state.facts, [host, fact]]) } }
}
