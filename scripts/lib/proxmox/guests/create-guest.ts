/** Creates a guest on its node and starts it. For a managed guest, waits until it is reachable over SSH. */
import type { GuestCreationPlan, PerHost } from '../../../../renderers/renderer.ts'
import { failed, refused } from '../../failure.ts'
import type { DeployEventListener } from '../../hosts/event.ts'
import type { Session } from '../../hosts/session.ts'
import {
  queryGuestCreation,
  shutDownNewGuest,
  startGuestCreation,
  writeVendorFiles,
  type GuestCreationRecord,
} from '../../hosts/client/proxmox-guests.ts'
import { timeoutFactor } from '../../bundle/timeout-factors.ts'
import { ifOnlyTooSlow } from '../../ssh/too-slow.ts'
import { doublingPauses } from '../../hosts/poll-until.ts'
import { waitForHostJob, type HostJobContext } from '../../hosts/wait-for-job.ts'
import { waitForLogin } from '../../hosts/wait-for-login.ts'
import { writeRecoveryRecords, type RecoveryRecord } from '../../hosts/client/recovery.ts'
import { isLabBackupJob, listJobsCoveringGuest } from '../cluster/config/backup-coverage.ts'
import { readPveConfigFiles } from '../cluster/config/config-files.ts'
import type { LabRendering } from '../../bundle/rendering.ts'
import { mapConcurrently } from '../../map-concurrently.ts'
import { unique } from '../../../../renderers/shared/collections.ts'
import { formatGuestLabel } from '../guest-kinds.ts'
import { installAddressWait } from './address-wait.ts'
import { disableHostKeyRegeneration, installGuestAgent, disableSshSocket } from './prepare-system.ts'
import {
  listCreationChecks,
  startCreationQueries,
  type NewGuestBackupPolicy,
  type GuestCreationQueries,
  type RunHosts,
} from './creation-checks.ts'
import type { Clock } from '../../clock.ts'

export interface GuestCreationContext extends HostJobContext {
  readonly report: DeployEventListener
}

const startOverAdvice =
  'another template, image, storage or node applies only after you have destroyed this unused guest'

/** After this time a storage may have gone offline, although the run has not touched it. */
const maxReplyAgeMs = 60_000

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
  hostsInRun: RunHosts,
  policy: NewGuestBackupPolicy = {},
  planned: GuestCreationQueries | null = null,
): Promise<void> {
  const { session, report } = tools
  const { node } = guest
  const startedAt = tools.clock.now()
  if (!exists) {
    const isRecent = planned !== null && tools.clock.now() - planned.startedAt < maxReplyAgeMs
    const queries = isRecent ? planned : startCreationQueries(tools, [guest], hostsInRun)
    for (const { check } of listCreationChecks(queries, host, guest, hostsInRun, policy)) await check()
    await writeNewVendorFile(session, guest)
    await tools.keepLease()
  }
  report({ kind: 'guest', host, isCreation: true, detail: exists ? `starting on ${node}` : `creating ${guest.title}` })
  await startGuestCreation(session, host, guest)
  await waitForCreation(tools, host, guest)
  if (guest.unmanaged === true) {
    const install = guest.installer === undefined ? '' : '; install its system on the console in the web interface'
    return report({ kind: 'guest', host, isCreation: true, detail: `running on ${node}${install}` })
  }
  if (guest.installer !== undefined)
    throw failed('guest-not-installed', host, {
      what: `${host} was created with an empty disk, so quorate cannot log in to it yet`,
      now: `${formatGuestLabel(guest)} is running its installer on ${guest.node}`,
      next: `install the system on the console in the web interface, with the address from guests/${host}.yaml, an SSH server, qemu-guest-agent, and the deployer's key in /root/.ssh/authorized_keys; then deploy again`,
    })
  await waitForSsh(tools, host, guest)
  await (guest.tool === 'qm' ? prepareNewVm(tools, host) : disableSshSocket(session, host))
  await installAddressWait(session, host)
  report({
    kind: 'guest',
    host,
    isCreation: true,
    detail: `reachable after ${Math.round((tools.clock.now() - startedAt) / 1000)} s`,
  })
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
  if (status.state === 0) return
  const interruption = status.state === 'broken' ? 'the job was killed, or the node rebooted; its last output: ' : ''
  throw failed('guest-create-failed', host, {
    what: `${node} failed to create ${host} (${formatGuestLabel(guest)}): ${interruption}${status.output.trim()}; ${describeGuestState(guest, status.guest)}`,
    now: `nothing was deployed to ${host}`,
    next: `fix the problem in guests/${host}.yaml or on ${node}, then deploy again${status.guest?.node == null ? '' : `; ${startOverAdvice}`}`,
  })
}

