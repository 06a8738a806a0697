/** Calls the program that services/power.yaml puts on the nodes. See renderers/shared/power/program/main.py. */
import { powerFolder } from '../../../../renderers/shared/model/power-program.ts'
import { asFailure } from '../../failure.ts'
import { runReadOnlyHostCommand } from '../../hosts/client/commands.ts'
import { runOrFail, type HostCommandRunner } from '../../hosts/command-runner.ts'
import type { Session } from '../../hosts/session.ts'
import { truncateOutput } from '../../hosts/truncate-output.ts'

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

const program = ['python3', '-B', `${powerFolder}/main.py`]

export function queryPowerPlan(
  session: Session,
  node: string,
  nodes: readonly string[],
): Promise<NodePowerPlan | NodeWithoutReport> {
  return queryReport(session, node, ['plan', ...nodes])
}

export function queryPowerProgress(session: Session, node: string): Promise<NodePowerProgress | NodeWithoutReport> {
  return queryReport(session, node, ['progress'])
}

/** `nodes` take part in a shutdown, or are not waited for in a startup. Returns once the node's unit has begun. */
export async function requestOnNode(
  commands: HostCommandRunner,
  node: string,
  action: 'shutdown' | 'startup',
  nodes: readonly string[],
): Promise<void> {
  await runOrFail(commands, node, [...program, `request-${action}`, ...nodes], `starting the ${action}`)
}

export function isStartingUp({ phase }: NodePowerProgress): boolean {
  return phase === 'starting' || phase === 'guests-started'
}

export function isShuttingDown(progress: NodePowerProgress): boolean {
  return progress.isRunning && progress.phase !== null && !isStartingUp(progress)
}

async function queryReport<Report>(
  session: Session,
  node: string,
  words: readonly string[],
): Promise<Report | NodeWithoutReport> {
  try {
    const { exit, stdout, stderr } = await runReadOnlyHostCommand(session, node, [...program, ...words], 45, {
      retry: false,
    })
    const report = exit === 0 ? parseReport(stdout) : null
    const lastLine = truncateOutput(stderr.trim().split('\n').at(-1) || `exit ${exit}`, 200)
    return (report as Report | null) ?? { cause: 'not-deployed', why: lastLine }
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
