/** Calls the program that services/power.yaml puts on the nodes. See renderers/shared/power/program/main.py. */
import { powerFolder } from '../../../../renderers/shared/power/power-settings.ts'
import { asFailure } from '../../failure.ts'
import { runReadOnlyHostCommand } from '../../hosts/client/commands.ts'
import type { Session } from '../../hosts/session.ts'
import { truncateOutput } from '../../hosts/truncate-output.ts'
import type { Lab } from '../../../../renderers/renderer.ts'
import { mapConcurrently } from '../../map-concurrently.ts'
import type { OpenWork } from '../../hosts/open-work/list.ts'

export interface NodePowerProgress {
  /** Null unless a shutdown or a startup is unfinished. record.py lists the phases. */
  readonly phase: string | null
  readonly error: string
  /** The VMIDs of the guests that the phase has yet to stop or start. */
  readonly pending: readonly number[]
  readonly isRunning: boolean
  readonly isOnBattery: boolean
  readonly hasQuorum: boolean
  /** What the last startup has left undone, keyed by its subject, such as "node pve3". */
  readonly problems: Readonly<Record<string, string>>
}

export interface NodePowerPlan extends NodePowerProgress {
  /** Those that run, or that a shutdown has stopped. They start in the order of `stage`. */
  readonly guests: readonly PowerCycledGuest[]
  readonly onlinePeers: readonly string[]
  /** The Proxmox VE nodes that a node without Proxmox VE cannot ping. */
  readonly silentPeers: readonly string[]
  readonly hasHaGuests: boolean
  readonly canDisarm: boolean
  readonly disarmMode: string | null
  readonly isDisarmedByQuorate: boolean
  readonly hasOsds: boolean
  /** Null if Ceph does not answer. */
  readonly cephChecks: readonly string[] | null
  readonly tasks: readonly string[]
}

export interface PowerCycledGuest {
  readonly vmid: number
  readonly name: string
  readonly stage: number
  readonly timeoutSeconds: number
  readonly isRunning: boolean
}

export interface NodeWithoutReport {
  readonly cause: 'unreachable' | 'not-deployed'
  readonly why: string
}

export interface PowerSurvey {
  readonly lab: Lab
  /** The nodes that the user has named as off. */
  readonly without: readonly string[]
  readonly openWork: readonly OpenWork[]
  readonly plans: ReadonlyMap<string, NodePowerPlan>
  readonly nodesWithoutReport: ReadonlyMap<string, NodeWithoutReport>
}

export const powerProgram = ['python3', '-B', `${powerFolder}/main.py`]

export async function surveyNodePower(
  session: Session,
  lab: Lab,
  without: readonly string[],
  openWork: readonly OpenWork[],
): Promise<PowerSurvey> {
  const hosts = Object.values(lab.hosts)
  const nodes = hosts.filter(({ name, kind }) => kind === 'node' && !without.includes(name)).map(({ name }) => name)
  const queryPlan = (node: string) => queryReport<NodePowerPlan>(session, node, ['plan', ...nodes])
  const reports = await mapConcurrently(nodes, async (node) => [node, await queryPlan(node)] as const)
  const plans = new Map<string, NodePowerPlan>()
  const nodesWithoutReport = new Map<string, NodeWithoutReport>()
  for (const [node, report] of reports)
    if ('cause' in report) nodesWithoutReport.set(node, report)
    else plans.set(node, report)
  return { lab, without, openWork, plans, nodesWithoutReport }
}

export function queryPowerProgress(session: Session, node: string): Promise<NodePowerProgress | NodeWithoutReport> {
  return queryReport(session, node, ['progress'])
}

async function queryReport<T>(session: Session, node: string, words: string[]): Promise<T | NodeWithoutReport> {
  try {
    const argv = [...powerProgram, ...words]
    const { exit, stdout, stderr } = await runReadOnlyHostCommand(session, node, argv, 45, { retry: false })
    const report = exit === 0 ? parseReport(stdout) : null
    const lastLine = truncateOutput(stderr.trim().split('\n').at(-1) || `exit ${exit}`, 200)
    return (report as T | null) ?? { cause: 'not-deployed', why: lastLine }
  } catch (error) {
    const why = asFailure(error).failure.what
    session.reconnect(node)
    return { cause: 'unreachable', why }
  }
}

function parseReport(text: string): object | null {
  try {
    const report = JSON.parse(text) as { readonly format?: unknown }
    return report.format === 1 ? report : null
  } catch {
    return null
  }
}

export function isStartingUp({ phase }: NodePowerProgress): boolean {
  return phase === 'starting' || phase === 'guests-started'
}

export function isShuttingDown(progress: NodePowerProgress): boolean {
  return progress.isRunning && progress.phase !== null && !isStartingUp(progress)
}

export function listNodesWhere({ plans }: PowerSurvey, matches: (plan: NodePowerPlan) => boolean): readonly string[] {
  return [...plans].filter(([, plan]) => matches(plan)).map(([node]) => node)
}