function describeGuestState(guest: GuestCreationPlan, fact: GuestCreationRecord | undefined): string {
  const label = formatGuestLabel(guest)
  if (fact === undefined)
    return `it is not known whether ${label} exists, because /etc/pve is not mounted on ${guest.node}`
  if (fact.node === null) return `${label} does not exist`
  return `${label} exists on ${fact.node}${fact.lock === null ? '' : ` and is locked (${fact.lock})`}`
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

async function prepareNewVm(tools: GuestCreationContext, host: string): Promise<void> {
  await disableHostKeyRegeneration(tools.session, host)
  if (await installGuestAgent(tools, host)) return
  const detail = 'has no guest agent yet; until it reboots, it tries to install qemu-guest-agent every 30 minutes'
  tools.report({ kind: 'guest', host, isCreation: true, detail })
}

/** Every node gets a VM's cloud-init vendor file, because the VM does not start without it. */
async function writeNewVendorFile(session: Session, { vmid, vendorData }: GuestCreationPlan): Promise<void> {
  if (vendorData === undefined) return
  await mapConcurrently(vendorData.nodes, (node) => writeVendorFiles(session, node, 'new', [{ vmid, ...vendorData }]))
}

/** Gives the files of existing VMs to the nodes that lack them, such as a node that has just joined. Returns those nodes. */
export async function writeMissingVendorFiles(
  session: Session,
  hosts: RunHosts,
  guests: PerHost<GuestCreationPlan>,
): Promise<readonly string[]> {
  const files = Object.values(guests).flatMap(({ vmid, vendorData }) => (vendorData ? { vmid, ...vendorData } : []))
  const nodes = unique(files.flatMap((file) => file.nodes)).filter((node) => hosts.has(node))
  const written = await mapConcurrently(nodes, (node) => writeVendorFiles(session, node, 'known', files))
  return nodes.filter((_node, index) => written[index])
}

/** Stops a new guest to which the run has deployed nothing. The guest is not deleted. */
export async function stopUnusedNewGuest(
  { session, report }: GuestCreationContext,
  host: string,
  guest: GuestCreationPlan,
): Promise<void> {
  await shutDownNewGuest(session, host, guest)
  const detail = `stopped, because this run created it but deployed nothing to it; it remains on ${guest.node} as ${formatGuestLabel(guest)} for the next run`
  report({ kind: 'guest', host, detail })
}

/**
 * Prepares the creation of an empty guest in place of one that may be lost. `isHeld` says that the lab's jobs must leave
 * the guest out. Returns warnings about other jobs that cover it.
 */
export async function prepareEmptyGuest(
  { session, target, clock }: { readonly session: Session; readonly target: LabRendering; readonly clock: Clock },
  host: string,
  { node, vmid }: GuestCreationPlan,
  { isHeld, isRebuild = false }: Pick<RecoveryRecord, 'isRebuild'> & { readonly isHeld: boolean },
): Promise<readonly string[]> {
  const jobs = listJobsCoveringGuest(await readPveConfigFiles(session, node), String(vmid), node)
  if (isHeld && jobs.some((job) => isLabBackupJob(target, job)))
    throw refused('cluster-config-unsafe', host, {
      what: `the lab's backup job still covers VMID ${vmid}, so an empty ${host} could prune the earlier backups`,
      next: `deploy without --only; if you added ${vmid} to that job by hand, remove it first`,
    })
  const emptySince = Math.floor(clock.now() / 1000)
  await writeRecoveryRecords(session, node, [[vmid, { state: isHeld ? 'empty' : 'done', isRebuild, emptySince }]])
  const risk = `may prune the earlier backups of VMID ${vmid}; protect them, or take ${host} out of that job`
  const otherJobs = jobs.filter((job) => !isLabBackupJob(target, job))
  return otherJobs.map(({ id }) => `the backup job ${id} is not part of the lab, and ${risk}`)
}
