# The actions that load SSH access, the network or corosync. They are recognised by name, so that this also works for the plans of earlier versions.

# $1 … an action. Commands such as "nft -f FILE" are not listed, because they may name a file that a rollback removes, and the state snapshots cover them.
is_vital_action() {
  if [ "$1" = systemctl ] && [ $# -eq 3 ]; then
    is_vital_unit "$3"
    return
  fi
  case "${1##*/} ${2-} ${3-}" in
  'ifreload -a ' | 'corosync-cfgtool -R ' | 'sh -c '*ssh.socket*) command -v "$1" >/dev/null ;;
  *) false ;;
  esac
}

is_vital_unit() {
  case ${1%.service} in
  ssh | sshd | ssh.socket | nftables | quorate-firewall) ;;
  networking | systemd-networkd | NetworkManager | tinc@* | wg-quick@* | zerotier-one) ;;
  corosync | corosync-qdevice | pve-cluster) ;;
  *) return 1 ;;
  esac
}
