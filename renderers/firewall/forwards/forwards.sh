#!/bin/sh
# Written by quorate: edit the lab, not this file.
# Usage: forwards.sh start RULES | stop
set -eu
export LC_ALL=C
rules=${2-/dev/null}
state=/run/quorate-forwards
ipv4=net.ipv4.ip_forward
ipv6=net.ipv6.conf.all.forwarding

# $1 a kind of line at the end of the rules.
read_lines() { sed -n "s/^#$1 //p" "$rules"; }
is_wanted() { read_lines variable | grep -qxF "$1"; }

# Reads "PROTOCOL ADDRESS FIRST LAST TARGET SOURCE" lines. A tracked connection keeps its old translation, and a UDP stream would do so for ever.
forget_connections() {
  while read -r protocol address first last _ source; do
    set -- --proto "$protocol" --orig-dst "$address"
    [ "$source" = any ] || set -- "$@" --orig-src "$source"
    tracked=$(conntrack --dump "$@")
    for port in $(echo "$tracked" | awk '{ sub(/dport=/, "\t"); sub(/.*\t/, ""); print $1 }' | sort -u); do
      if [ "$port" -lt "$first" ] || [ "$port" -gt "$last" ]; then continue; fi
      # conntrack also exits with 1 if the connections have ended in the meantime.
      result=$(conntrack --delete "$@" --dport "$port" 2>&1 >/dev/null) || echo "$result" | grep -q ' 0 flow entries' || {
        echo "cannot end the connections to $protocol port $port: $result" >&2
        exit 1
      }
    done
  done
}

# $1 variable. Lists the interfaces' variables that are 1 now, and that turning forwarding on and off would change.
list_affected_variables() {
  if [ "$1" = $ipv4 ]; then family=ipv4; else family=ipv6; fi
  for folder in "/proc/sys/net/$family"/conf/*; do
    if grep -qsx 1 "$folder/forwarding"; then
      grep -qsF "${folder#/proc/sys/}/" /run/sysctl.d/90-quorate-peers.conf || echo "$folder/forwarding"
    elif grep -qsx 1 "$folder/accept_ra"; then
      echo "$folder/accept_ra"
    fi
  done
}

# $1 value. Reads the variables' files. An interface may be gone.
set_variables() { while read -r file; do [ ! -e "$file" ] || echo "$1" >"$file"; done; }

# A node or interface that routed before the forwards did goes on routing. Only IPv4 can be routed for single interfaces.
print_no_routing_rules() {
  read_lines drop | while read -r variable interface statement; do
    [ ! -e "$state/enabled.$variable" ] || grep -qF "/ipv4/conf/$interface/" "$state/enabled.$variable" || echo "$statement"
  done
}

# $1 variable. With forwarding on, accept_ra=1 would make the node drop a default route that a router advertised.
enable_forwarding() {
  [ "$(sysctl -n "$1")" = 0 ] || return 0
  grep accept_ra "$state/enabled.$1" | set_variables 2
  sysctl -qw "$1=1"
}

# $1 variable. Docker and Kubernetes rely on forwarding that they found turned on.
restore_forwarding() {
  [ -e "$state/enabled.$1" ] || return 0
  if ! grep -Rqs "^$1 *= *1" /etc/sysctl.d /etc/sysctl.conf; then
    if [ -e /proc/sys/net/ipv4/conf/docker0 ] || [ -e /proc/sys/net/ipv4/conf/cni0 ]; then return 0; fi
    sysctl -qw "$1=0"
    set_variables 1 <"$state/enabled.$1"
    restore_wireguard_forwarding
  fi
  rm "$state/enabled.$1"
}

# The interfaces for rerouting and for peers may have been created after the forwards.
restore_wireguard_forwarding() {
  for conf in /etc/wireguard/*.d/*-[0-9]*.conf; do echo "/proc/sys/net/ipv4/conf/$(basename "$conf" .conf)/forwarding"; done | set_variables 1
  [ ! -e /run/quorate-peers/stop.sh ] || sh /etc/wireguard/wg-peers.d/start.sh
}

load_rules() {
  for variable in $(read_lines variable); do
    [ "$(sysctl -n "$variable")" != 0 ] || list_affected_variables "$variable" >"$state/enabled.$variable"
  done
  print_no_routing_rules >"$state/no-routing.nft"
  nft -f "$rules"
}

# If forwarding has to stay on, the rules against routing stay too, until the next boot.
unload_rules() {
  if [ -e "$state/enabled.$ipv4" ] || [ -e "$state/enabled.$ipv6" ]; then
    for chain in forwards postrouting; do nft "table inet quorate_forward; add chain inet quorate_forward $chain; flush chain inet quorate_forward $chain"; done
  else
    nft 'table inet quorate_forward; delete table inet quorate_forward'
  fi
}

mkdir -p "$state"
touch "$state/connections"
[ "$1" = stop ] || load_rules
for variable in $ipv4 $ipv6; do
  if is_wanted "$variable"; then enable_forwarding "$variable"; else restore_forwarding "$variable"; fi
done
[ "$1" = start ] || unload_rules
read_lines connection >"$state/new"
grep -vxFf "$state/new" "$state/connections" | forget_connections
grep -vxFf "$state/connections" "$state/new" | grep '^udp' | forget_connections
mv "$state/new" "$state/connections"
