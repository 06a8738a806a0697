# shellcheck shell=sh
# Follows ip-forwarding.sh.
# Starts the peers' interface or applies its changed files. Peers that did not change lose no packet.
set -euf
name=wg-peers
conf=/etc/wireguard/$name.conf
folder=/etc/wireguard/$name.d
state=/run/quorate-peers

mark='' subnets='' reply_interfaces='' guarded_ipv4='' guarded_ipv6=''
# shellcheck source=/dev/null
. "$folder/variables"

conf_values() { sed -n "s/^$1 = //p" "$conf" | tr -d ,; }
has_interface() { ip link show dev "$name" >/dev/null 2>&1; }
has_ipv6() { case $subnets in *:*) ;; *) return 1 ;; esac }

# stop.sh is copied, because it must also run after the files have been removed.
create_state() {
  if [ ! -e "$state/stop.sh" ] && has_interface; then
    echo "quorate did not create the interface $name. Rename it, then run: systemctl restart quorate-peers" >&2
    exit 1
  fi
  mkdir -p "$state"
  touch "$state/subnets"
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

# Sets ipv4_switched to the interfaces that need a claim. IPv6 forwards on all interfaces or on none.
prepare_forwarding() {
  ipv4_switched=
  for interface in $reply_interfaces; do is_routing_unclaimed "$interface" || ipv4_switched="$ipv4_switched $interface"; done
  ! has_ipv6 || claim_forwarding ipv6 "$state/ipv6"
}

# $1 family, $2 interface. Traffic that stays on the interface passes, because the guests' bridged traffic looks the same to nftables.
print_drop_rule() { echo "meta nfproto $1 iifname \"$2\" oifname != \"$2\" drop"; }

print_no_routing_rules() {
  for interface in $guarded_ipv4; do
    case "$ipv4_switched " in *" $interface "*) print_drop_rule ipv4 "$interface" ;; esac
  done
  [ -e "$state/ipv6" ] || return 0
  for interface in $guarded_ipv6; do print_drop_rule ipv6 "$interface"; done
}

start_forwarding() {
  # Word splitting is intended.
  # shellcheck disable=SC2086
  set_claimed_interfaces $ipv4_switched
  echo "$name" | print_ipv4_variables | set_variables 1
  if has_ipv6; then enable_forwarding ipv6; else release_forwarding ipv6 "$state/ipv6"; fi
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
prepare_forwarding
print_no_routing_rules >"$state/no-routing.nft"
nft -f "$folder/rules.nft"
require_mark
configure_interface
start_forwarding
add_new_peers
release_old_subnets
