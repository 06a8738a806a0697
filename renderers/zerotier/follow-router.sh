#!/bin/sh
# Written by quorate: edit the lab, not this file.
# Keeps the address $2 on the ZeroTier interface $3 for as long as this host has the router's address $1.
# It polls, because the interface appears late in a boot, and is created again whenever ZeroTier restarts.
set -u
router=$1 address=$2 interface=$3

has_address() { [ -n "$(ip -o address show to "$@" 2>/dev/null)" ]; }
release() { ! has_address "$address" dev "$interface" || ip address del "$address/32" dev "$interface"; }
trap 'release; exit 0' TERM

rounds=0
while :; do
  if ! has_address "$router"; then
    release
  elif has_address "$address" dev "$interface"; then
    # ZeroTier delivers an ARP request only to the address's owner, so the announcement must be a reply (node/Switch.cpp).
    if [ "$rounds" -lt 15 ] || [ $((rounds % 30)) -eq 0 ]; then arping -q -A -c 1 -I "$interface" "$address"; fi
    rounds=$((rounds + 1))
  elif ip link show dev "$interface" >/dev/null 2>&1; then
    # Deleting a /32 never takes the host's own address with it. Rollbacks leave a deprecated address alone.
    ip address add "$address/32" dev "$interface" preferred_lft 0
    rounds=0
  fi
  sleep 1
done
