/** The operations that take a guest from its restored disks to running, if it is complete. */
import type { GuestConfigSetting } from '../../../../renderers/shared/formats/parse-guest-config.ts'
import type { OrderedGuest } from '../../../../renderers/shared/model/ordered-guest.ts'
import { isConfigOfGuest } from '../../../../renderers/shared/guests/config-path.ts'
import { parseGuestLines } from '../../../../renderers/shared/guests/keys.ts'
import { listMovedNics, normalizeGuestConfig } from '../../../../renderers/shared/guests/view.ts'
import { keepLargerDisks, listLabDiskKeys } from '../../bundle/guests/guest-disks.ts'
import { refused } from '../../failure.ts'
import { typicalTime } from '../../rollout/typical-times.ts'
import { markGuestsAsCreated, writeVendorFiles } from '../../hosts/client/proxmox-guests.ts'
import { configureRestoredGuest, writeRecoveryRecords } from '../../hosts/client/recovery.ts'
import { waitForLogin, type LoginProblem } from '../../hosts/wait-for-login.ts'
import { describeMissingDisks, listBindMounts } from '../../proxmox/restore-command.ts'
import { kindOf, isNamedAs } from '../../proxmox/guest-kinds.ts'
import { queryGuestPower } from '../../proxmox/guest-power.ts'
import { Cluster } from '../../proxmox/cluster.ts'
import { isLabBackupJob, listJobsCoveringGuest } from '../../proxmox/cluster/config/backup-coverage.ts'
import { readPveConfigFiles } from '../../proxmox/cluster/config/config-files.ts'
import { listNodeStorages } from '../../proxmox/storages.ts'
import { ifOnlyTooSlow } from '../../ssh/too-slow.ts'
import { refuseUnavailableDevices } from '../refusals/node-resources.ts'
import { authorizeNodeKeys } from '../../proxmox/guests/authorize-keys.ts'
import { findAnsweringAddresses } from '../../proxmox/guests/needs/addresses.ts'
import { queryNodeDevices } from '../../proxmox/guests/passthrough/node-devices.ts'
import { readPmxcfsFiles } from '../../hosts/read-pmxcfs.ts'
import { waitUntilClear } from '../../hosts/wait-until-clear.ts'
import type { RestoreOperation, GuestRestore } from './restore-backup.ts'
import type { RestoreContext } from './request.ts'
import { listSurvivingSharedDisks } from './restore-volumes.ts'

const bootSeconds = 300
const agentSeconds = 120
const pingSeconds = 2
const hasDataScript = 'path=${QUORATE_ROOT-}$1; [ -e "$path" ] && [ -n "$(ls -A "$path" | head -n 1)" ]'

/** Says what the guest would miss if it started now. */
export async function listGaps({ commands, target }: RestoreContext, restore: GuestRestore): Promise<string[]> {
  const { guest, config, record } = restore
  const { name, node, tool, vmid } = guest
  const shared = await listSurvivingSharedDisks(commands, guest, config, record)
  const reattached = [...Object.values(target.passthrough?.[name]?.disks ?? {}), ...shared.map(({ source }) => source)]
  const labDisks = listLabDiskKeys(parseGuestLines(Object.values(findLabEntries(target, vmid)).join('')), tool)
  const gaps = [...describeMissingDisks(config, vmid, reattached, [...labDisks.keys()])]
  for (const { source } of listBindMounts(config))
    if ((await commands.query(node, ['sh', '-c', hasDataScript, 'sh', source])).exit !== 0)
      gaps.push(`the bind-mounted ${source} is not in the backup, and is missing or empty on ${node}`)
  const usesFirewall = config.some(({ key, value }) => key.startsWith('net') && /\bfirewall=1/.test(value))
  if (!record.isRebuild || !usesFirewall) return gaps
  const paths = [`firewall/${vmid}.fw`, 'firewall/cluster.fw']
  const files = await readPmxcfsFiles(commands, node, paths)
  const [own, cluster] = paths.map((path) => /^\s*enable:\s*[1-9]/im.test(files.get(path) ?? ''))
  if (own && !cluster) gaps.push("its firewall rules have no effect until you enable the datacenter's firewall")
  return gaps
}

