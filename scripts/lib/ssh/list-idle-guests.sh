# Runs on a Proxmox VE node, and prints "pct VMID" or "qm VMID" for each of its guests that has neither a process nor a lock. It looks where "pct status" and
# "qm status" do, but leaves out every guest of a kind if that is not possible.
#
# $1 the node's name. Any further arguments are the only VMIDs to look at.

R=${QUORATE_ROOT-}
NL='
'
cd "$R/etc/pve/nodes/$1" || exit 0
shift
configs='lxc/*.conf qemu-server/*.conf'
[ $# = 0 ] || configs=$(printf 'lxc/%s.conf ' "$@" && printf 'qemu-server/%s.conf ' "$@")
can_list_containers=yes
running=$(lxc-ls --active -1 2>/dev/null </dev/null) || can_list_containers=no

# shellcheck disable=SC2086 # a list
grep -sL '^lock:' $configs | while IFS=/. read -r folder vmid _; do
  case $folder:$can_list_containers in
  lxc:yes) case $NL$running$NL in *"$NL$vmid$NL"*) ;; *) echo "pct $vmid" ;; esac ;;
  qemu-server:*) [ ! -d "$R/run/qemu-server" ] || [ -e "$R/run/qemu-server/$vmid.pid" ] || echo "qm $vmid" ;;
  esac
done
exit 0
