/** Finishes or rolls back the steps and cluster joins that a killed run left behind. */
import { variableTime } from '../../rollout/typical-times.ts'
import { recoverInterruptedClusterJoins } from '../../proxmox/cluster/change-membership.ts'
import { recoverFromKilledDeployment } from '../../engine/after-failure/killed-run.ts'
import type { OperationKind } from '../../engine/operation-kind.ts'
import { describeKilledRunLeftovers } from '../../hosts/state/unfinished-steps.ts'
import { defineResumption } from './define.ts'

export const killedRun: OperationKind = {
  resume({ facts }) {
    const all = [...facts.values()]
    const hosts = all.filter((fact) => describeKilledRunLeftovers([fact]).length > 0).map(({ host }) => host)
    if (hosts.length === 0) return []
    const resumption = defineResumption('resume-run', hosts.join(', '), {
      title: 'finish or roll back the work of an earlier run',
      done: 'finished or rolled back the work of an earlier run',
      unchecked: 'the plan may change afterwards',
      duration: variableTime('earlier-run', ...hosts),
      async run({ run }) {
        await recoverFromKilledDeployment(run, all)
        await recoverInterruptedClusterJoins(run, all)
      },
    })
    return [resumption]
  },
}