function findLabEntries({ hosts }: RestoreContext['target'], vmid: number): Readonly<Record<string, string>> {
  const files = Object.values(hosts).flatMap(({ parts }) => parts.flatMap((part) => part.files))
  return files.find(({ path }) => isConfigOfGuest(path, vmid))?.entries ?? {}
}

/** Adds what the restore command has left out or copied, except "onboot" and "protection". */
export function completeConfig({ guest, config, record }: GuestRestore): RestoreOperation {
  const { name, node, vmid } = guest
  const { nameKey } = kindOf(guest)
  const hasOldName = !isNamedAs(config.find(({ key }) => key === nameKey)?.value, vmid, name)
  return {
    kind: 'complete-restored-config',
    title: 'set its name and its bind mounts',
    done: 'set its name and its bind mounts',
    isRoutine: true,
    duration: typicalTime('hostCommands'),
    async run(context) {
      const shared = await listSurvivingSharedDisks(context.commands, guest, config, record)
      const mounts = [...listBindMounts(config), ...shared].map(({ key }) => key)
      const options = formatOptions(config, mounts)
      if (hasOldName) options.push(`--${nameKey}`, name)
      await new Cluster(context, node).configure(guest, options, `configuring ${name}`)
      if (context.target.guests?.[name] !== undefined) await markGuestsAsCreated(context.session, node, [[vmid, name]])
      await writeRecoveryRecords(context.session, node, [[vmid, { ...record, state: 'stopped' }]])
    },
  }
}

/** `isReturning` is set for a guest that quorate has destroyed. */
export function startGuest(restore: GuestRestore, isReturning: boolean): RestoreOperation {
  const { guest, config, record } = restore
  const { name, node, vmid } = guest
  return {
    kind: 'start-restored-guest',
    title: "start with the lab's settings",
    done: "started with the lab's settings",
    duration: typicalTime('startGuests'),
    async run(context) {
      const { commands, session } = context
      const { isRunning } = await queryGuestPower(commands, guest)
      if (!context.acceptIncomplete.includes(name)) await refuseGaps(context, guest, await listGaps(context, restore))
      if (!isRunning && record.isRebuild === true) await refuseAddressInUse(context, guest)
      // On a new server, the same address or disk may be the node's own.
      if (context.target.passthrough?.[name] !== undefined)
        refuseUnavailableDevices(context.target, name, node, await queryNodeDevices(commands, node), true)
      await applyLabSettings(context, restore)
      const isTemplate = config.some(({ key, value }) => key === 'template' && value === '1')
      context.reportProgress(name, `starting on ${node}`)
      if (!isRunning && !isTemplate) await new Cluster(context, node).start(guest, `starting ${name}`)
      await waitUntilUsable(context, guest)
      if (isReturning && !isTemplate) await renewKeysOfCreatedGuest(context, restore)
      if (record.pausesHa === true) await new Cluster(context, node).setHaState(vmid, 'started', { isRestore: true })
      await writeRecoveryRecords(session, node, [[vmid, { ...record, state: 'started' }]])
      return isRunning || isTemplate ? { done: "applied the lab's settings" } : {}
    },
  }
}

async function refuseGaps({ session, target }: RestoreContext, guest: OrderedGuest, gaps: string[]): Promise<void> {
  if (gaps.length === 0) return
  const { name, node, vmid } = guest
  const otherJobs = listJobsCoveringGuest(await readPveConfigFiles(session, node), String(vmid), node)
    .filter((job) => !isLabBackupJob(target, job))
    .map(({ id }) => `; until then, keep ${vmid} out of the backup job ${id}, which is not part of the lab`)
  const what = `${name} stays stopped, without onboot, HA or backups: ${gaps.join('; ')}`
  const next = `provide what is missing and run again; to start it as it is, or once you have filled its disks, add --accept-incomplete ${name}${otherJobs.join('')}`
  throw refused('guest-incomplete', name, { what, next })
}

async function refuseAddressInUse(context: RestoreContext, { name, node, addresses }: OrderedGuest): Promise<void> {
  const [used] = await findAnsweringAddresses(context.commands, node, addresses, pingSeconds)
  if (used === undefined) return

  const next = `switch off the machine that has this address, which may be the old ${name}, and run again`
  throw refused('address-in-use', name, { what: `${name} was not started, because ${used.ip} already answers`, next })
}

