/** Makes the lab's units start at boot. A repair restarts nothing, and remains if the run is rolled back. */
import { isHostSelectedByOnlyOption } from '../host-selection.ts'
import { repairUnitsOnHost } from '../host/client/units.ts'
import { mapConcurrently } from '../map-concurrently.ts'
import {
  describeUnitBootProblem,
  describeUnitDrift,
  findUnitBootProblems,
  type UnitBootProblem,
} from '../state/boot-units/unit-drift.ts'
import type { HostFacts } from '../state/facts.ts'
import { reportDeploymentWarningsOnce } from './report-warnings.ts'
import type { DeploymentRun } from './run.ts'

type FactsByHost = ReadonlyMap<string, HostFacts>

function findProblems(run: DeploymentRun, facts: HostFacts): readonly UnitBootProblem[] {
  return isHostSelectedByOnlyOption(run, facts.host) ? findUnitBootProblems(facts, run.target.hosts[facts.host]) : []
}

export function hasUnitDrift(run: DeploymentRun, facts: FactsByHost): boolean {
  return [...facts.values()].some((fact) => findProblems(run, fact).some(({ isDrift }) => isDrift))
}

export function needsBootUnitRepairs(run: DeploymentRun, facts: FactsByHost): boolean {
  return [...facts.values()].some((fact) => findProblems(run, fact).some(({ repairs }) => repairs.length > 0))
}

/** Warns about the units that a deployment does not repair. A dry run also lists the others. */
export function reportBootUnitProblems(run: DeploymentRun, facts: FactsByHost): void {
  for (const [host, fact] of facts) {
    for (const problem of findProblems(run, fact)) {
      if (problem.repairs.length === 0) {
        reportDeploymentWarningsOnce(run, [`${host}: ${describeUnitBootProblem(problem)}`])
      } else if (!run.apply) {
        const detail = `${host}: ${problem.unit} ${describeUnitDrift(problem)}; --apply repairs that without a restart`
        run.report({ kind: 'waiting', detail })
        recordRepairedUnits(run, host, [problem])
      }
    }
  }
}

/** Needs the lease. A command that fails is a warning, so that it cannot block the change that would correct it. */
export async function repairBootUnits(run: DeploymentRun, facts: FactsByHost): Promise<void> {
  await mapConcurrently([...facts], async ([host, fact]) => {
    const problems = findProblems(run, fact).filter(({ repairs }) => repairs.length > 0)
    if (problems.length === 0) return
    const repairs = problems.flatMap((problem) => problem.repairs)
    const { repaired, unrepaired, inactive } = await repairUnitsOnHost(run.session, host, repairs)
    for (const { command } of repaired) run.report({ kind: 'waiting', detail: `${host}: ran "${command}"` })
    reportDeploymentWarningsOnce(run, [
      ...unrepaired.map(
        ({ command, error }) => `${host}: "${command}" ${error}; fix that and run it again before the host reboots`,
      ),
      ...inactive.map(({ unit }) => `${host}: ${unit} is not running; to start it now, run "systemctl start ${unit}"`),
    ])
    if (unrepaired.length === 0) recordRepairedUnits(run, host, problems)
  })
}

function recordRepairedUnits({ progress }: DeploymentRun, host: string, problems: readonly UnitBootProblem[]): void {
  const units = new Set([...(progress.repairedUnits?.get(host) ?? []), ...problems.map(({ unit }) => unit)])
  progress.repairedUnits ??= new Map()
  progress.repairedUnits.set(host, [...units])
}
