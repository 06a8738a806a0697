/** Asks a Ceph cluster for its daemons and its health. */
import type { Session } from '../../hosts/session.ts'
import { hasTimedOut, describeTimeout, type CommandResult } from '../../hosts/probe-failure.ts'
import { unique } from '../../../../renderers/shared/collections.ts'
import { asFailure } from '../../failure.ts'
import { runReadOnlyHostCommand } from '../../hosts/client/commands.ts'
import { truncateOutput } from '../../hosts/truncate-output.ts'
import { timeoutFactor } from '../../bundle/timeout-factors.ts'
import {
  cephReportCommands,
  listCephMemberNodes,
  parseCephReport,
  UnexpectedCephOutputError,
  type CephCandidate,
  type CephReport,
  type CephReportPart,
  type CephHealthCheck,
} from './report.ts'

export type CephReading =
  /** No node is a member. Nodes may still be clients, or have a leftover configuration. */
  | { readonly kind: 'none' }
  | { readonly kind: 'answered'; readonly report: CephReport }
  | { readonly kind: 'no-answer'; readonly why: string }

/**
 * Makes no call if no node has Ceph's daemons or /etc/pve/ceph.conf. Never throws for a failure of Ceph or of a host.
 * `preferred` is asked first.
 */
export async function readCephCluster(
  session: Session,
  nodes: readonly CephCandidate[],
  preferred?: string,
): Promise<CephReading> {
  const hosts = listHostsWithCeph(nodes)
  const [first, ...others] = hosts.toSorted((a, b) => Number(b === preferred) - Number(a === preferred))
  if (first === undefined) return { kind: 'none' }
  const quorum = await runCephOnAnyHost(session, [first, ...others], cephReportCommands.quorum)
  if (quorum.exit !== 0) {
    // With a leftover configuration, `ceph` gives up by itself and no node has the data of a daemon.
    const isLeftover = !hasTimedOut(quorum) && listHostsWithCephDaemons(nodes).length === 0
    return isLeftover ? { kind: 'none' } : noAnswer(quorum)
  }
  const queryPart = async (part: CephReportPart) =>
    [part, part === 'quorum' ? quorum : await runCeph(session, quorum.host, cephReportCommands[part])] as const
  const results = new Map(await Promise.all((Object.keys(cephReportCommands) as CephReportPart[]).map(queryPart)))
  const failed = [...results.values()].find(({ exit }) => exit !== 0)
  if (failed !== undefined) return noAnswer(failed)
  try {
    const report = parseCephReport(quorum.host, nodes, (part) => results.get(part)?.stdout ?? '')
    return listCephMemberNodes(report).length === 0 ? { kind: 'none' } : { kind: 'answered', report }
  } catch (error) {
    if (!(error instanceof UnexpectedCephOutputError)) throw error
    return noAnswer(results.get(error.part) ?? quorum)
  }
}

function noAnswer(result: CephCommandResult): CephReading {
  return { kind: 'no-answer', why: `Ceph does not answer: ${describeCephFailure(result)}` }
}

/** The hosts on which `ceph` is worth running, those with daemons first. Empty in a lab without Ceph. */
export function listHostsWithCeph(nodes: readonly CephCandidate[]): readonly string[] {
  const clients = nodes.filter(({ ceph }) => ceph?.daemons.length === 0).map(({ host }) => host)
  return unique([...listHostsWithCephDaemons(nodes), ...clients])
}

/** The members according to their disks and the lab, which is all that is known while Ceph does not answer. */
export function listHostsWithCephDaemons(nodes: readonly CephCandidate[]): readonly string[] {
  return nodes
    .filter(({ ceph, isListed }) => ceph !== undefined && (ceph.daemons.length > 0 || isListed === true))
    .map(({ host }) => host)
}

/** Without these limits and without a quorum of monitors, `ceph` would wait for minutes. */
const connectSeconds = 10
const commandSeconds = 15

/** ssh's exit code, which stands for a host that could not be asked. */
const unreachableExit = 255

export interface CephCommandResult extends CommandResult {
  readonly host: string
  /** For messages, such as "ceph osd dump". */
  readonly command: string
}

/** Runs `ceph ARGS --format json` on one host. A host that does not answer gives a failed result, not an error. */
export async function runCeph(
  session: Session,
  host: string,
  args: readonly string[],
  options: { readonly retry?: boolean } = {},
): Promise<CephCommandResult> {
  const seconds = connectSeconds * timeoutFactor(session, host)
  const argv = ['ceph', '--connect-timeout', String(seconds), ...args, '--format', 'json']
  const result = await runReadOnlyHostCommand(session, host, argv, commandSeconds, options).catch((error: unknown) => {
    return { exit: unreachableExit, stdout: '', stderr: asFailure(error).failure.what }
  })
  return { ...result, host, command: ['ceph', ...args].join(' ') }
}

/**
 * Returns the first successful result, or else the first host's. The other hosts are asked only if the first fails, and
 * all at once, so that a cluster without quorum costs two timeouts.
 */
export async function runCephOnAnyHost(
  session: Session,
  [first, ...others]: readonly [string, ...string[]],
  args: readonly string[],
): Promise<CephCommandResult> {
  const result = await runCeph(session, first, args, { retry: others.length === 0 })
  if (result.exit === 0) return result
  const results = await Promise.all(others.map((host) => runCeph(session, host, args, { retry: false })))
  return results.find(({ exit }) => exit === 0) ?? result
}

export function describeCephFailure(result: CephCommandResult): string {
  const subject = `"${result.command}" on ${result.host}`
  if (hasTimedOut(result)) return `${subject} ${describeTimeout(result)}`
  if (result.exit === 0) return `${subject} printed unexpected output`
  const lastLine = result.stderr.trim().split('\n').at(-1) ?? ''
  return `${subject} exited with ${result.exit}${lastLine === '' ? '' : ` (${truncateOutput(lastLine, 200)})`}`
}

/** The summary for `quorate status`. */
export interface CephStatus {
  /** For example "HEALTH_OK". Null if Ceph does not answer. */
  readonly health: string | null
  /** Null if Ceph answers. */
  readonly why: string | null
  readonly checks: readonly (Omit<CephHealthCheck, 'isMuted'> & { readonly muted: boolean })[]
  readonly monitors: readonly DaemonStatus[]
  readonly osds: readonly (DaemonStatus & { readonly in: boolean })[]
}

interface DaemonStatus {
  readonly id: string
  readonly node: string | null
  readonly up: boolean
}

/** Returns null, without any call, if no node has Ceph. */
export async function queryCephStatus(session: Session, nodes: readonly CephCandidate[]): Promise<CephStatus | null> {
  const reading = await readCephCluster(session, nodes)
  if (reading.kind === 'none') return null
  if (reading.kind === 'no-answer') return { health: null, why: reading.why, checks: [], monitors: [], osds: [] }
  const { status, checks, monitors, osds } = reading.report
  return {
    health: status,
    why: null,
    checks: checks.map(({ name, severity, isMuted, message }) => ({ name, severity, muted: isMuted, message })),
    monitors: monitors.map(({ id, node, isUp }) => ({ id, node, up: isUp })),
    osds: osds.map(({ id, node, isUp, isIn }) => ({ id, node, up: isUp, in: isIn })),
  }
}
