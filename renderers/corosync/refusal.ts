/** Refusals, and instructions for the administrator, for changes that a reload of corosync cannot apply. */
import type { PerHost } from '../renderer.ts'
import type { CorosyncSettings } from './settings.ts'

/** What a deployment would change on one host. */
export interface CorosyncChange {
  readonly old: CorosyncSettings
  /** The new settings of any one host. The cluster settings are the same on all hosts. */
  readonly next: CorosyncSettings
  readonly after: PerHost<CorosyncSettings>
  readonly isProxmox: boolean
}

/** The reason why a cluster change is not rolled out, with instructions for the administrator. */
export interface CorosyncRefusal {
  readonly why: string
  readonly manual: string
  /**
   * Set if quorate can tell from the running corosync when the administrator has done the manual step. Until then, the
   * rest of the rollout either proceeds ("goes-on") or is blocked ("waits").
   */
  readonly restOfRollout?: 'goes-on' | 'waits'
  /** Set if a deployment does the manual step itself. */
  readonly automatic?: true
}

export const disarmHaInstruction =
  'Disarm HA (ha-manager crm-command disarm-ha freeze, or remove all HA resources and wait twenty minutes).'
const editInstruction =
  'copy corosync.conf to corosync.conf.new, edit the copy to match the output of  quorate render  and increment config_version, double-check it, then run mv corosync.conf.new corosync.conf'
const restartInstruction =
  'run systemctl stop corosync on all nodes, then systemctl start corosync on all nodes. The cluster has no quorum in between.'

/**
 * The procedure for settings that corosync reads only at startup, or that must match on all members for them to
 * communicate.
 */
export function fullRestartInstructions(isProxmox: boolean): string {
  return isProxmox
    ? `${disarmHaInstruction} On one node, while the cluster is quorate: in /etc/pve, ${editInstruction}. Once /etc/corosync/corosync.conf is the same on all nodes, ${restartInstruction} When all nodes have rejoined, re-arm HA (ha-manager crm-command arm-ha) and run: quorate deploy --adopt --apply.`
    : `On every node: in /etc/corosync, ${editInstruction}. Once all nodes have the same file, ${restartInstruction} Then run: quorate deploy --adopt --apply.`
}

export function manualReloadInstructions(isProxmox: boolean): string {
  return isProxmox
    ? `${disarmHaInstruction} On one node, while the cluster is quorate: in /etc/pve, ${editInstruction}. Wait until corosync-quorumtool -s lists all members on every node, then re-arm HA (ha-manager crm-command arm-ha) and run: quorate deploy --adopt --apply.`
    : `On every node: in /etc/corosync, ${editInstruction}. Once all nodes have the same file, run corosync-cfgtool -R on one of them. Wait until corosync-quorumtool -s lists all members on every node, then run: quorate deploy --adopt --apply.`
}
