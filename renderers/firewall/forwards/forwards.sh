#!/bin/sh
# Written by quorate: edit the lab, not this file.
# Usage: forwards.sh start RULES | stop
set -eu
state=/run/quorate-forwards
mkdir -p "$state"
touch "$state/connections"

# Reads "PROTOCOL ADDRESS FIRST LAST TARGET SOURCE" lines. A tracked connection keeps its old translation, and a UDP stream would do so for ever.
forget_connections() {
  command -v conntrack >/dev/null || return 0
  while read -r protocol address first last _ source; do
    set -- --proto "$protocol" --orig-dst "$address"
    [ "$source" = any ] || set -- "$@" --orig-src "$source"
    conntrack --dump "$@" 2>/dev/null | awk '{ sub(/dport=/, "\t"); sub(/.*\t/, ""); print $1 }' | sort -u | while read -r port; do
      [ "$port" -lt "$first" ] || [ "$port" -gt "$last" ] || conntrack --delete "$@" --dport "$port" >/dev/null 2>&1 || true
    done
  done
}

# $1 variable. With forwarding on, accept_ra=1 would make the node drop a default route that a router advertised.
enable_forwarding() {
  [ "$(sysctl -n "$1")" = 0 ] || return 0
  if [ "$1" = net.ipv6.conf.all.forwarding ]; then
    for file in /proc/sys/net/ipv6/conf/*/accept_ra; do
      if grep -qx 1 "$file"; then echo 2 >"$file"; fi
    done
  fi
  touch "$state/enabled.$1"
  sysctl -qw "$1=1"
}

# $1 variable. Forwarding stays on if it was on before, or if something else has come to need it.
restore_forwarding() {
  [ -e "$state/enabled.$1" ] || return 0
  rm "$state/enabled.$1"
  if grep -Rqs "^$1 *= *1" /etc/sysctl.d /etc/sysctl.conf; then return 0; fi
  for interface in docker0 cni0 wg-peers; do
    [ ! -e "/proc/sys/net/ipv4/conf/$interface" ] || return 0
  done
  # Turning the global variable off also resets the interfaces, which a VPN may have set for itself.
  if grep -Rqs '/forwarding' /etc/wireguard; then return 0; fi
  sysctl -qw "$1=0"
}

if [ "$1" = start ]; then
  nft -f "$2"
  sed -n 's/^#connection //p' "$2" >"$state/new"
  sed -n 's/^#variable //p' "$2" >"$state/variables"
else
  : >"$state/new"
  : >"$state/variables"
fi
for variable in net.ipv4.ip_forward net.ipv6.conf.all.forwarding; do
  if grep -qxF "$variable" "$state/variables"; then enable_forwarding "$variable"; else restore_forwarding "$variable"; fi
done
[ "$1" = start ] || nft delete table inet quorate_forward || true
grep -vxFf "$state/new" "$state/connections" | forget_connections
grep -vxFf "$state/connections" "$state/new" | grep '^udp' | forget_connections
mv "$state/new" "$state/connections"