async function applyLabSettings(context: RestoreContext, { guest, config }: GuestRestore): Promise<void> {
  const { session, target } = context
  const { name, node, vmid } = guest
  const entries = findLabEntries(target, vmid)
  const view = normalizeGuestConfig(config.map(({ line }) => line).join('\n'))
  // A disk that was grown by hand cannot shrink. The next deployment reports its size.
  const settings = keepLargerDisks(new Map(Object.entries(entries)), view, '')
  const lines = [...settings.values()].map((line) => line.replace(/\n$/, ''))
  if (lines.length > 0) await configureRestoredGuest(session, guest, lines, listMovedNics(view, Object.keys(entries)))
  const absentKeys = ['onboot', 'protection'].filter((key) => entries[key] === undefined)
  const unset = absentKeys.filter((key) => config.every((each) => each.key !== key))
  const options = formatOptions(config, absentKeys)
  if (unset.length > 0) options.push('--delete', unset.join(','))
  await new Cluster(context, node).configure(guest, options, `configuring ${name}`)
  const vendorData = target.guests?.[name]?.vendorData
  if (vendorData !== undefined) await writeVendorFiles(session, node, 'known', [{ vmid, ...vendorData }])
}

function formatOptions(config: readonly GuestConfigSetting[], keys: readonly string[]): string[] {
  return config.filter(({ key }) => keys.includes(key)).flatMap(({ key, value }) => [`--${key}`, value])
}

/** Logs in only if the lab has files for the guest. A storage that stays offline stops only the guests that use it. */
async function waitUntilUsable(context: RestoreContext, guest: OrderedGuest): Promise<void> {
  const { commands, clock, target } = context
  const { name, node, serves = [] } = guest
  const hasFiles = target.hosts[name]?.parts.length !== 0
  const problem = hasFiles ? await logInOrAuthorize(context, guest) : null
  if (problem !== null) {
    const next =
      problem.next === null
        ? `check its console on ${node}; if its host key is not known, pin it with "quorate trust ${name}"; then run again; ${ifOnlyTooSlow}`
        : `${problem.next}; then run again`
    throw refused('guest-unreachable', name, { what: `${name} is running, but unreachable: ${problem.what}`, next })
  }
  if (serves.length === 0) return
  const findInactive = async () =>
    (await listNodeStorages(commands, node)).find(({ id, isActive }) => serves.includes(id) && !isActive)?.id ?? null
  await waitUntilClear({ commands, clock }, `the storages that ${name} serves`, bootSeconds, findInactive, [name])
}

async function logInOrAuthorize(context: RestoreContext, guest: OrderedGuest): Promise<LoginProblem | null> {
  const { session, clock, target } = context
  const { name, node } = guest
  // Undefined until the first attempt. A VM's agent may start after its sshd.
  let keyError: string | null | undefined
  const onRefusal = async () => {
    if (keyError !== null) keyError = await authorizeNodeKeys(context, target, guest)
  }

  const problem = await waitForLogin({ session, clock }, name, { seconds: bootSeconds, onRefusal })
  if (problem === null || typeof keyError !== 'string') return problem
  return {
    what: `${problem.what}; it has the SSH keys of its backup, and ${node} cannot add its own: ${keyError}`,
    next: `log in with an earlier key or on its console, and authorize the deployer's key`,
  }
}

/** A login shows only that this run's key works, and a guest without files has none. A later run may use another key. */
async function renewKeysOfCreatedGuest(context: RestoreContext, { guest, config }: GuestRestore): Promise<void> {
  const { target, report } = context
  const { name, node, tool } = guest
  const plan = target.guests?.[name]
  if (plan === undefined || plan.unmanaged === true || plan.existing === true) return
  if (tool === 'qm' && !config.some(({ key, value }) => key === 'agent' && /(?:^|enabled=)1/.test(value))) return

  const isBooting = tool === 'qm' && target.hosts[name]?.parts.length === 0
  const authorize = () => authorizeNodeKeys(context, target, guest)
  const error = isBooting
    ? await waitUntilClear(context, `the guest agent of ${name}`, agentSeconds, authorize, [name])
    : await authorize()
  if (error === null) return

  const detail = `${name} accepts only the SSH keys in its backup, because ${node} cannot add its own: ${error}`
  report({ kind: 'warning', detail })
}
