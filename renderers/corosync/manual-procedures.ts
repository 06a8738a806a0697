/** Instructions for the administrator, for changes that quorate cannot apply by reloading corosync. */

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
export function corosyncFullRestartInstructions(isProxmox: boolean): string {
  return isProxmox
    ? `${disarmHaInstruction} On one node, while the cluster is quorate: in /etc/pve, ${editInstruction}. Once /etc/corosync/corosync.conf is the same on all nodes, ${restartInstruction} When all nodes have rejoined, re-arm HA (ha-manager crm-command arm-ha) and run: quorate deploy --adopt --apply.`
    : `On every node: in /etc/corosync, ${editInstruction}. Once all nodes have the same file, ${restartInstruction} Then run: quorate deploy --adopt --apply.`
}

export function corosyncManualReloadInstructions(isProxmox: boolean): string {
  return isProxmox
    ? `${disarmHaInstruction} On one node, while the cluster is quorate: in /etc/pve, ${editInstruction}. Wait until corosync-quorumtool -s lists all members on every node, then re-arm HA (ha-manager crm-command arm-ha) and run: quorate deploy --adopt --apply.`
    : `On every node: in /etc/corosync, ${editInstruction}. Once all nodes have the same file, run corosync-cfgtool -R on one of them. Wait until corosync-quorumtool -s lists all members on every node, then run: quorate deploy --adopt --apply.`
}
