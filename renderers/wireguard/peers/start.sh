#!/bin/sh
# Written by quorate: edit the lab, not this file.
# Starts the peers' interface or applies its changed files. Peers that did not change lose no packet.
set -euf
name=wg-peers
conf=/etc/wireguard/$name.conf
folder=/etc/wireguard/$name.d
state=/run/quorate-peers
# udev applies this file again when one of its interfaces is recreated.
ipv4_record=/run/sysctl.d/90-quorate-peers.conf

mark='' subnets='' reply_interfaces='' guarded_ipv4='' guarded_ipv6=''
# shellcheck source=/dev/null
. "$folder/variables"

conf_values() { sed -n "s/^$1 = //p" "$conf" | tr -d ,; }
has_interface() { ip link show dev "$name" >/dev/null 2>&1; }
is_on() { grep -qsx 1 "/proc/sys/net/$1"; }
set_variable() { [ ! -e "/proc/sys/net/$1" ] || echo "$2" >"/proc/sys/net/$1"; }

# stop.sh is copied, because it must also run after the files have been removed.
create_state() {
  if [ ! -e "$state/stop.sh" ] && has_interface; then
    echo "quorate did not create the interface $name. Rename it, then run: systemctl restart quorate-peers" >&2
    exit 1
  fi
  mkdir -p "$state" /run/sysctl.d
  touch "$state/subnets" "$ipv4_record"
  cp "$folder/stop.sh" "$state/stop.sh"
}

# Both print one line per peer: its key and its addresses, IPv4 first.
wanted_peers() { awk '$1 == "PublicKey" { key = $3 } $1 == "AllowedIPs" { print key, $3 $4 }' "$conf"; }
running_peers() { wg show "$name" allowed-ips | awk '{ print $1, (NF < 3 ? $2 : $2 ~ /:/ ? $3 "," $2 : $2 "," $3) }'; }

# Runs before the new rules are loaded, because they may give a removed peer's address to another peer.
remove_old_peers() {
  running_peers | while read -r key allowed; do
    wanted_peers | grep -qF "$key ${allowed%%,*}" || wg set "$name" peer "$key" remove
  done
}

add_new_peers() {
  running=$(running_peers)
  wanted_peers | while read -r key allowed; do
    echo "$running" | grep -qxF "$key $allowed" || wg set "$name" peer "$key" allowed-ips "$allowed"
  done
}

# These IPsec policies encrypt nothing. They drop the peers' packets that nftables has not marked as permitted, so that
# "nft flush ruleset" cuts the peers off instead of letting them in everywhere.
require_mark() {
  for subnet in $subnets; do
    grep -qxF "$subnet" "$state/subnets" || echo "$subnet" >>"$state/subnets"
    for direction in in fwd; do
      ip xfrm policy update src "$subnet" dir "$direction" mark "$mark" mask "$mark" priority 1 action allow
      ip xfrm policy update src "$subnet" dir "$direction" priority 2 action block
    done
  done
}

release_old_subnets() {
  while read -r subnet; do
    case " $subnets " in *" $subnet "*) continue ;; esac
    for direction in in fwd; do ip xfrm policy deleteall src "$subnet" dir "$direction"; done
  done <"$state/subnets"
  echo "$subnets" | tr ' ' '\n' >"$state/subnets"
}

# Sets ipv4_switched to the interfaces that forward only because of the peers. If the whole node forwards, there are none.
find_ipv4_interfaces() {
  ipv4_switched=
  ! is_on ipv4/ip_forward || return 0
  for interface in $reply_interfaces; do
    if grep -qF "/$interface/" "$ipv4_record" || ! is_on "ipv4/conf/$interface/forwarding"; then
      ipv4_switched="$ipv4_switched $interface"
    fi
  done
}

# IPv6 forwards on all interfaces or on none.
lacks_ipv6_forwarding() {
  case $subnets in *:*) ! is_on ipv6/conf/all/forwarding ;; *) return 1 ;; esac
}

# $1 family, $2 interface. Traffic that stays on the interface passes, because the guests' bridged traffic looks the same to nftables.
print_drop_rule() { echo "meta nfproto $1 iifname \"$2\" oifname != \"$2\" drop"; }

print_no_routing_rules() {
  for interface in $guarded_ipv4; do
    case "$ipv4_switched " in *" $interface "*) print_drop_rule ipv4 "$interface" ;; esac
  done
  [ -e "$state/ipv6" ] || lacks_ipv6_forwarding || return 0
  for interface in $guarded_ipv6; do print_drop_rule ipv6 "$interface"; done
}

forward_ipv4() {
  is_on ipv4/ip_forward || cut -d / -f 4 "$ipv4_record" | while read -r interface; do
    case "$ipv4_switched " in *" $interface "*) ;; *) set_variable "ipv4/conf/$interface/forwarding" 0 ;; esac
  done
  for interface in $ipv4_switched; do
    echo "-net/ipv4/conf/$interface/forwarding = 1"
    set_variable "ipv4/conf/$interface/forwarding" 1
  done >"$ipv4_record"
  set_variable "ipv4/conf/$name/forwarding" 1
}

# With forwarding on, accept_ra=1 would make the node drop the default route that a router advertised. An interface
# that already forwards, as ifupdown2's bridges do, must go on ignoring advertisements. stop.sh sets the listed variables to 1.
forward_ipv6() {
  lacks_ipv6_forwarding || return 0
  find /proc/sys/net/ipv6/conf -mindepth 1 -type d | while read -r settings; do
    if grep -qsx 1 "$settings/forwarding"; then
      echo "$settings/forwarding"
    elif grep -qsx 1 "$settings/accept_ra"; then
      echo "$settings/accept_ra"
      echo 2 >"$settings/accept_ra"
    fi
  done >>"$state/ipv6"
  set_variable ipv6/conf/all/forwarding 1
}

configure_interface() {
  has_interface || ip link add dev "$name" type wireguard 2>/dev/null || wireguard-go "$name" >/dev/null
  wg set "$name" private-key "$folder/key"
  port=$(conf_values ListenPort)
  [ "$(wg show "$name" listen-port)" = "$port" ] || wg set "$name" listen-port "$port"
  ip link set dev "$name" mtu "$(conf_values MTU)" up
  addresses=$(conf_values Address)
  for address in $(ip -o address show dev "$name" scope global | awk '{ print $4 }'); do
    case " $addresses " in *" $address "*) ;; *) ip address del "$address" dev "$name" ;; esac
  done
  for address in $addresses; do ip address replace "$address" dev "$name"; done
}

create_state
if has_interface; then remove_old_peers; fi
find_ipv4_interfaces
print_no_routing_rules >"$state/no-routing.nft"
nft -f "$folder/rules.nft"
require_mark
configure_interface
forward_ipv4
forward_ipv6
add_new_peers
release_old_subnets
