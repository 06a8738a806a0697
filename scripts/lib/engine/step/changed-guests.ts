/** Handles the guests that a step restarts or readdresses, and preserves quorate's SSH access to them. */
import type { Id } from '../../../../renderers/renderer.ts'
import { isConfigOfGuest } from '../../../../renderers/shared/guests/config-path.ts'
import { parseGuestKey, parseGuestLines } from '../../../../renderers/shared/guests/keys.ts'
import { macKind, nicKind } from '../../../../renderers/shared/guests/nics.ts'
import { listSshRouteEndpoints, type SshEndpoint } from '../../bundle/ssh-route.ts'
import type { HostConfigBundle } from '../../bundle/rendering.ts'
import { nullForFailure } from '../../failure.ts'
import type { MergedStep } from '../../rollout/steps/merge-steps.ts'
import { disableHostKeyRegeneration, saveVmHostKeys } from '../../proxmox/guests/prepare-system.ts'
import { runBatchedCommands } from '../../hosts/probe.ts'
import type { Session } from '../../hosts/session.ts'
import { runChangingHostCommand } from '../../hosts/client/commands.ts'
import { unique } from '../../../../renderers/shared/collections.ts'
import { guestsLosingAddress } from '../../rollout/rollout.ts'
import type { StepContext } from './context.ts'
import type { RolloutState } from './rollout-state.ts'
import type { CoManagedFileWrite } from './step-result.ts'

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

export function findChangedGuests({ target, facts }: RolloutState, step: MergedStep): readonly ChangedGuest[] {
  const { restarts = [], readdresses = [] } = step
  const guests: ChangedGuest[] = []
  for (const host of unique([...restarts, ...readdresses.map(({ guest }) => guest)])) {
    const bundle = target.hosts[host]
    if (bundle?.way.guest === undefined) continue
    const moves = readdresses.filter(({ guest, loses }) => guest === host && loses.length > 0)
    const isNew = ({ address }: SshEndpoint) => moves.some(({ gains }) => gains.includes(address))
    // One endpoint is enough, because the node may have no IPv6 address in that network.
    const newEndpoints = facts.has(host) ? listSshRouteEndpoints(bundle.way).filter(isNew).slice(0, 1) : []
    guests.push({ host, vmid: bundle.way.guest.vmid, newEndpoints, units: listGuestUnits(bundle) })
  }
  return guests
}

function listGuestUnits({ parts }: HostConfigBundle): readonly string[] {
  const acts = parts.flatMap(({ files }) => files.flatMap(({ onChange }) => onChange.acts))
  return unique(acts.flatMap((act) => ('unit' in act && !['stop', 'disable'].includes(act.do) ? [act.unit] : [])))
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
export function groupMembersOnReaddressedGuests(step: Pick<MergedStep, 'readdresses' | 'interrupts'>): readonly Id[] {
  return guestsLosingAddress(step).flatMap((guest) => step.interrupts.filter((id) => id.endsWith(`@${guest}`)))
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
export function findVmsWithChangedNics(state: RolloutState, files: readonly CoManagedFileWrite[]): VmWithChangedNics[] {
  const { target, facts } = state
  const isRead = (key: string) =>
    [nicKind, macKind].includes(parseGuestKey(key).kind) ||
    /^(?:ciupgrade|citype|ciuser|nameserver|searchdomain)$/.test(key)
  const nics = (text = '') =>
    [...parseGuestLines(text)]
      .flatMap((line) => (isRead(line[0]) ? [line.join(': ')] : []))
      .toSorted()
      .join()
  const vms: VmWithChangedNics[] = []
  for (const { host: node, path, text } of files) {
    if (nics(text) === nics(facts.get(node)?.texts[path])) continue
    for (const [host, { tool, vmid }] of Object.entries(target.guests ?? {}))
      if (tool === 'qm' && isConfigOfGuest(path, vmid) && target.hosts[host]?.os !== 'other')
        vms.push({ host, vmid, node })
  }
  return vms
}

/**
 * An unreachable VM is skipped so that it does not block the step. The VM may be powered off, or the step may be fixing
 * its wrong address.
 */
export async function preserveVmSshHostKeys({ session, report }: StepContext, vm: VmWithChangedNics): Promise<void> {
  const reply = await runBatchedCommands(vm.host, session, [['true']]).catch(() => null)
  if (reply === null) {
    const detail = `${vm.host} does not answer, so cloud-init may replace its SSH host keys at its next start; unless it has a guest agent, you then have to pin the new key with "quorate trust"`
    return report({ kind: 'warning', detail })
  }
  await disableHostKeyRegeneration(session, vm.host)
  await saveVmHostKeys(session, vm.host, vm)
}
