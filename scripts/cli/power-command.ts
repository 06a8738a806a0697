/** What `shutdown` and `startup` share: ask the nodes, show the plan, start their units, and follow them. */
import { findSwitchOnText } from '../../renderers/shared/power/power-settings.ts'
import { refuseUnknownHostNames } from '../lib/bundle/select-hosts.ts'
import type { OperationRecord } from '../lib/hosts/operations/operation.ts'
import { createOperationRunner } from '../lib/hosts/operations/runner.ts'
import { followNodes, type FollowedNode, type PowerResult } from '../lib/procedures/power/follow-nodes.ts'
import type { PowerPlan } from '../lib/procedures/power/plan-power.ts'
import { surveyNodePower, type PowerSurvey } from '../lib/procedures/power/node-program.ts'
import { FailureError, reworded, type ExitCode } from '../lib/failure.ts'
import { formatDurationEstimate } from '../lib/review/text/duration-text.ts'
import { formatPowerResults } from '../lib/review/text/power-text.ts'
import type { DurationEstimate } from '../lib/rollout/typical-times.ts'
import { formatFurtherRefusals } from '../lib/review/text/error-text.ts'
import type { InspectedHosts } from '../lib/procedures/inspected-hosts.ts'
import type { ProcedureOptions, openLab } from './open-lab.ts'
import type { TerminalOutput } from './terminal.ts'
import { printJson } from './print-result.ts'

export type PowerCommandOptions = ProcedureOptions & { readonly without: readonly string[] }

export interface PowerCommand {
  plan(survey: PowerSurvey): PowerPlan
  /** Null if there is nothing to do. */
  describe(survey: PowerSurvey, plan: PowerPlan): string | null
  estimate(survey: PowerSurvey): DurationEstimate
  evaluate(nodes: readonly FollowedNode[]): PowerResult
  /** The options that turn the dry run into the real one. */
  readonly applyOptions: string
  /** The state after a request has failed. */
  readonly afterFailedRequest: string
}

export async function runPowerCommand(
  command: PowerCommand,
  { lab, target, onHosts }: Awaited<ReturnType<typeof openLab>>,
  options: PowerCommandOptions,
  terminal: TerminalOutput,
): Promise<ExitCode> {
  refuseUnknownHostNames(target, options.without, '--without')
  const guests = Object.values(lab.hosts).flatMap(({ name, kind }) => (kind === 'guest' ? [name] : []))
  const without = [...options.without, ...guests]
  const print = (text: string) => (options.json ? terminal.note(text) : terminal.out(text))
  const runner = createOperationRunner()
  let survey: PowerSurvey | undefined
  let estimate: DurationEstimate | undefined
  let result: PowerResult = { nodes: [], failure: null }
  const planOrRefuse = (found: PowerSurvey) => {
    const plan = command.plan(found)
    runner.setPlan(plan.operations)
    const [refusal] = plan.refusals
    for (const line of formatFurtherRefusals(plan.refusals.map(({ failure }) => failure))) terminal.note(`${line}\n`)
    if (refusal !== undefined) throw refusal
    return plan
  }
  const startUnits = async ({ session, openWork, commands }: InspectedHosts) => {
    survey = await surveyNodePower(session, lab, options.without, openWork)
    await runner.run(planOrRefuse(survey).operations, commands)
  }
  const run = async ({ session, clock, openWork, reportProgress }: InspectedHosts) => {
    survey = await surveyNodePower(session, lab, options.without, openWork)
    const plan = planOrRefuse(survey)
    const description = command.describe(survey, plan)
    print(description ?? 'nothing to do\n')
    if (description === null) return
    estimate = command.estimate(survey)
    print(`\nThis takes ${formatDurationEstimate(estimate)}.\n`)
    if (!options.apply) return print(`\nThis was a dry run. To do it, add ${command.applyOptions}.\n`)
    // The lock is held only meanwhile, because it could not be released on nodes that are off.
    if (plan.operations.length > 0) await onHosts(startUnits, { without, apply: true })
    result = command.evaluate(await followNodes({ session, clock, reportProgress }, survey))
    print(`\n${formatPowerResults(result.nodes)}`)
    if (result.failure !== null) throw new FailureError(result.failure, 4)
  }
  const error = await onHosts(run, { without, apply: false }).catch((thrown: unknown) => {
    if (!(thrown instanceof FailureError)) throw thrown
    const hasStarted = result.failure === null && runner.listRecords().some((operation) => runner.hasStarted(operation))
    return hasStarted ? reworded(thrown, { now: command.afterFailedRequest }) : thrown
  })
  if (options.json) {
    const plans = [...(survey?.plans ?? [])]
    printJson(terminal, {
      format: 1,
      lab: lab.name,
      applied: options.apply,
      operations: runner.listRecords().map(describeOperation),
      ...(estimate !== undefined && { estimate }),
      guests: plans.flatMap(([node, plan]) => plan.guests.map((guest) => ({ ...guest, node }))),
      switchOn: Object.fromEntries(plans.map(([node]) => [node, findSwitchOnText(lab, node) ?? null])),
      nodes: result.nodes,
      failure: error?.failure ?? null,
      exit: error?.exit ?? 0,
    })
  }
  if (error !== undefined) throw error
  return 0
}

/** The title says what the node is asked to do. The operation is done once the node has begun, as its result says. */
function describeOperation({ kind, subject, title, status, done }: OperationRecord) {
  return { kind, subject, title, status, ...(status === 'done' && { result: done }) }
}
