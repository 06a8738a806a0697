/** Creates a guest on its node and starts it. For a managed guest, waits until it is reachable over SSH. */
import type { GuestCreationPlan } from '../../../../renderers/renderer.ts'
import { failed, type FailureError } from '../../failure.ts'
import type { Clock } from '../../clock.ts'
import type { DeployEventListener } from '../../hosts/event.ts'
import type { Session } from '../../hosts/session.ts'
import { disableHostKeyRegeneration } from './vm-host-keys.ts'
import { listCreationChecks, type NewGuestBackupPolicy } from './creation-checks.ts'
import { areQueriesRecent, startCreationQueries, type GuestCreationQueries } from './creation-queries.ts'
import { installGuestAgent } from './guest-agent.ts'
import { disableSshSocket } from './ssh-socket.ts'
import { writeNewVendorFile } from './vendor-files.ts'
import { formatGuestLabel } from './missing-guests.ts'
import {
  queryGuestCreation,
  shutDownNewGuest,
  startGuestCreation,
  type GuestCreationRecord,
} from '../../hosts/client/proxmox-guests.ts'
import { timeoutFactor } from '../../bundle/timeout-factors.ts'
import { ifOnlyTooSlow } from '../../ssh/too-slow.ts'
import { doublingPauses } from '../../hosts/poll-until.ts'
import { waitForHostJob } from '../../hosts/wait-for-job.ts'
import { waitForLogin } from '../../hosts/wait-for-login.ts'

export interface GuestCreationContext {
  readonly session: Session
  readonly clock: Clock
  readonly report: DeployEventListener
  readonly keepLease: () => Promise<void>
}

const startOverAdvice =
  'another template, image, storage or node applies only after you have destroyed this unused guest'

/** Allows for downloading a template of several hundred MiB over a slow link. */
const creationTimeoutMs = 1_800_000
/** The time to wait for a new guest's sshd, which generates its keys at the first boot. */
const bootSeconds = 180
/** A container takes some seconds, so it is polled more often than a download or a VM's first boot. */
const creationPauseMs = (count: number): number => doublingPauses(100, count < 40 ? 500 : 2000)(count)

/**
 * If `exists` is set, the guest is only started. Throws a FailureError on failure. The node then reports how far the
 * creation got, and the next run continues from there. `planned` has the plan's queries, unless the steps and
 * operations since then may have changed the storages.
 */
export async function createAndStartGuest(
  tools: GuestCreationContext,
  host: string,
  guest: GuestCreationPlan,
  exists: boolean,
  hostsInRun: Pick<ReadonlySet<string>, 'has'>,
  policy: NewGuestBackupPolicy = {},
  planned: GuestCreationQueries | null = null,
): Promise<void> {
  const { session, report } = tools
  const { node } = guest
  const startedAt = tools.clock.now()
  if (!exists) {
    const isRecent = planned !== null && areQueriesRecent(planned, tools.clock)
    const queries = isRecent ? planned : startCreationQueries(tools, [guest], hostsInRun)
    for (const { check } of listCreationChecks(queries, host, guest, hostsInRun, policy)) await check()
    await writeNewVendorFile(session, guest)
    await tools.keepLease()
  }
  report({ kind: 'guest', host, detail: exists ? `starting on ${node}` : `creating ${guest.title}` })
  await startGuestCreation(session, host, guest)
  await waitForCreation(tools, host, guest)
  if (guest.unmanaged === true) {
    const install = guest.installer === undefined ? '' : '; install its system on the console in the web interface'
    report({ kind: 'guest', host, detail: `running on ${node}${install}` })
    return
  }
  if (guest.installer !== undefined)
    throw failed('guest-not-installed', host, {
      what: `${host} was created with an empty disk, so quorate cannot log in to it yet`,
      now: `${formatGuestLabel(guest)} is running its installer on ${guest.node}`,
      next: `install the system on the console in the web interface, with the address from guests/${host}.yaml, an SSH server, qemu-guest-agent, and the deployer's key in /root/.ssh/authorized_keys; then deploy again`,
    })
  await waitForSsh(tools, host, guest)
  await (guest.tool === 'qm' ? prepareNewVm(tools, host) : disableSshSocket(session, host))
  report({ kind: 'guest', host, detail: `reachable after ${Math.round((tools.clock.now() - startedAt) / 1000)} s` })
}

