# Runs on a Proxmox VE node, and reaches a guest in a network in which the node has no address, or at an address that the lab does not know. The caller puts
# guest-agent.sh in front, and appends a call of one function.

set -fu
R=${QUORATE_ROOT-}
[ -n "$R" ] || PATH=/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin

# $1 lxc or qemu-server, $2 VMID. Sets config. Fails and prints "elsewhere NODE" or "absent" unless this node has the guest.
find_local_guest() {
  config='' own_node=''
  set +f
  for each in "$R/etc/pve/nodes/"*/"$1/$2.conf"; do
    [ ! -f "$each" ] || config=$each
  done
  set -f
  { IFS=. read -r own_node _ <"$R/etc/hostname"; } 2>/dev/null
  owner=${config#"$R/etc/pve/nodes/"}
  case ${owner%%/*} in
  '') echo absent ;;
  "$own_node") return 0 ;;
  *) echo "elsewhere ${owner%%/*}" ;;
  esac
  return 1
}

# $1 VMID. Prints "local" if the container can be entered here. The guests of simulated hosts and rehearsal nodes are no LXC containers, and are routed instead.
locate_container() {
  if [ -n "$R" ] || ! command -v lxc-info >/dev/null; then echo routed; elif find_local_guest lxc "$1"; then echo local; fi
}

# $1 VMID, $2 TCP4:ADDRESS or TCP6:[ADDRESS], $3 port. Connects stdin and stdout to that port from inside the container's network namespace. No
# program of the container is run, and the node gets no address in its network. Proxmox VE depends on socat.
connect_in_container() {
  pid=$(lxc-info --name "$1" --pid --no-humanize 2>/dev/null </dev/null)
  case $pid in '' | *[!0-9]*)
    echo "container $1 is not running" >&2
    exit 1
    ;;
  esac
  exec nsenter --target "$pid" --net socat -t 0 STDIO "$2:$3,nodelay,connect-timeout=$((10 * ${timeout_factor:-1}))"
}

# $1 VMID. Like locate_container.
locate_vm() {
  if [ -n "$R" ] || ! command -v qemu-system-x86_64 >/dev/null; then echo routed; elif find_local_guest qemu-server "$1"; then echo local; fi
}

# $1 VMID, $2 an address of the VM, $3 port. Connects stdin and stdout to that port at the IPv6 link-local address of the NIC that has the address. The
# connection starts in a temporary network namespace that is plugged in like a guest, so the node itself stays out of the VM's network.
connect_on_link() {
  find_local_guest qemu-server "$1" >&2 || exit 1
  number=$(sed -n "/^\\[/q; s|^ipconfig\\([0-9]*\\):.*ip6\\{0,1\\}=$2/.*|\\1|p" "$config" | head -n 1)
  nic=$(sed -n "/^\\[/q; s/^net${number:-0}: *//p" "$config" | tr , '\n')
  bridge=$(echo "$nic" | sed -n 's/^bridge=//p') tag=$(echo "$nic" | sed -n 's/^tag=//p')
  target=$(print_link_local_address "$(echo "$nic" | sed -n 's/.*=\(..:..:..:..:..:..\)$/\1/p')") && mtu=$(cat "/sys/class/net/$bridge/mtu") || exit 1
  exec unshare --net sh -ec "$link_script" sh "quorate$$" "$bridge" "$tag" "$mtu" "TCP6:[$target%eth0]:$3" 3</proc/self/ns/net
}

# $1 MAC address. Prints the address that Debian and Ubuntu derive from it (RFC 4291, appendix A).
print_link_local_address() {
  IFS=: read -r a b c d e f <<END
$1
END
  [ -n "$f" ] && printf 'fe80::%x%s:%sff:fe%s:%s%s\n' "$((0x$a ^ 2))" "$b" "$c" "$d" "$e" "$f"
}

# $1 the name of the port, $2 bridge, $3 tag, $4 MTU, $5 socat's address. File descriptor 3 is the node's namespace. The port disappears with the new
# namespace, but Open vSwitch would keep its name. It has the highest MAC address, because a bridge may take the lowest one of its ports.
# shellcheck disable=SC2016 # the inner shell expands the variables
link_script='on_node() { nsenter --net=/proc/self/fd/3 "$@" </dev/null >&2; }
echo 0 >/proc/sys/net/ipv6/conf/default/disable_ipv6
echo 0 >/proc/sys/net/ipv6/conf/default/accept_ra
echo 0 >/proc/sys/net/ipv6/conf/default/accept_dad
ip link add eth0 mtu "$4" type veth peer name "$1" mtu "$4" address fe:ff:ff:ff:ff:ff netns /proc/self/fd/3
on_node perl -MPVE::Network -e "PVE::Network::disable_ipv6(\$ARGV[0]); PVE::Network::tap_plug(@ARGV[0, 1], \$ARGV[2] || undef)" "$1" "$2" "$3"
on_node ip link set "$1" up
ip link set lo up
ip link set eth0 up
socat -t 0 STDIO "$5,nodelay,connect-timeout=$((3 * ${timeout_factor:-1})),retry=2,interval=1" || :
! command -v ovs-vsctl >/dev/null || on_node ovs-vsctl --timeout 5 --if-exists del-port "$1"'

# $1 VMID. Prints "address IP" for each IPv4 address that the VM's NICs may have, from the most reliable source that knows one: its guest agent, the node's
# neighbour table, or what cloud-init printed at the first boot, before the agent was installed.
locate_dhcp_vm() {
  if [ -n "$R" ] || ! command -v qemu-system-x86_64 >/dev/null; then echo routed && return; fi
  find_local_guest qemu-server "$1" || return 0
  macs=$(sed -n '/^\[/q; s/^net[0-9]*: [a-z0-9_-]*=\(..:..:..:..:..:..\).*/\1/p' "$config" | tr 'A-F\n' 'a-f ')
  # A stopped VM has no PID file.
  interfaces=$(ask_agent "$1" guest-network-get-interfaces) || [ ! -e "/run/qemu-server/$1.pid" ] ||
    interfaces=$(timeout -k 2 $((40 * ${timeout_factor:-1})) qm agent "$1" network-get-interfaces 2>/dev/null </dev/null)
  found=$(printf '%s' "$interfaces" | list_agent_addresses | select_by_mac)
  [ -n "$found" ] || found=$({
    ip -4 neighbour show | awk '$4 == "lladdr" { print $1, $5 }'
    cat "$R/etc/pve/quorate/guests/$1.addresses"
  } 2>/dev/null | select_by_mac)
  printf 'local\n%s\n' "$found"
}

# Turns the agent's JSON into lines "IP MAC".
# shellcheck disable=SC2016 # Perl's own variables
list_agent_addresses() {
  perl -MJSON::PP -0777 -ne 'for my $nic (@{ decode_json($_) }) { print "$_->{q(ip-address)} $nic->{q(hardware-address)}\n" for @{ $nic->{q(ip-addresses)} } }' 2>/dev/null
}

select_by_mac() {
  awk -v "macs= $macs" '$1 ~ /^[0-9.]+$/ && index(macs, " " tolower($2) " ") > 0 { print "address", $1 }'
}
