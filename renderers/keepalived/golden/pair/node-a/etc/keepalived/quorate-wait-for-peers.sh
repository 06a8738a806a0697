#!/usr/bin/env bash
# Written by quorate: edit the lab, not this file.
# At boot, holds keepalived back until this host can hear the other routers. Otherwise it would claim an address that "preempt: false" leaves with its owner.
# $1 seconds to wait for interfaces; $2 seconds to wait for an answer once they exist; $3 seconds to wait for the rest once one peer has answered.
# Then one word for each router: INTERFACE,CARRIER,OWN_ADDRESS,VIRTUAL_ADDRESS,PEER... CARRIER is the VPN's interface, or INTERFACE again.
set -u
interface_limit=$1 silence_limit=$2 rest_limit=$3
shift 3

# The file outlasts the boot if keepalived has to be started again because its interface is still missing.
pending=/run/quorate-keepalived.pending
case $(systemctl is-system-running 2>/dev/null) in
running | degraded) [ -e "$pending" ] || exit 0 ;;
*) : >"$pending" ;;
esac

has_interfaces() {
  ip link show dev "$carrier" >/dev/null 2>&1 && [ -n "$(ip -o address show dev "$interface" to "$own" -tentative 2>/dev/null)" ]
}

# By ARP or neighbour discovery, because firewalls drop pings. Port 9 is "discard".
ask() {
  for address; do
    ip neighbour flush dev "$interface" to "$address"
    echo >"/dev/udp/$address/9"
  done 2>/dev/null
  sleep 0.5
}

count_answers() {
  for address; do ip neighbour show dev "$interface" to "$address"; done | grep -c lladdr
}

wait_for_router() {
  IFS=, read -r interface carrier own virtual rest <<<"$1"
  IFS=, read -r -a peers <<<"$rest"
  until has_interfaces || [ "$SECONDS" -ge "$interface_limit" ]; do sleep 0.5; done
  if ! has_interfaces; then
    echo "$own on $interface over $carrier is still missing after $interface_limit s: keepalived starts without it"
    ip link show dev "$interface" >/dev/null 2>&1
    return
  fi
  deadline=$((SECONDS + silence_limit)) rounds=0
  while [ "$SECONDS" -lt "$deadline" ]; do
    ask "$virtual" "${peers[@]}"
    answers=$(count_answers "${peers[@]}")
    if [ "$answers" -eq "${#peers[@]}" ] || [ "$(count_answers "$virtual")" -gt 0 ]; then rounds=$((rounds + 1)); else rounds=0; fi
    # For 2 s without a gap, because tinc connects a second time just after boot.
    [ "$rounds" -lt 4 ] || return 0
    if [ "$answers" -gt 0 ] && [ "$deadline" -gt $((SECONDS + rest_limit)) ]; then deadline=$((SECONDS + rest_limit)); fi
  done
  echo "no host answers for $virtual on $interface, and not all of ${peers[*]} do: keepalived starts without them"
}

waiting=()
for router; do
  wait_for_router "$router" &
  waiting+=("$!")
done
for each in "${waiting[@]}"; do wait "$each" || is_missing=yes; done
[ -n "${is_missing-}" ] || rm -f "$pending"