async function prepareNewVm(tools: GuestCreationContext, host: string): Promise<void> {
  await disableHostKeyRegeneration(tools.session, host)
  if (await installGuestAgent(tools, host)) return
  const detail = 'has no guest agent yet; until it reboots, it tries to install qemu-guest-agent every 30 minutes'
  tools.report({ kind: 'guest', host, detail })
}

/** Stops a new guest to which the run has deployed nothing. The guest is not deleted. */
export async function stopUnusedNewGuest(
  { session, report }: GuestCreationContext,
  host: string,
  guest: GuestCreationPlan,
): Promise<void> {
  const { node } = guest
  await shutDownNewGuest(session, host, guest)
  const detail = `stopped, because this run created it but deployed nothing to it; it remains on ${node} as ${formatGuestLabel(guest)} for the next run`
  report({ kind: 'guest', host, detail })
}

async function waitForCreation(tools: GuestCreationContext, host: string, guest: GuestCreationPlan): Promise<void> {
  const { node, vmid } = guest
  const limitMs = creationTimeoutMs * timeoutFactor(tools.session, node, host)
  const retryAdvice = 'then deploy again; quorate waits for the creation to finish'
  const status = await waitForHostJob(tools, {
    host: node,
    activity: `create ${host}`,
    query: () => queryGuestCreation(tools.session, guest),
    isRunning: ({ state }) => state === 'running',
    readLog: ({ output }) => output,
    limitMs,
    pauseMs: creationPauseMs,
    ifUnreachable: {
      now: `the creation may continue in the background; nothing was deployed to ${host}`,
      next: `check that ${node} is reachable, ${retryAdvice}`,
    },
  })
  if (status.state === 'running') {
    const what = `${node} is still creating ${host} after ${limitMs / 60_000} minutes`
    const next = `check /var/lib/quorate/making/${vmid}.log on ${node}, ${retryAdvice}; ${ifOnlyTooSlow}`
    throw failed('guest-create-timeout', host, { what, now: 'the creation continues in the background', next })
  }
  const interruption = status.state === 'broken' ? 'the job was killed, or the node rebooted; its last output: ' : ''
  if (status.state !== 0) throw creationFailedError(host, guest, interruption + status.output.trim(), status.guest)
}

function creationFailedError(
  host: string,
  guest: GuestCreationPlan,
  output: string,
  found: GuestCreationRecord | undefined,
): FailureError {
  const what = `${guest.node} failed to create ${host} (${formatGuestLabel(guest)}): ${output}; ${describeGuestState(guest, found)}`
  const next = `fix the problem in guests/${host}.yaml or on ${guest.node}, then deploy again${found?.node == null ? '' : `; ${startOverAdvice}`}`
  return failed('guest-create-failed', host, { what, now: `nothing was deployed to ${host}`, next })
}

function describeGuestState(guest: GuestCreationPlan, fact: GuestCreationRecord | undefined): string {
  if (fact === undefined)
    return `it is not known whether ${formatGuestLabel(guest)} exists, because /etc/pve is not mounted on ${guest.node}`
  if (fact.node === null) return `${formatGuestLabel(guest)} does not exist`
  const lock = fact.lock === null ? '' : ` and is locked (${fact.lock})`
  return `${formatGuestLabel(guest)} exists on ${fact.node}${lock}`
}

async function waitForSsh(tools: GuestCreationContext, host: string, guest: GuestCreationPlan): Promise<void> {
  const problem = await waitForLogin(tools, host, { seconds: bootSeconds, awaitsKeys: guest.tool === 'qm' })
  if (problem === null) return
  const now = `${formatGuestLabel(guest)} is running on ${guest.node}`
  const pin = guest.tool === 'qm' ? `; if its host key is not known, pin it: quorate trust ${host}=SHA256:…` : ''
  const openConsole = `open the guest's console on ${guest.node}: ${guest.tool} ${guest.tool === 'pct' ? 'enter' : 'terminal'} ${guest.vmid}`
  const next =
    problem.next === null
      ? `correct the network settings in guests/${host}.yaml, or ${openConsole}${pin}; then deploy again; ${startOverAdvice}; ${ifOnlyTooSlow}`
      : `${problem.next}; then deploy again; to ${openConsole}; ${startOverAdvice}`
  throw failed('guest-unreachable', host, {
    what: `${host} was created but is unreachable: ${problem.what}`,
    now,
    next,
  })
}
