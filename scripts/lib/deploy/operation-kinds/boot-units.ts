/** Makes the lab's units start at boot. A repair restarts nothing, and remains if the run is rolled back. */
import { canUnitBlockAccess } from '../../../../renderers/shared/boot/essential-units.ts'
import { typicalTime } from '../../rollout/typical-times.ts'
import { repairUnitsOnHost } from '../../hosts/client/packages.ts'
import { mapConcurrently } from '../../map-concurrently.ts'
import type { DeployOperation, OperationKind, PlanInput } from '../../engine/operation-kind.ts'
import { reportDeploymentWarningsOnce } from '../../engine/report-warnings.ts'
import type { DeploymentRun } from '../../engine/run.ts'
import {
  parseUnitCommands,
  describeUnitBootProblem,
  describeUnitDrift,
  findSelectedUnitBootProblems,
  type UnitBootProblem,
} from '../../hosts/state/boot-units.ts'
import type { HostFacts, LabFacts } from '../../hosts/state/facts.ts'

type RepairingRun = Pick<DeploymentRun, 'target' | 'only' | 'session' | 'report' | 'progress'>

/** The steps may need a VPN that did not start at the last boot. */
export const bootUnitsBeforeRollout: OperationKind = {
  plan: ({ run, facts }) =>
    [...facts.values()].flatMap((fact) => {
      const problems = findRepairableProblems(run, fact)
      if (problems.length === 0) return []
      if (!run.apply) recordRepairedUnits(run, fact.host, problems)
      return [planRepair(run, fact, problems)]
    }),
}

function planRepair(planned: PlanInput['run'], fact: HostFacts, problems: readonly UnitBootProblem[]): DeployOperation {
  const describe = (problem: UnitBootProblem) => {
    const condition = mustBeRunning(planned, fact.host, problem.unit) ? ', if the unit is running' : ''
    return `${problem.unit} ${describeUnitDrift(problem)}; repair that without a restart${condition}`
  }
  return {
    kind: 'enable-units',
    subject: fact.host,
    title: problems.map(describe).join('; '),
    done: describeRepair(problems.map(({ unit }) => unit)),
    notDone: `${problems.map(({ unit }) => unit).join(', ')} not enabled`,
    hosts: [fact.host],
    when: 'before-rollout',
    duration: typicalTime('hostCommands'),
    async run({ run }) {
      const { repaired } = await repairUnits(run, fact)
      return repaired.length === 0 ? 'nothing-to-do' : { done: describeRepair(repaired) }
    },
  }
}

/** A step may deploy a unit that only a disabled unit pulls in. Also warns about what no deployment can repair. */
export const bootUnitsAfterRollout: OperationKind = {
  plan({ run: planned, facts, hasWork }) {
    if (!planned.apply || !hasWork) warnAboutUnrepairableUnits(planned, facts)
    if (!hasWork) return []
    return [
      {
        kind: 'enable-deployed-units',
        subject: 'all hosts',
        title: 'check that the deployed units start at boot, and enable those that do not',
        done: 'enabled the deployed units',
        hosts: [],
        when: 'after-rollout',
        isRoutine: true,
        duration: typicalTime('bookkeeping'),
        async run({ run, state }) {
          const results = await mapConcurrently([...state.facts.values()], async (fact) => {
            // Without steps, the facts are still those from before the first repairs.
            const done = state.rollout.waves.length === 0 ? run.progress.repairedUnits?.get(fact.host) : []
            const { repaired, untested } = await repairUnits(run, fact, done)
            const warnings = untested.map((unit) => describeUntestedUnit(fact.host, unit))
            reportDeploymentWarningsOnce(run, warnings)
            return repaired.length === 0 ? [] : [fact.host]
          })
          warnAboutUnrepairableUnits(run, state.facts)
          return results.flat().length === 0 ? 'nothing-to-do' : { hosts: results.flat() }
        },
      },
    ]
  },
}

