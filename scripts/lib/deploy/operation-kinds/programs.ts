/** Installs the programs that have no package, and names those that the administrator has to install. */
import type { ProgramInstaller } from '../../../../renderers/shared/model/part.ts'
import { listUnpackagedPrograms, type UnpackagedProgram } from '../../bundle/unpackaged-programs.ts'
import type { DeployOperation, OperationKind } from '../../engine/operation-kind.ts'
import { reportWarningsOnce, type LockedRun } from '../../engine/run.ts'
import type { RolloutState } from '../../engine/step/rollout-state.ts'
import { failed } from '../../failure.ts'
import { waitForHostTask } from '../../hosts/command-runner.ts'
import { isSelectedByOnly } from '../../hosts/host-selection.ts'
import { estimatePackageInstall } from '../../hosts/operations/durations.ts'
import { installMissingPackages } from '../../hosts/packages/install-packages.ts'
import type { HostFacts } from '../../hosts/state/facts.ts'
import { packagesToInstall } from '../../hosts/state/readiness.ts'
import { truncateOutput } from '../../hosts/truncate-output.ts'
import { defineOperation } from './define.ts'
import { prepareForWrites, updateHostFacts } from './guest-space.ts'
import { isUnusedGuest } from './packages.ts'

type InstallableProgram = UnpackagedProgram & { readonly installer: ProgramInstaller }

export const programs: OperationKind = {
  plan({ run, state }) {
    if (state === null) return []

    const operations: DeployOperation[] = []
    for (const [host, fact] of state.facts) {
      if (!isSelectedByOnly(run, host)) continue
      const missing = listUnpackagedPrograms(state.target, host).filter(
        ({ path }) => fact.isUncreated === true || fact.missing.includes(path),
      )

      // Any other host has already been refused.
      if (fact.isUncreated === true || packagesToInstall(fact, state.target).length > 0)
        for (const program of missing.filter(({ installer }) => installer === null))
          reportWarningsOnce(run, [describeManualInstallation(fact, program)])

      const installable = missing.filter((program): program is InstallableProgram => program.installer !== null)
      if (installable.length > 0) operations.push(...planInstallation(state, fact, installable))
    }
    return operations
  },
}

/** This is only a warning, because a guest's image or a package may bring the program. */
function describeManualInstallation({ host, isUncreated }: HostFacts, program: UnpackagedProgram): string {
  const when = isUncreated === true ? 'is created' : 'has its packages'
  return `${program.name} must be installed by hand on ${host}; the deployment stops if ${program.path} is missing once ${host} ${when}; ${program.instruction}`
}

/**
 * A download waits for the step that needs it, because earlier steps may give the host its route and its DNS servers.
 * If the part is already deployed, its probes need the program before any step.
 */
function planInstallation(
  state: RolloutState,
  { host, manifest, isUncreated }: HostFacts,
  wanted: readonly InstallableProgram[],
): readonly DeployOperation[] {
  const parts = new Set(wanted.map(({ part }) => part.id))
  const steps = state.rollout.waves
    .flat()
    .filter(({ part, writes }) => parts.has(part) && writes.some((write) => write.host === host))
    .map(({ id }) => id)
  if (isUncreated === true && steps.length === 0) return []

  const isDeployed = isUncreated !== true && manifest?.parts.some(({ id }) => parts.has(id)) === true
  const canWait = steps.length > 0 && !isDeployed
  const names = wanted.map(({ name, installer }) => `${name} ${installer.version}`).join(', ')
  const operation = defineOperation('programs', host, {
    title: `install ${names}`,
    done: `installed ${names}`,
    notDone: `${names} not installed`,
    hosts: [host],
    ...(canWait ? { when: 'before-step', steps } : { when: 'before-rollout', needsFreshFacts: true }),
    unchecked: `the download of ${names}, and its checksum`,
    duration: estimatePackageInstall(host),
    async run(context) {
      // A killed run may still be installing, and the image of a new guest may have the program.
      await waitForHostTask(context.run, host, 'none')
      const { missing } = await prepareForWrites(context, host)
      const lacking = wanted.filter(({ path }) => missing.includes(path))
      if (lacking.length === 0) return 'nothing-to-do'

      for (const program of lacking) {
        await installDownloadTools(context.run, state, host, program)
        await runInstaller(context.run, host, program)
      }

      const fresh = await prepareForWrites(context, host)
      return { hosts: [host], update: (current) => updateHostFacts(current, fresh) }
    },
  })
  return [operation]
}

async function installDownloadTools(
  run: LockedRun,
  state: RolloutState,
  host: string,
  { part, installer }: InstallableProgram,
): Promise<void> {
  const parts = [{ ...part, needs: { packages: installer.packages, directories: [] } }]
  const target = { ...state.target, hosts: { [host]: { ...state.target.hosts[host]!, parts } } }

  const installed = await installMissingPackages(run, target, host, { isUnused: isUnusedGuest(state, host) })
  if (installed !== null) run.progress.installed.push(installed)
}

async function runInstaller(run: LockedRun, host: string, { name, installer }: InstallableProgram): Promise<void> {
  run.report({ kind: 'installing', host, detail: `installing ${name} ${installer.version}` })
  const { exit, stdout } = await run.commands.run(host, installer.run)
  if (exit === 0) return

  const reason = truncateOutput(stdout.trim().split('\n').at(-1) || `exit ${exit}`, 500)
  throw failed('program-install-failed', host, {
    what: `installing ${name} ${installer.version} on ${host} failed: ${reason}`,
    now: `${name} was neither installed nor started`,
    next: `${installer.help[exit] ?? 'fix the reported error'}; then deploy again`,
  })
}
