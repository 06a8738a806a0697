/** Stops and starts the guests that need the storage of a restarting guest, and starts those that an earlier run left. */
import { reasonOf } from '../../failure.ts'
import { mergeSameHostStepsInWave } from '../../rollout/steps/merge-steps.ts'
import { typicalTime } from '../../rollout/typical-times.ts'
import type { OperationKind, ResumeInput } from '../../engine/operation-kind.ts'
import {
  describeServerRestart,
  planDependantsStart,
  planDependantsStop,
  refuseUnstoppableDependants,
  startRecordedDependants,
} from '../../engine/storage-dependants.ts'
import { defineResumption, defineOperation } from './define.ts'

const lateStart = {
  title: 'start the guests that an earlier run shut down for the restart of their storage server',
  done: 'started the guests that an earlier run shut down for the restart of their storage server',
  queue: 'dependants',
  duration: typicalTime('startGuests'),
}

export const dependants: OperationKind = {
  resume: ({ facts }) =>
    listNodesWithRecords(facts).map((node) =>
      defineResumption('resume-dependants', node, {
        ...lateStart,
        // This deployment may be the one that repairs the storage server, so a failure must not stop it.
        run: (context) =>
          startLeftGuests(context, node, { storageSeconds: 120 }).catch((error: unknown) => {
            context.run.report({ kind: 'waiting', detail: `${reasonOf(error)}; trying again after the steps` })
            return 'tolerated-failure' as const
          }),
      }),
    ),
  plan({ run, facts, state }) {
    const waves = state?.rollout.waves.filter((wave) => wave.some((step) => step.dependants !== undefined)) ?? []
    const restarts = waves.flatMap(mergeSameHostStepsInWave).flatMap((step) => {
      const { server, node } = describeServerRestart(step)
      const check = () => refuseUnstoppableDependants({ ...run, target: state?.target ?? run.target }, node, server)
      return [{ ...planDependantsStop(step), check }, planDependantsStart(step)]
    })
    // In a dry run, the first attempt has not run yet.
    const retries = (run.keepLease === undefined ? [] : listNodesWithRecords(facts)).map((node) =>
      defineOperation('start-left-dependants', node, {
        ...lateStart,
        when: 'after-rollout',
        run: (context) => startLeftGuests(context, node),
      }),
    )
    return [...restarts, ...retries]
  },
}

function listNodesWithRecords(facts: ResumeInput['facts']): readonly string[] {
  return [...facts.values()].filter(({ hasStoppedGuests }) => hasStoppedGuests === true).map(({ host }) => host)
}

async function startLeftGuests(...args: Parameters<typeof startRecordedDependants>) {
  const names = (await startRecordedDependants(...args)).map(({ name }) => name)
  return names.length === 0 ? ('nothing-to-do' as const) : { done: `started ${names.join(', ')} again` }
}
