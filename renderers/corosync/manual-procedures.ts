/** Instructions for the administrator, for changes that quorate cannot apply by reloading corosync. */

export const disarmHaInstruction =
  'Disarm HA (ha-manager crm-command disarm-ha freeze, or take all resources out of HA and wait ten minutes).'
const editInstruction =
  'copy corosync.conf to corosync.conf.new, edit the copy to what  quorate render  writes, with a config_version one higher, look at it twice, then mv corosync.conf.new corosync.conf'
const restartInstruction =
  'systemctl stop corosync on all nodes, then systemctl start corosync on all: the cluster is without quorum meanwhile.'

/**
 * The procedure for settings that corosync reads only at startup, or that must match on all members for them to
 * communicate.
 */
export function fullRestartProcedure(isProxmox: boolean): string {
  return isProxmox
    ? `${disarmHaInstruction} On one node while the cluster is quorate: in /etc/pve, ${editInstruction}. When /etc/corosync/corosync.conf is the same on all nodes: ${restartInstruction} When all members are there, arm HA again (ha-manager crm-command arm-ha) and run: quorate deploy --adopt.`
    : `On every node: in /etc/corosync, ${editInstruction}. When all have the same file: ${restartInstruction} Then run: quorate deploy --adopt.`
}

export function manualReloadProcedure(isProxmox: boolean): string {
  return isProxmox
    ? `${disarmHaInstruction} On one node while the cluster is quorate: in /etc/pve, ${editInstruction}. Watch corosync-quorumtool -s on all nodes until all members are there, then arm HA again (ha-manager crm-command arm-ha) and run: quorate deploy --adopt.`
    : `On every node: in /etc/corosync, ${editInstruction}. When all have the same file, corosync-cfgtool -R on one. Watch corosync-quorumtool -s on all nodes until all members are there, then run: quorate deploy --adopt.`
}
