/** Handles the guests that a step restarts or readdresses, and preserves quorate's SSH access to them. */
import type { Id } from '../../../../renderers/renderer.ts'
import { isConfigOfGuest } from '../../../../renderers/shared/guests/config-path.ts'
import { parseGuestKey, parseGuestLines } from '../../../../renderers/shared/guests/keys.ts'
import { macKind, nicKind } from '../../../../renderers/shared/guests/nics.ts'
import { listSshRouteEndpoints, hasGuestSshAddressBeenRemoved, type SshEndpoint } from '../../bundle/ssh-endpoint.ts'
import type { HostConfigBundle } from '../../bundle/rendering.ts'
import { nullForFailure } from '../../failure.ts'
import type { MergedRolloutStep } from '../../rollout/steps/merge-steps.ts'
import type { GroupHealthCheckSpec } from '../../hosts/groups/group-health.ts'
import { disableHostKeyRegeneration, saveVmSshHostKeysOnNode } from '../../proxmox/guests/prepare-system.ts'
import { runBatchedHostCommands } from '../../hosts/probe.ts'
import type { Session } from '../../hosts/session.ts'
import { runChangingHostCommand } from '../../hosts/client/commands.ts'
import { unique } from '../../../../renderers/shared/collections.ts'
import type { RolloutStepContext } from './context.ts'
import { currentRolloutPosition, type RolloutState } from './rollout-state.ts'
import type { CoManagedFileWrite } from './files/co-managed-write.ts'

export interface ChangedGuest {
  readonly host: string
  readonly vmid: number
  /**
   * The endpoints that must accept SSH connections after the step. Empty if they do not change, or if the run has not
   * logged in to the guest.
   */
  readonly newEndpoints: readonly SshEndpoint[]
  /** The systemd units that the lab runs on the guest. */
  readonly units: readonly string[]
}

export function findChangedGuests(
  { target, facts }: RolloutState,
  { restarts = [], readdresses = [] }: MergedRolloutStep,
): readonly ChangedGuest[] {
  return unique([...restarts, ...readdresses.map(({ guest }) => guest)]).flatMap((host) => {
    const route = target.hosts[host]?.way
    if (route?.guest === undefined) return []
    const addedAddresses = readdresses.flatMap((change) =>
      change.guest === host && change.loses.length > 0 ? change.gains : [],
    )
    const opens = facts.has(host)
      ? listSshRouteEndpoints(route).filter(({ address }) => addedAddresses.includes(address))
      : []
    // One endpoint is enough, because the node may have no IPv6 address in that network.
    return { host, vmid: route.guest.vmid, newEndpoints: opens.slice(0, 1), units: listGuestUnits(target.hosts[host]) }
  })
}

function listGuestUnits(bundle: HostConfigBundle | undefined): readonly string[] {
  const actions = bundle?.parts.flatMap(({ files }) => files.flatMap(({ onChange }) => onChange.acts)) ?? []
  return unique(
    actions.flatMap((action) => ('unit' in action && !['stop', 'disable'].includes(action.do) ? [action.unit] : [])),
  )
}

const restartFailedScript =
  'for unit; do if systemctl is-failed "$unit"; then systemctl reset-failed "$unit"; systemctl restart "$unit"; fi; done'

/**
 * Restarts services that could not bind their address because they were rolled back while the guest had a different
 * one. The step's probes show whether the restart helped.
 */
export async function restartFailedGuestUnits(
  session: Session,
  { host, newEndpoints, units }: ChangedGuest,
): Promise<void> {
  if (newEndpoints.length === 0 || units.length === 0) return
  await runChangingHostCommand(session, host, ['sh', '-c', restartFailedScript, 'sh', ...units]).catch(nullForFailure)
}

/**
 * The group members on guests that lose an address. They may already be down because of that address, and the step
 * interrupts them anyway.
 */
