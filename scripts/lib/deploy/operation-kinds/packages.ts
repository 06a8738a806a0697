/**
 * Installs missing packages before the first step, in rollout order. Hosts that share a group are handled one after
 * another. package-retries.ts has the second attempt.
 */
import { isHostSelectedByOnlyOption } from '../../hosts/host-selection.ts'
import { estimatePackageInstall } from '../../hosts/operations/durations.ts'
import { operationId } from '../../hosts/operations/operation.ts'
import { adviseOnRemovingPackages } from '../../hosts/packages/install-errors.ts'
import { finishInterruptedInstallation, installMissingPackages } from '../../hosts/packages/install-packages.ts'
import { buildPackageInstallQueues } from '../../hosts/packages/install-queues.ts'
import type { OperationKind, ResumeInput } from '../../engine/operation-kind.ts'
import { reportDeploymentWarningsOnce } from '../../engine/report-warnings.ts'
import type { LockedDeploymentRun } from '../../engine/run.ts'
import { packagesToInstall } from '../../hosts/state/readiness.ts'
import { awaitFirstAttempt, planPackageRetries } from './package-retries.ts'

export const packages: OperationKind = {
  // The files of an interrupted installation could be mistaken for unmanaged ones.
  resume: ({ run, facts }) =>
    buildPackageInstallQueues(findInterruptedHosts({ run, facts }), run.target, { waves: [] }).flatMap((queue) =>
      queue.map((host) => ({
        kind: 'resume-packages',
        subject: host,
        title: 'finish an interrupted package installation',
        done: 'finished an interrupted package installation',
        notDone: 'package installation not finished',
        hosts: [host],
        when: 'first',
        queue: `packages of ${queue[0]}`,
        mayResolve: ['unmanaged-files'],
        duration: estimatePackageInstall(host),
        run: (context) => finishInstallation(context.run, host),
      })),
    ),

  plan({ run, facts, state, earlier }) {
    const missing = new Map([...facts].map(([host, fact]) => [host, packagesToInstall(fact, run.target).join(', ')]))
    const retries = planPackageRetries({ run, facts, state })
    const hosts = [...facts.keys()].filter((host) => missing.get(host) !== '' && isHostSelectedByOnlyOption(run, host))
    return buildPackageInstallQueues(hosts, run.target, state?.rollout ?? { waves: [] }).flatMap((queue) =>
      queue.map((host) => ({
        kind: 'packages',
        subject: host,
        title: `install ${missing.get(host)}`,
        done: `installed ${missing.get(host)}`,
        notDone: `${missing.get(host)} not installed`,
        hosts: [host],
        when: 'before-rollout',
        needs: earlier.filter(({ kind, subject }) => kind === 'apt-sources' && subject === host).map(operationId),
        queue: `packages of ${queue[0]}`,
        needsFreshFacts: true,
        // If it succeeds, the steps return to their usual order.
        supersedesReview: retries.has(host),
        unchecked: 'what apt would change, and whether the packages bring files that the lab has too',
        duration: estimatePackageInstall(host),
        run: (context) => awaitFirstAttempt(context.run, install(context.run, host), retries.has(host)),
      })),
    )
  },
}

function findInterruptedHosts({ run, facts }: ResumeInput): readonly string[] {
  return [...facts.values()]
    .filter(({ host, halfInstalled }) => halfInstalled === true && isHostSelectedByOnlyOption(run, host))
    .map(({ host }) => host)
}

async function finishInstallation(run: LockedDeploymentRun, host: string): Promise<'nothing-to-do' | void> {
  const { installed, unconfigured } = await finishInterruptedInstallation(run, run.target, host)
  if (unconfigured.length > 0)
    reportDeploymentWarningsOnce(run, [
      `apt cannot install anything on ${host}, because it cannot configure ${unconfigured.join(', ')}, which the lab does not need; ${adviseOnRemovingPackages(host, unconfigured)}`,
    ])
  if (installed === null) return 'nothing-to-do'
  run.progress.installed.push(installed)
}

async function install(
  run: Pick<LockedDeploymentRun, 'keepLease' | 'progress' | 'target' | 'clock' | 'report' | 'session'>,
  host: string,
): Promise<'nothing-to-do' | void> {
  const installed = await installMissingPackages(run, run.target, host)
  if (installed === null) return 'nothing-to-do'
  run.progress.installed.push(installed)
}
