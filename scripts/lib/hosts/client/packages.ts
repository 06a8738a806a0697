/** Runs apt on a host, in a systemd unit that outlives the connection, and disables new units until they are deployed. */
import { malformedReplyError } from '../call-errors.ts'
import { callVerb, scriptUploadLine } from '../protocol/call.ts'
import type { Session } from '../session.ts'
import { unique } from '../../../../renderers/shared/collections.ts'

export interface AptJob {
  /** "plan" refreshes outdated package lists and simulates the installation. "install" carries that plan out, unless it has changed since. */
  readonly action: 'plan' | 'install'
  readonly packages: readonly string[]
  /** Packages whose units may start at once. */
  readonly startAtOnce?: readonly string[]
  /** Units and files that the lab manages, and that a package may ship too. */
  readonly units?: readonly string[]
  readonly paths?: readonly string[]
}

export interface AptJobResult {
  /** apt-get's exit code; 7 if the plan has changed; 1 if a reboot ended the job. */
  readonly exit: number
  /** The output of "apt-get -s". Empty if the job did not get that far. */
  readonly plan: string
  /** Packages that apt would upgrade and that have a running daemon. */
  readonly running: readonly string[]
  readonly room: { readonly neededKib: number; readonly freeKib: number } | null
  /** New units that stay disabled until a step deploys their files. */
  readonly heldBack: readonly string[]
}

export async function startAptJob(session: Session, host: string, job: AptJob): Promise<void> {
  const { action, packages, startAtOnce = [], units = [], paths = [] } = job
  const input = [
    ...packages.map((name) => ['package', name]),
    ...startAtOnce.map((name) => ['starts', name]),
    ...units.map((unit) => ['unit', unit]),
    ...paths.map((path) => ['path', path]),
    scriptUploadLine(session, host),
  ]
  await callVerb(session, host, 'packages', { args: [action], input, timeoutMs: 60_000 })
}

/** Returns up to 64 KiB of the log after `skipLines`. `result` is null while the job runs. */
export async function queryAptJob(
  session: Session,
  host: string,
  { skipLines }: { readonly skipLines: number },
): Promise<{ readonly log: string; readonly result: AptJobResult | null }> {
  const reply = await callVerb(session, host, 'installing', { args: [skipLines], timeoutMs: 30_000 })
  const { state } = reply.installing
  const log = reply.log?.text ?? ''
  if (state === 'running') return { log, result: null }
  const exit = state === 'lost' ? 1 : reply.installing.exit
  if (exit === null) throw malformedReplyError(host, 'exit in the "installing" record is missing')
  const running = reply.running.map(({ name }) => name)
  const heldBack = unique(reply.held.map(({ unit }) => unit))
  return { log, result: { exit, plan: reply.plan?.text ?? '', running, room: reply.room ?? null, heldBack } }
}

/**
 * Stops and disables the units in `disable`. The host keeps a list of units that stay disabled until their files are
 * deployed, and units that are now enabled are removed from that list. Returns whether a unit or the list has changed.
 */
export async function updateUnitsDisabledUntilDeployed(
  session: Session,
  host: string,
  { disable }: { readonly disable: readonly string[] },
): Promise<boolean> {
  const input = disable.map((unit) => ['off', unit])
  return (await callVerb(session, host, 'held', { input, timeoutMs: 60_000 })).changed.length > 0
}

/** Switches apt to Proxmox's "enterprise" or "no-subscription" repositories. */
export async function setProxmoxRepository(session: Session, host: string, repository: string): Promise<void> {
  await callVerb(session, host, 'repository', { args: [repository], timeoutMs: 60_000 })
}
