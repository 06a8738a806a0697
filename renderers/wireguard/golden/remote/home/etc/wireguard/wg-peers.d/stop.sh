#!/bin/sh
# Written by quorate: edit the lab, not this file.
# Undoes start.sh. The interface goes first and the rules last, so that no packet passes unfiltered.
set -eu
name=wg-peers
state=/run/quorate-peers
ipv4_record=/run/sysctl.d/90-quorate-peers.conf

if ip link show dev "$name" >/dev/null 2>&1; then ip link del dev "$name"; fi

# If the whole node forwards by now, something else needs that.
grep -qx 1 /proc/sys/net/ipv4/ip_forward || cut -d / -f 4 "$ipv4_record" | while read -r interface; do
  [ ! -e "/proc/sys/net/ipv4/conf/$interface" ] || echo 0 >"/proc/sys/net/ipv4/conf/$interface/forwarding"
done

if [ -e "$state/ipv6" ]; then
  grep -Rqs '^net.ipv6.conf.all.forwarding *= *1' /etc/sysctl.d /etc/sysctl.conf || echo 0 >/proc/sys/net/ipv6/conf/all/forwarding
  while read -r variable; do [ ! -e "$variable" ] || echo 1 >"$variable"; done <"$state/ipv6"
  # Port forwards may have relied on it.
  [ ! -s /run/quorate-forwards/connections ] || sh /etc/quorate/forwards.sh start /etc/quorate/forwards.nft
fi

while read -r subnet; do
  for direction in in fwd; do ip xfrm policy deleteall src "$subnet" dir "$direction"; done
done <"$state/subnets"

nft 'table inet quorate_peers; delete table inet quorate_peers'
rm -r "$ipv4_record" "$state"
