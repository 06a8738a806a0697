/** Makes the lab's units start at boot. A repair restarts nothing, and remains if the run is rolled back. */
import { canUnitBlockAccess } from '../../../../renderers/shared/boot/essential-units.ts'
import { typicalTime } from '../../rollout/typical-times.ts'
import { listLeftUnitWarnings } from '../../rollout/unused-unit-effects.ts'
import { repairUnitsOnHost } from '../../hosts/client/units.ts'
import { mapConcurrently } from '../../map-concurrently.ts'
import type { DeployOperation, OperationKind, DeployContext } from '../../engine/operation-kind.ts'
import { reportWarningsOnce, type DeploymentRun } from '../../engine/run.ts'
import {
  parseUnitCommands,
  describeUnitBootProblem,
  describeUnitDrift,
  findSelectedUnitBootProblems,
  type UnitBootProblem,
} from '../../hosts/state/boot-units.ts'
import type { HostFacts, LabFacts } from '../../hosts/state/facts.ts'
import { unique } from '../../../../renderers/shared/collections.ts'
import { defineOperation, defineBookkeeping } from './define.ts'

/** The steps may need a VPN that did not start at the last boot. */
export const bootUnitsBeforeRollout: OperationKind = {
  plan: ({ run, facts }) => [...facts.values()].flatMap((fact) => planRepair(run, fact) ?? []),
}

function planRepair(planned: DeploymentRun, fact: HostFacts): DeployOperation | null {
  const problems = findRepairableProblems(planned, fact)
  if (problems.length === 0) return null
  const units = problems.map(({ unit }) => unit)
  if (!planned.apply) recordRepairedUnits(planned, fact.host, units)
  const describe = (problem: UnitBootProblem) => {
    const condition = mustBeRunning(planned, fact.host, problem.unit) ? ', if the unit is running' : ''
    return `${problem.unit} ${describeUnitDrift(problem)}; repair that without a restart${condition}`
  }
  return defineOperation('enable-units', fact.host, {
    title: problems.map(describe).join('; '),
    done: describeRepair(units),
    notDone: `${units.join(', ')} not enabled`,
    hosts: [fact.host],
    when: 'before-rollout',
    duration: typicalTime('hostCommands'),
    async run({ run }) {
      const { repaired, hasFailed } = await repairUnits(run, fact)
      if (hasFailed) return 'tolerated-failure'
      return repaired.length === 0 ? 'nothing-to-do' : { done: describeRepair(repaired) }
    },
  })
}

/** A step may deploy a unit that only a disabled unit pulls in. Also warns about what no deployment can repair. */
export const bootUnitsAfterRollout: OperationKind = {
  plan({ run, facts, hasWork }) {
    if (!run.apply || !hasWork) warnAboutUnrepairableUnits(run, facts)
    if (!hasWork) return []
    const enable = defineBookkeeping('enable-deployed-units', 'all hosts', {
      title: 'check that the deployed units start at boot, and enable those that do not',
      done: 'enabled the deployed units',
      when: 'after-rollout',
      run: enableDeployedUnits,
    })
    return [enable]
  },
}

async function enableDeployedUnits({ run, state }: DeployContext): ReturnType<DeployOperation['run']> {
  const results = await mapConcurrently([...state.facts.values()], async (fact) => {
    // Without steps, the facts are still those from before the first repairs.
    const done = state.rollout.waves.length === 0 ? run.progress.repairedUnits?.get(fact.host) : []
    const { repaired, untested, hasFailed } = await repairUnits(run, fact, done)
    for (const unit of untested)
      reportWarningsOnce(run, [
        `${fact.host}: ${unit} was not enabled, because it is not running and its configuration could lock you out at the next boot; to test it with a rollback timer, add a comment to one of its files in the lab and deploy again`,
      ])
    return { host: fact.host, isRepaired: repaired.length > 0, hasFailed }
  })
  warnAboutUnrepairableUnits(run, state.facts)
  reportWarningsOnce(run, listLeftUnitWarnings(state.rollout))

  const hosts = results.filter(({ isRepaired }) => isRepaired).map(({ host }) => host)
  if (hosts.length > 0) return { hosts }
  return results.some(({ hasFailed }) => hasFailed) ? 'tolerated-failure' : 'nothing-to-do'
}

function describeRepair(units: readonly string[]): string {
  return `${units.join(', ')} will now start at boot`
}

function findRepairableProblems(run: DeploymentRun, fact: HostFacts): readonly UnitBootProblem[] {
  return findSelectedUnitBootProblems(run, fact).filter(({ repairs }) => repairs.length > 0)
}

function warnAboutUnrepairableUnits(run: DeploymentRun, facts: LabFacts): void {
  for (const [host, fact] of facts)
    for (const problem of findSelectedUnitBootProblems(run, fact))
      if (problem.repairs.length === 0) reportWarningsOnce(run, [`${host}: ${describeUnitBootProblem(problem)}`])
}

/** A command that fails is a warning, so that it cannot block the change that would correct it. */
async function repairUnits(
  run: DeploymentRun,
  fact: HostFacts,
  done: readonly string[] = [],
): Promise<{
  readonly repaired: readonly string[]
  readonly untested: readonly string[]
  readonly hasFailed: boolean
}> {
  const { host } = fact
  const repairable = findRepairableProblems(run, fact).filter(({ unit }) => !done.includes(unit))
  const risky = repairable.filter(({ unit }) => mustBeRunning(run, host, unit))
  const checks = risky.map(({ unit }) => ({ command: 'check', unit }) as const)
  const stopped = checks.length === 0 ? [] : (await repairUnitsOnHost(run.session, host, checks)).inactive
  const untested = stopped.map(({ unit }) => unit)
  const problems = repairable.filter(({ unit }) => !untested.includes(unit))
  if (problems.length === 0) return { repaired: [], untested, hasFailed: false }
  const repairs = problems.flatMap((problem) => problem.repairs)
  const { repaired, unrepaired, inactive } = await repairUnitsOnHost(run.session, host, repairs)
  for (const { command } of repaired) run.report({ kind: 'waiting', detail: `${host}: ran "${command}"` })
  reportWarningsOnce(run, [
    ...unrepaired.map(
      ({ command, error }) => `${host}: "${command}" ${error}; fix that and run it again before the host reboots`,
    ),
    ...inactive.map(({ unit }) => `${host}: ${unit} is not running; to start it now, run "systemctl start ${unit}"`),
  ])
  if (unrepaired.length > 0) return { repaired: [], untested, hasFailed: true }
  const units = problems.map(({ unit }) => unit)
  recordRepairedUnits(run, host, units)
  return { repaired: units, untested, hasFailed: false }
}

/**
 * No rollback covers a repair, so a unit that could lock the host out must have shown that it does not. That includes
 * the units that load a user's essential files.
 */
function mustBeRunning({ target }: DeploymentRun, host: string, unit: string): boolean {
  const loadsEssentialFile = (target.hosts[host]?.parts ?? [])
    .flatMap(({ files }) => files.flatMap(({ removal, onChange }) => (removal === 'manual' ? onChange.acts : [])))
    .flatMap(parseUnitCommands)
    .some((command) => command.unit === unit)
  return canUnitBlockAccess(unit) || loadsEssentialFile
}

function recordRepairedUnits({ progress }: DeploymentRun, host: string, units: readonly string[]): void {
  progress.repairedUnits ??= new Map()
  progress.repairedUnits.set(host, unique([...(progress.repairedUnits.get(host) ?? []), ...units]))
}
