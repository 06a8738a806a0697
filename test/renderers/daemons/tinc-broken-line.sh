#!/bin/sh
# Three real tinc daemons behind a router that drops all between the first two, while they still measure how large packets may be.
# $1: the folder with the hosts' files. To be run in namespaces of its own.
mount -t tmpfs tmpfs /run || exit 199
files=$1
on() {
  where=$1
  shift
  nsenter "--net=/run/netns/$where" "$@"
}
start() {
  nsenter "--net=/run/netns/$1" tincd -c "$files/$1/etc/tinc/cluster" -D -d5 "--pidfile=/run/$1.pid" >"/run/$1.log" 2>&1 &
}
outside() { sed -n 's/^Address = \([0-9.]*\)$/\1/p' "$files/$1/etc/tinc/cluster/hosts/$1"; }
until_logged() { until grep -q "$2" "/run/$1.log"; do sleep 0.02; done; }

# A line that takes no packet of the largest size has them measure for long.
nft 'add table ip narrow; add chain ip narrow cut { type filter hook forward priority 0; }; add rule ip narrow cut udp length > 1000 drop'
echo 1 >/proc/sys/net/ipv4/ip_forward
for host in pve1 pve2 pve3; do
  ip netns add $host
  ip link add $host type veth peer name out netns $host
  ip address add 192.0.2.254 peer "$(outside $host)" dev $host
  ip link set $host up
  on $host ip address add "$(outside $host)" peer 192.0.2.254 dev out
  on $host ip link set out up
  on $host ip route add default via 192.0.2.254
done
start pve3
until_logged pve3 Ready
start pve2
until_logged pve2 'pve3 .* activated'
start pve1
until_logged pve1 'pve3 .* activated'
on pve1 ping -c 1 -w 30 10.0.0.12 >/dev/null
until_logged pve1 'Got MTU probe .* from pve2'
sleep 2
nft 'add table ip line; add chain ip line cut { type filter hook forward priority 0; }; add rule ip line cut iifname { pve1, pve2 } oifname { pve1, pve2 } drop'
on pve1 ping -c 1 -W 0.3 10.0.0.12 >/dev/null || echo 'the line is broken'
until_logged pve3 'Got DEL_EDGE'
on pve1 ping -c 8 -i 0.5 -W 1 10.0.0.12 >/dev/null && echo 'packets go round it'