export function groupMembersOnReaddressedGuests({ readdresses = [], interrupts }: MergedRolloutStep): readonly Id[] {
  return readdresses.flatMap(({ guest, loses }) =>
    loses.length === 0 ? [] : interrupts.filter((id) => id.endsWith(`@${guest}`)),
  )
}

/** The names of the guests that the node did not restart because they are stopped. */
export function stoppedGuestNames(guests: readonly ChangedGuest[], vmids: readonly number[]): readonly string[] {
  return guests.flatMap(({ host, vmid }) => (vmids.includes(vmid) ? [host] : []))
}

export interface VmWithChangedNics {
  readonly host: string
  readonly vmid: number
  /** The node that changes the VM's configuration. */
  readonly node: string
}

/**
 * Finds the quorate-created, managed VMs whose NICs or cloud-init options the given files change. cloud-init treats
 * such a VM as a new instance at its next boot.
 */
export function findVmsWithChangedNics(
  { target, facts }: RolloutState,
  files: readonly CoManagedFileWrite[],
): readonly VmWithChangedNics[] {
  const isRead = (key: string) =>
    [nicKind, macKind].includes(parseGuestKey(key).kind) ||
    /^(?:ciupgrade|citype|ciuser|nameserver|searchdomain)$/.test(key)
  const nics = (text = '') =>
    [...parseGuestLines(text)]
      .flatMap((line) => (isRead(line[0]) ? [line.join(': ')] : []))
      .toSorted()
      .join()
  return files
    .filter(({ host, path, text }) => nics(text) !== nics(facts.get(host)?.texts[path]))
    .flatMap(({ host: node, path }) =>
      Object.entries(target.guests ?? {}).flatMap(([host, { tool, vmid }]) =>
        tool === 'qm' && isConfigOfGuest(path, vmid) && target.hosts[host]?.os !== 'other'
          ? [{ host, vmid, node }]
          : [],
      ),
    )
}

/**
 * An unreachable VM is skipped so that it does not block the step. The VM may be powered off, or the step may be fixing
 * its wrong address.
 */
export async function preserveVmSshHostKeys(
  { session, report }: RolloutStepContext,
  vm: VmWithChangedNics,
): Promise<void> {
  const isReachable = await runBatchedHostCommands(vm.host, session, [['true']]).then(
    () => true,
    () => false,
  )
  if (!isReachable) {
    const detail = `${vm.host} does not answer, so cloud-init may replace its SSH host keys at its next start; unless it has a guest agent, you then have to pin the new key with "quorate trust"`
    return report({ kind: 'warning', detail })
  }
  await disableHostKeyRegeneration(session, vm.host)
  await saveVmSshHostKeysOnNode(session, vm.host, vm)
}

/**
 * Omits the probes that depend on a guest whose address changes, until both that guest and the member have their new
 * files.
 */
export function omitProbesOfReaddressedGuests(spec: GroupHealthCheckSpec, state: RolloutState): GroupHealthCheckSpec {
  const { before, target, previousRoutes = {}, rollout } = state
  const planned = rollout.waves.flat().flatMap(({ readdresses = [] }) => readdresses)
  const hasMoved = (guest: string) =>
    planned.some((change) => change.guest === guest && change.loses.length > 0) ||
    hasGuestSshAddressBeenRemoved(before[guest]?.way ?? previousRoutes[guest], target.hosts[guest]?.way)
  if (!spec.members.some(({ up }) => up.some(({ peers = [] }) => peers.some(hasMoved)))) return spec
  const position = currentRolloutPosition(state)
  const members = spec.members.map((member) => {
    const isReady = position.isUpdated(member.host) || position.hasChangeStarted(member)
    const isMoving = (peer: string) => hasMoved(peer) && !(isReady && position.isUpdated(peer))
    return { ...member, up: member.up.filter(({ peers = [] }) => !peers.some(isMoving)) }
  })
  return { ...spec, members }
}
