# Runs on a Proxmox VE node, and reaches a guest in a network in which the node has no address, or at an address that the lab does not know. The caller appends
# a call of one function.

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
  exec nsenter --target "$pid" --net socat -t 0 STDIO "$2:$3,nodelay,connect-timeout=10"
}

# $1 VMID. Prints "address IP" for each IPv4 address that the VM's NICs may have, from the most reliable source that knows one: its guest agent, the node's
# neighbour table, or what cloud-init printed at the first boot, before the agent was installed.
locate_vm() {
  if [ -n "$R" ] || ! command -v qemu-system-x86_64 >/dev/null; then echo routed && return; fi
  find_local_guest qemu-server "$1" || return 0
  macs=$(sed -n '/^\[/q; s/^net[0-9]*: [a-z0-9_-]*=\(..:..:..:..:..:..\).*/\1/p' "$config" | tr 'A-F\n' 'a-f ')
  found=$(timeout -k 2 40 qm agent "$1" network-get-interfaces 2>/dev/null </dev/null | list_agent_addresses | select_by_mac)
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
