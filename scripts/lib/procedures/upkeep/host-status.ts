/** Runs upkeep.sh on a host to query its update and kernel status, and to carry out upkeep actions. */
import { FailureError } from '../../failure.ts'
import { queryOrFail, requireCommandSuccess } from '../../hosts/command-runner.ts'
import { malformedReplyError } from '../../hosts/call-errors.ts'
import type { CommandResult } from '../../hosts/probe-failure.ts'
import { describeAptSourceErrors } from '../../hosts/packages/install-errors.ts'
import type { HostCommands } from '../../hosts/hosts.ts'
import type { LabRendering } from '../../bundle/rendering.ts'
import type { Session } from '../../hosts/session.ts'
import { describeUnitBootProblem, findUnitBootProblems } from '../../hosts/state/boot-units.ts'
import { inspectHost } from '../../hosts/state/inspect.ts'
import { buildUnitInspectionQuery } from '../../hosts/state/survey.ts'
import { parseUpdateProgress, type UpdateProgress } from './update-progress-record.ts'
import { parsePendingAptUpdates, type AptUpdates } from './pending-updates.ts'
import type { UpkeepRequest } from './request.ts'
import { upkeepScript } from './upkeep-script.ts'

export interface UpdateStatus {
  readonly host: string
  /** The boot ID, which changes with every boot. */
  readonly boot: string
  readonly progress: UpdateProgress
  readonly runningKernel: string
  readonly isNewestRunning: boolean
  /** An installed kernel that has not been tried yet. Null if there is none. */
  readonly newKernel: string | null
  /**
   * The method for booting the new kernel once, so that a power cycle returns to the old kernel. Null if the host has
   * no such method.
   */
  readonly trialBootMethod: string | null
  /** The owner of the kernel pin in the host's boot loader. */
  readonly pinOwner: 'quorate' | 'person' | 'nobody'
  readonly canPin: boolean
  /**
   * The configuration files that dpkg kept during this rolling update, saving the package's new version next to them.
   */
  readonly keptConfigs: readonly string[]
  /** Reasons why the host is not up to date even if apt has nothing to do. */
  readonly caveats: readonly string[]
  /**
   * - `restart`: why the host needs a reboot
   * - `obstacles`: why it must not reboot
   * - `refusals`: why it must not be updated at all
   * - `busy`: why it cannot be updated right now
   * - `failed`: the failed units
   */
  readonly restart: readonly string[]
  readonly obstacles: readonly string[]
  readonly refusals: readonly string[]
  readonly busy: readonly string[]
  readonly failed: readonly string[]
  /** The pools that are missing, degraded, resilvering, damaged or unreadable, each with a next step. */
  readonly poolProblems: readonly string[]
  /** The Ceph daemons whose program was replaced after they started, such as "osd.3". */
  readonly outdatedCephDaemons: readonly string[]
  /** Empty unless a daemon is outdated. */
  readonly installedCephVersion: string
  /** The host's OSDs on which quorate has set noout. */
  readonly nooutOsds: readonly string[]
  /** The OSDs on which a change of noout was interrupted. Their flag may be quorate's or a person's. */
  readonly unconfirmedNooutOsds: readonly string[]
  /** The daemons that cephadm runs in containers. */
  readonly cephadmDaemons: readonly string[]
  /** The absolute difference between the host's clock and the local clock. */
  readonly skewSeconds: number
}

const scriptCommand = (...args: readonly string[]) => ['sh', '-c', upkeepScript, 'sh', ...args]

