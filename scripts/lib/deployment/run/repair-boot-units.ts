/** Makes the lab's units start at boot. A repair restarts nothing, and remains if the run is rolled back. */
import { canUnitBlockAccess } from '../../../../renderers/shared/boot/essential-units.ts'
import { isHostSelectedByOnlyOption } from '../host-selection.ts'
import { repairUnitsOnHost } from '../host/client/units.ts'
import { mapConcurrently } from '../map-concurrently.ts'
import { parseUnitCommands } from '../state/boot-units/lab-units.ts'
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
        const condition = mustBeRunning(run, host, problem.unit) ? ', if the unit is running' : ''
        const detail = `${host}: ${problem.unit} ${describeUnitDrift(problem)}; --apply repairs that without a restart${condition}`
        run.report({ kind: 'waiting', detail })
        recordRepairedUnits(run, host, [problem])
      }
    }
  }
}

/** Needs the lease. A command that fails is a warning, so that it cannot block the change that would correct it. */
export async function repairBootUnits(
  run: DeploymentRun,
  facts: FactsByHost,
  moment: 'before steps' | 'after steps',
): Promise<void> {
  await mapConcurrently([...facts], async ([host, fact]) => {
    const repairable = findProblems(run, fact).filter(({ repairs }) => repairs.length > 0)
    const untested = await findUntestedUnits(run, host, repairable)
    if (moment === 'after steps')
      reportDeploymentWarningsOnce(
        run,
        untested.map((unit) => describeUntestedUnit(host, unit)),
      )
    const problems = repairable.filter(({ unit }) => !untested.includes(unit))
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

async function findUntestedUnits(
  run: DeploymentRun,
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

function recordRepairedUnits({ progress }: DeploymentRun, host: string, problems: readonly UnitBootProblem[]): void {
  const units = new Set([...(progress.repairedUnits?.get(host) ?? []), ...problems.map(({ unit }) => unit)])
  progress.repairedUnits ??= new Map()
  progress.repairedUnits.set(host, [...units])
}
