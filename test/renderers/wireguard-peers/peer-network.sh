#!/bin/sh
# Builds the network of the lab "walled" around its node gate1, which is the current namespace. Follows unit-lines.sh.
# $1 the rendered files of each revision, as REVISION/HOST, and the profiles, as REVISION/PEER.conf. $2 peer-traffic.py.
revisions=$1
traffic_program=$2
mount -t tmpfs tmpfs /etc/wireguard || exit 199
set -e

at() { ip netns exec "$@"; }
traffic() { place=$1 && shift && at "$place" python3 "$traffic_program" "$@"; }

# $1 new namespace, $2 bridge, $3 its gateways, then its addresses.
attach() {
  place=$1 bridge=$2 gateways=$3
  shift 3
  ip netns add "$place"
  ip link add "to-$place" master "$bridge" up type veth peer name eth0 netns "$place"
  at "$place" sh -c 'echo 0 >/proc/sys/net/ipv6/conf/eth0/accept_dad; ip link set lo up; ip link set eth0 up'
  for address; do at "$place" ip address add "$address" dev eth0; done
  for gateway in $gateways; do at "$place" ip route add default via "$gateway"; done
}

echo 0 >/proc/sys/net/ipv4/ip_forward
echo 0 >/proc/sys/net/ipv6/conf/all/forwarding
echo 0 >/proc/sys/net/ipv6/conf/default/accept_dad
for bridge in eno1 br-lan; do ip link add "$bridge" up type bridge; done
for address in 192.0.2.11/24 2001:db8:1::11/64; do ip address add $address dev eno1; done
for address in 10.3.0.11/24 fd00:3::11/64; do ip address add $address dev br-lan; done
ip route add default via 192.0.2.1
# The guest has no route to the peers, because another node is its router.
attach names1 br-lan '' 10.3.0.53/24 fd00:3::53/64
attach neighbour br-lan '10.3.0.11 fd00:3::11' 10.3.0.99/24 fd00:3::99/64
attach internet eno1 '192.0.2.11 2001:db8:1::11' 192.0.2.1/24 2001:db8:1::1/64 198.51.100.80/32
attach laptop eno1 '' 192.0.2.101/24
attach phone eno1 '' 192.0.2.102/24

python3 "$traffic_program" serve /run/received.gate1 >&2 &
for place in names1 neighbour internet laptop; do traffic $place serve /run/received.$place >&2 & done
for place in gate1 names1 neighbour internet laptop; do eventually test -e /run/received.$place; done

# $1 revision. Runs the unit's own command.
deploy() {
  cp -r "$revisions/$1/gate1/etc/wireguard" /etc
  unit=$revisions/$1/gate1/etc/systemd/system/quorate-peers.service
  run_lines "$unit" ExecReload
}

# $1 revision, $2 peer. The device routes everything private and a public address into the tunnel, whatever its profile says.
connect() {
  sed "/^DNS/d; s|NODE_KEY|$(wg show wg-peers public-key)|; s|^AllowedIPs = .*|&, 10.0.0.0/8, 198.51.100.0/24|; /^AllowedIPs.*:/s|$|, fd00::/8|" "$revisions/$1/$2.conf" >"/run/$2.conf"
  at "$2" wg-quick up "/run/$2.conf" >&2
  eventually sh -c "ip netns exec $2 wg show $2 latest-handshakes | grep -v '[[:space:]]0$'"
}

# $1 namespace, $2 host, $3 revision. Loads the host's firewall.
load_firewall() {
  sed "s|\"/etc|\"$revisions/$3/$2/etc|" "$revisions/$3/$2/etc/quorate/firewall.nft" >/run/firewall.nft
  if [ "$1" = - ]; then nft -f /run/firewall.nft; else at "$1" nft -f /run/firewall.nft; fi
}

# $1 peer, $2 target. Opens a connection, which release_connection then tries again.
hold_connection() {
  rm -f "/run/held.$1" "/run/go.$1"
  { until [ -e "/run/go.$1" ]; do sleep 0.1; done; echo; } | traffic "$1" hold "$2" >"/run/held.$1" &
  eventually grep open "/run/held.$1"
}
release_connection() { touch "/run/go.$1" && eventually grep -E 'works|cut off' "/run/held.$1" && tail -n 1 "/run/held.$1"; }

print_kernel_state() {
  ip -br link | cut -d ' ' -f 1
  nft list ruleset
  ip xfrm policy
  grep -r '' --include=forwarding --include=accept_ra /proc/sys/net/ipv4/conf /proc/sys/net/ipv6/conf
  find /run -name '*quorate*'
}
