/** Handles the guests that a step restarts or readdresses, and preserves quorate's SSH access to them. */
import type { Id } from '../../../../renderers/renderer.ts'
import { routeEndpoints, hasGuestLostAddress, type SshEndpoint } from '../../bundle/ssh-endpoint.ts'
import type { Bundle } from '../../bundle/rendering.ts'
import { FailureError } from '../../failure.ts'
import type { MergedStep } from '../../rollout/steps/merge-steps.ts'
import type { GroupView } from '../groups/group-health.ts'
import { disableHostKeyRegeneration, saveVmHostKeys } from '../proxmox-guests/vm-host-keys.ts'
import { runBatchedCommands } from '../host/probe.ts'
import type { Session } from '../host/session.ts'
import { currentRolloutPosition, type RolloutState } from './rollout-state.ts'
import type { SharedFileWrite } from './files/concurrent-writes.ts'

export interface ChangedGuest {
  readonly host: string
  readonly vmid: number
  /**
   * The endpoints that must accept SSH connections after the step. Empty if they do not change, or if the guest is not
   * known to be running.
   */
  readonly opens: readonly SshEndpoint[]
  /** The systemd units that the lab runs on the guest. */
  readonly units: readonly string[]
}

export function findChangedGuests(
  { target, facts }: RolloutState,
  { restarts = [], readdresses = [] }: MergedStep,
): readonly ChangedGuest[] {
  return [...new Set([...restarts, ...readdresses.map(({ guest }) => guest)])].flatMap((host) => {
    const route = target.hosts[host]?.way
    if (route?.guest === undefined) return []
    const gains = readdresses.flatMap((change) =>
      change.guest === host && change.loses.length > 0 ? change.gains : [],
    )
    const isRunning = restarts.includes(host) || facts.has(host)
    const opens = isRunning ? routeEndpoints(route).filter(({ address }) => gains.includes(address)) : []
    // One endpoint is enough, because the node may have no IPv6 address in that network.
    return { host, vmid: route.guest.vmid, opens: opens.slice(0, 1), units: listGuestUnits(target.hosts[host]) }
  })
}

function listGuestUnits(bundle: Bundle | undefined): readonly string[] {
  const acts = bundle?.parts.flatMap(({ files }) => files.flatMap(({ onChange }) => onChange.acts)) ?? []
  return [...new Set(acts.flatMap((act) => ('unit' in act && !['stop', 'disable'].includes(act.do) ? [act.unit] : [])))]
}

const restartFailedScript =
  'for unit; do if systemctl is-failed "$unit"; then systemctl reset-failed "$unit"; systemctl restart "$unit"; fi; done'

/**
 * Restarts services that could not bind their address because they were rolled back while the guest had a different
 * one. The step's probes show whether the restart helped.
 */
export async function restartFailedUnits(session: Session, { host, opens, units }: ChangedGuest): Promise<void> {
  if (opens.length === 0 || units.length === 0) return
  await runBatchedCommands(host, session, [['sh', '-c', restartFailedScript, 'sh', ...units]]).catch(
    (error: unknown) => {
      if (!(error instanceof FailureError)) throw error
    },
  )
}

/**
 * The group members on guests that lose an address. They may already be down because of that address, and the step
 * interrupts them anyway.
 */
export function readdressedMembers({ readdresses = [], interrupts }: MergedStep): readonly Id[] {
  return readdresses.flatMap(({ guest, loses }) =>
    loses.length === 0 ? [] : interrupts.filter((id) => id.endsWith(`@${guest}`)),
  )
}

/** The names of the guests that the node did not restart because they are stopped. */
export function stoppedGuestNames(guests: readonly ChangedGuest[], vmids: readonly number[]): readonly string[] {
  return guests.flatMap(({ host, vmid }) => (vmids.includes(vmid) ? [host] : []))
}

export interface ReconfiguredVm {
  readonly host: string
  readonly vmid: number
  /** The node that changes its configuration. */
  readonly node: string
}

/**
 * Finds the VMs with `create` whose NICs these files change. cloud-init treats them as new instances at their next
 * boot.
 */
export function findReconfiguredVms(
  { target, facts }: RolloutState,
  files: readonly SharedFileWrite[],
): readonly ReconfiguredVm[] {
  const nics = (text = '') =>
    text
      .match(/^card\/.*/gm)
      ?.toSorted()
      .join()
  return files
    .filter(({ host, path, text }) => nics(text) !== nics(facts.get(host)?.texts[path]))
    .flatMap(({ host: node, path }) =>
      Object.entries(target.guests ?? {}).flatMap(([host, { vmid }]) =>
        path.endsWith(`/qemu-server/${vmid}.conf`) ? [{ host, vmid, node }] : [],
      ),
    )
}

/**
 * Skips an unreachable VM, so that one that is powered off or whose wrong address is being fixed does not block the
 * step.
 */
export async function preserveHostKeys(session: Session, vm: ReconfiguredVm): Promise<void> {
  const isReachable = await runBatchedCommands(vm.host, session, [['true']]).then(
    () => true,
    () => false,
  )
  if (!isReachable) return
  await disableHostKeyRegeneration(session, vm.host)
  await saveVmHostKeys(session, vm.host, vm)
}

/**
 * Omits the probes that depend on a guest whose address changes, until both that guest and the member have their new
 * files.
 */
export function omitMovedPeerProbes(view: GroupView, state: RolloutState): GroupView {
  const { before, target, formerWays = {}, rollout } = state
  const planned = rollout.waves.flat().flatMap(({ readdresses = [] }) => readdresses)
  const hasMoved = (guest: string) =>
    planned.some((change) => change.guest === guest && change.loses.length > 0) ||
    hasGuestLostAddress(before[guest]?.way ?? formerWays[guest], target.hosts[guest]?.way)
  if (!view.members.some(({ up }) => up.some(({ peers = [] }) => peers.some(hasMoved)))) return view
  const position = currentRolloutPosition(state)
  const members = view.members.map((member) => {
    const isReady = position.isUpdated(member.host) || position.hasBegun(member)
    const isMoving = (peer: string) => hasMoved(peer) && !(isReady && position.isUpdated(peer))
    return { ...member, up: member.up.filter(({ peers = [] }) => !peers.some(isMoving)) }
  })
  return { ...view, members }
}