/** With `retryKernel`, a kernel that failed to boot counts as untried. */
export async function queryUpdateStatus(
  { commands, clock, retryKernel }: HostCommands & { readonly retryKernel?: boolean },
  host: string,
): Promise<UpdateStatus> {
  const lines = (await queryOrFail(commands, host, scriptCommand('look'), 'inspecting the host')).split('\n')
  const valuesOfKind = (kind: string) =>
    lines.filter((line) => line.startsWith(`${kind} `)).map((line) => line.slice(kind.length + 1))
  const [boot] = valuesOfKind('boot')
  const [time] = valuesOfKind('time')
  const [runningKernel = '', newest = '', trialBootMethod] = valuesOfKind('kernel')[0]?.split(' ') ?? []
  if (boot === undefined || time === undefined || trialBootMethod === undefined)
    throw malformedReplyError(host, 'the boot ID, kernel or time is missing')
  const stored = parseUpdateProgress(host, valuesOfKind('note')[0] ?? '{}')
  const progress = retryKernel === true ? { ...stored, badKernel: undefined } : stored
  const [owner, method = 'none'] = valuesOfKind('pin')[0]?.split(' ') ?? []
  const newKernel = newest === runningKernel || newest === progress.badKernel ? null : newest
  const obstacles = valuesOfKind('obstacle')
  if (trialBootMethod === 'none' && owner !== 'quorate' && newest === progress.badKernel && newest !== runningKernel)
    obstacles.push(`the kernel ${newest} failed to boot before; remove it`)
  return {
    host,
    boot,
    progress,
    runningKernel,
    newKernel,
    isNewestRunning: newest === runningKernel,
    trialBootMethod: trialBootMethod === 'none' ? null : trialBootMethod,
    pinOwner: owner === 'quorate' || owner === 'person' ? owner : 'nobody',
    canPin: method !== 'none' && owner !== 'person',
    keptConfigs: valuesOfKind('conffile'),
    caveats: valuesOfKind('caveat'),
    restart: [...(newKernel === null ? [] : [`the kernel ${newKernel} is installed`]), ...valuesOfKind('restart')],
    obstacles,
    refusals: valuesOfKind('refusal'),
    busy: valuesOfKind('busy').filter((reason) => !reason.startsWith('storage: ')),
    poolProblems: valuesOfKind('busy storage:'),
    failed: valuesOfKind('failed'),
    outdatedCephDaemons: valuesOfKind('ceph-outdated').flatMap((line) => /^\w+\.[\w.-]+(?= )/.exec(line)?.[0] ?? []),
    installedCephVersion: /ceph version (\S+)/.exec(valuesOfKind('ceph-outdated')[0] ?? '')?.[1] ?? '',
    nooutOsds: valuesOfKind('ceph-noout')[0]?.match(/osd\.\d+/g) ?? [],
    unconfirmedNooutOsds: valuesOfKind('ceph-noout-unconfirmed').filter((name) => /^osd\.\d+$/.test(name)),
    cephadmDaemons: valuesOfKind('ceph-container'),
    skewSeconds: Math.abs(Number(time) - clock.now() / 1000),
  }
}

/** For every decision about a reboot. It asks the host each time, because an update may disable a unit. */
export async function queryStatusWithUnitObstacles(request: UpkeepRequest, host: string): Promise<UpdateStatus> {
  const status = await queryUpdateStatus(request, host)
  return { ...status, obstacles: [...status.obstacles, ...(await request.findUnitObstacles(host))] }
}

/** A host is not rebooted while a unit of the lab would not start again. */
export function createUnitObstacleCheck(session: Session, target: LabRendering): UpkeepRequest['findUnitObstacles'] {
  return async (host) => {
    const facts = await inspectHost(host, session, buildUnitInspectionQuery(target, host))
    const problems = findUnitBootProblems(facts, target.hosts[host])
    return problems.filter(({ isDrift }) => isDrift).map(describeUnitBootProblem)
  }
}

/** A host cannot read one of its package sources. */
export class AptSourceError extends FailureError {}

function refuseSourceError(host: string, { exit, stdout }: CommandResult): void {
  const found = exit === 0 ? null : describeAptSourceErrors(stdout)
  const now = 'nothing was installed on any host'
  if (found !== null)
    throw new AptSourceError(
      { code: 'package-sources-failed', what: found.what, next: found.next, where: host, now },
      4,
    )
}

/**
 * `source` is 'kept' to use the package lists saved for this rolling update, or 'now' to use the current state of the
 * repositories.
 */
export async function queryAptUpdates(hosts: HostCommands, host: string, source: 'kept' | 'now'): Promise<AptUpdates> {
  const result = await hosts.commands.query(host, scriptCommand(`pending_${source}`))
  refuseSourceError(host, result)
  return parsePendingAptUpdates(requireCommandSuccess(host, `reading the package lists on ${host}`, result))
}

const actionTitles = {
  fetch: 'downloading packages',
  install: 'the update',
  restart: 'the reboot',
  pin: 'pinning the running kernel',
  check_room: 'checking disk space',
  keep_kernel: 'making the new kernel the default',
  forget: 'removing downloaded packages',
  set_noout: 'setting noout',
  unset_noout: 'removing noout',
  begin_noout: 'recording noout',
  confirm_noout: 'recording noout',
  change_noout: 'changing noout',
  note: 'writing /var/lib/quorate/upkeep/note',
}

export async function runUpkeepAction(
  { commands }: HostCommands,
  host: string,
  action: keyof typeof actionTitles,
  ...args: readonly string[]
): Promise<void> {
  const result = await commands.run(host, scriptCommand(action, ...args))
  if (action === 'fetch') refuseSourceError(host, result)
  requireCommandSuccess(host, `${actionTitles[action]} on ${host}`, result)
}

export function saveProgress(hosts: HostCommands, host: string, progress: UpdateProgress): Promise<void> {
  return runUpkeepAction(hosts, host, 'note', JSON.stringify(progress))
}
