#!/bin/sh
# Written by quorate: edit the lab, not this file.
# Brings the interface $1, and those for detours beside it, to what their files say, and ends no session for that.
# wg-quick's own reload knows no addresses and no MTU, and removes a key that is in a file of its own.
set -eu
main=$1
folder=/etc/wireguard/$main.d

values() { sed -n "s/^$1 *= *//p" "$conf" | tr ',\n' '  '; }

# A peer that was just heard from its address keeps the port that it speaks from: so a port can change on one node after the other.
for_wg() {
  heard=$(wg show "$name" dump | awk -v "now=$(date +%s)" 'NR > 1 && now - $5 < 180 { sub(/:[0-9]+$/, "", $3); printf "%s %s;", $1, $3 }')
  printf '[Interface]\nPrivateKey = %s\n' "$key"
  wg-quick strip "$conf" | awk -v "heard=$heard" '
    $1 == "PublicKey" { peer = $3 }
    $1 == "Endpoint" { at = $3; sub(/:[0-9]+$/, "", at); if (index(heard, peer " " at ";")) next }
    { print }'
}

exists() { ip link show dev "$1" >/dev/null 2>&1; }
mark() { ip link set dev "$1" alias quorate-detour; }
is_marked() { ip link show dev "$1" | grep -qx ' *alias quorate-detour'; }

# Older releases set no mark. Their detours have this tunnel's key, and let babel's multicast address through.
is_unmarked_detour() {
  public=$(wg show "$1" public-key)
  [ "$public" = "$(wg show "$main" public-key)" ] || [ "$public" = "$(wg pubkey <"$folder/key")" ] || return 1
  wg show "$1" allowed-ips | grep -qF ff02::1:6/128
}

# $1 file.
bring() {
  conf=$1
  name=$(basename "$conf" .conf)
  exists "$name" || wg-quick up "$conf"
  text=$(for_wg)
  printf '%s\n' "$text" | wg syncconf "$name" /dev/stdin
  for mtu in $(values MTU); do ip link set dev "$name" mtu "$mtu"; done
  echo 1 >"/proc/sys/net/ipv4/conf/$name/promote_secondaries"
  # An answer may come by another interface than its question left by.
  echo 2 >"/proc/sys/net/ipv4/conf/$name/rp_filter"
  for address in $(values Address); do ip address replace "$address" dev "$name"; done
  # As the kernel spells them.
  wanted=$(for address in $(values Address); do ip -o address show dev "$name" to "${address%/*}" | grep -F "/${address#*/} "; done)
  for address in $(ip -o address show dev "$name" scope global | awk '{ print $4 }'); do
    case $wanted in *" $address "*) ;; *) ip address del "$address" dev "$name" ;; esac
  done
}

key=$(cat "$folder/key")
for name in $(wg show interfaces); do
  case $name in "$main"-[0-9] | "$main"-[0-9][0-9]) ;; *) continue ;; esac
  is_marked "$name" || is_unmarked_detour "$name" || continue
  if [ -e "$folder/$name.conf" ]; then mark "$name"; else ip link del dev "$name"; fi
done
for line in "$folder/$main"-*.conf; do
  [ -e "$line" ] || continue
  name=$(basename "$line" .conf)
  if ! exists "$name"; then
    wg-quick up "$line"
    mark "$name"
  elif ! is_marked "$name"; then
    # Not an error, because wg-quick would take the whole tunnel down.
    echo "$main has no detour over $name, because quorate did not create that interface. Rename it, then run: systemctl reload wg-quick@$main" >&2
    continue
  fi
  bring "$line"
  echo 1 >"/proc/sys/net/ipv4/conf/$name/forwarding"
  # Peers learn where this node is from its next packet.
  ping -q -c 1 -W 0.05 "fe80::${name##*-}%$name" >/dev/null 2>&1 || :
done
bring "/etc/wireguard/$main.conf"
# A peer whose babeld has stopped is marked unreachable by ours, for up to a minute. These routes come before such a mark, and after every detour.
for family in -4 -6; do ip "$family" route flush dev "$main" metric 4096 || :; done
for address in $(values AllowedIPs); do
  ip route replace "$address" dev "$main" metric 4096
  ping -q -c 1 -W 0.05 -I "$main" "${address%/*}" >/dev/null 2>&1 || :
done