function describeRepair(units: readonly string[]): string {
  return `${units.join(', ')} will now start at boot`
}

function findRepairableProblems(run: RepairingRun, fact: HostFacts): readonly UnitBootProblem[] {
  return findSelectedUnitBootProblems(run, fact).filter(({ repairs }) => repairs.length > 0)
}

function warnAboutUnrepairableUnits(run: RepairingRun, facts: LabFacts): void {
  const warnings = [...facts.values()].flatMap((fact) =>
    findSelectedUnitBootProblems(run, fact)
      .filter(({ repairs }) => repairs.length === 0)
      .map((problem) => `${fact.host}: ${describeUnitBootProblem(problem)}`),
  )
  reportDeploymentWarningsOnce(run, warnings)
}

/** A command that fails is a warning, so that it cannot block the change that would correct it. */
async function repairUnits(
  run: RepairingRun,
  fact: HostFacts,
  done: readonly string[] = [],
): Promise<{ readonly repaired: readonly string[]; readonly untested: readonly string[] }> {
  const { host } = fact
  const repairable = findRepairableProblems(run, fact).filter(({ unit }) => !done.includes(unit))
  const untested = await findUntestedUnits(run, host, repairable)
  const problems = repairable.filter(({ unit }) => !untested.includes(unit))
  if (problems.length === 0) return { repaired: [], untested }
  const repairs = problems.flatMap((problem) => problem.repairs)
  const { repaired, unrepaired, inactive } = await repairUnitsOnHost(run.session, host, repairs)
  for (const { command } of repaired) run.report({ kind: 'waiting', detail: `${host}: ran "${command}"` })
  reportDeploymentWarningsOnce(run, [
    ...unrepaired.map(
      ({ command, error }) => `${host}: "${command}" ${error}; fix that and run it again before the host reboots`,
    ),
    ...inactive.map(({ unit }) => `${host}: ${unit} is not running; to start it now, run "systemctl start ${unit}"`),
  ])
  if (unrepaired.length > 0) return { repaired: [], untested }
  recordRepairedUnits(run, host, problems)
  return { repaired: problems.map(({ unit }) => unit), untested }
}

/**
 * No rollback covers a repair, so a unit that could lock the host out must have shown that it does not. That includes
 * the units that load a user's essential files.
 */
function mustBeRunning({ target }: Pick<DeploymentRun, 'target'>, host: string, unit: string): boolean {
  const loadsEssentialFile = (target.hosts[host]?.parts ?? [])
    .flatMap(({ files }) => files.flatMap(({ removal, onChange }) => (removal === 'manual' ? onChange.acts : [])))
    .flatMap(parseUnitCommands)
    .some((command) => command.unit === unit)
  return canUnitBlockAccess(unit) || loadsEssentialFile
}

async function findUntestedUnits(
  run: Pick<DeploymentRun, 'target' | 'session'>,
  host: string,
  problems: readonly UnitBootProblem[],
): Promise<readonly string[]> {
  const checks = problems.flatMap(({ unit }) =>
    mustBeRunning(run, host, unit) ? [{ command: 'check', unit } as const] : [],
  )
  if (checks.length === 0) return []
  return (await repairUnitsOnHost(run.session, host, checks)).inactive.map(({ unit }) => unit)
}

function describeUntestedUnit(host: string, unit: string): string {
  return `${host}: ${unit} was not enabled, because it is not running and its configuration could lock you out at the next boot; to test it with a rollback timer, add a comment to one of its files in the lab and deploy again`
}

function recordRepairedUnits(
  { progress }: Pick<DeploymentRun, 'progress'>,
  host: string,
  problems: readonly UnitBootProblem[],
): void {
  const units = new Set([...(progress.repairedUnits?.get(host) ?? []), ...problems.map(({ unit }) => unit)])
  progress.repairedUnits ??= new Map()
  progress.repairedUnits.set(host, [...units])
}
