# The MTU inside a container.
#
# Proxmox VE sets the MTU on the NIC, but writes none into the container's /etc/network/interfaces. Debian's template has ifupdown2, which then resets it to 1500 at
# every start, and large packets are lost without an error. Proxmox VE keeps the lines of a stanza that it does not write itself (pve-container 6.1.10, Setup/Debian.pm).

# $1 VMID of a container on this node, $2 its configuration file, $3 "running" if that is known. Does nothing for a container that is stopped.
sync_container_mtu() {
  container_mtus=$(awk "$guest_properties"'/^\[/ { exit }
    sub(/^net[0-9]+: */, "") && property($0, "mtu") != "" { printf "%s=%s ", property($0, "name"), property($0, "mtu") }' "$2") || return 1
  [ -n "$container_mtus" ] || return 0
  ! is_other_container "$1" || return 0
  case ${3:-$(run_pve 60 pct status "$1" </dev/null)} in *stopped*) return 0 ;; esac
  # shellcheck disable=SC2016,SC2086 # the container's shell gets one word for each NIC
  run_pve 120 pct exec "$1" -- sh -ec 'file=/etc/network/interfaces
    for nic; do
      [ ! -f $file ] || sed -i -e "/^iface ${nic%=*} /,/^\(iface \|auto \|\$\)/{/^[[:space:]]*mtu /d;}" $file
      [ ! -f $file ] || sed -i -e "0,/^iface ${nic%=*} .*/s//&\n\tmtu ${nic#*=}/" $file
    done
    tries=0
    while [ -x /usr/sbin/ifreload ] && [ $((tries += 1)) -le '$((60 * timeout_factor))' ]; do
      case $(systemctl is-active networking.service 2>/dev/null) in active | failed) break ;; esac
      sleep 1
    done
    for nic; do
      [ "$(cat "/sys/class/net/${nic%=*}/mtu")" = "${nic#*=}" ] || ip link set dev "${nic%=*}" mtu "${nic#*=}"
    done' sh $container_mtus </dev/null >/dev/null
}

# $1 VMID. No command is run in a container with "os: other". The node's staged or deployed manifest marks those.
is_other_container() { grep -qs "\"otherContainer\":$1[,}]" "${G:-$S}/manifest.json" "$S/manifest.json"; }
