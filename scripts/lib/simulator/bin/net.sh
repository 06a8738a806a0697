#!/bin/sh
# The lab's network as seen by the host $QUORATE_ROOT. Source this file after sim.sh; do not execute it. A host is identified by its directory.

# Variables are shared with sim.sh.
# shellcheck disable=SC2154

# The directories of the powered-on hosts, in reverse order. A host without a lab lists only itself.
HOSTS=
[ -n "$LAB" ] || HOSTS=$QUORATE_ROOT
for each in ${LAB:+"$LAB"/*/run/sim/on}; do
  [ ! -e "$each" ] || HOSTS="${each%/run/sim/on} $HOSTS"
done
# The host that sends the packets.
from=$QUORATE_ROOT

# reaches ADDRESS: whether ADDRESS is reachable from the host `from`. Sets `holder` and `held_on` to the host and the device that have the address.
reaches() {
  find_holder "$1" || return 1
  [ "$holder" != "$from" ] || return 0
  ground "$from"
  here=$ground
  ground "$holder"
  there=$ground
  [ -e "$here/run/sim/on" ] && [ -e "$there/run/sim/on" ] || return 1
  [ "$here" != "$there" ] || return 0
  if [ -e "$here/run/sim/cut" ] || [ -e "$there/run/sim/cut" ]; then return 1; fi
  if by_public_network || by_cable; then return 0; fi
  for tap in "$there"/run/sim/link/*.tap; do
    if [ -e "$tap" ] && by_vpn "$tap"; then return 0; fi
  done
  return 1
}

# A local address always takes precedence. If several other hosts have the address, the last one wins. Names are resolved through /etc/hosts of the host `from`. Sets
# `held_on` to the interfaces that have the address. If two have it, both respond (measured on Linux 6, with a bridge without ports and a separate port).
find_holder() {
  case $1 in
    *:*) ;;
    *[!0-9.]*) set -- "$(QUORATE_ROOT=$from getent ahostsv4 "$1" | cut -d ' ' -f 1)" ;;
  esac
  holder='' held_on=' '
  for host in "$from" $HOSTS; do
    for interface in "$host"/run/sim/ip/*; do
      [ -e "$interface" ] || continue
      while read -r _ each; do
        [ "${each%%/*}" != "$1" ] || holder=$host held_on="$held_on${interface##*/} "
      done <"$interface"
    done
    [ -z "$holder" ] || return 0
  done
  return 1
}

is_held_on() {
  case $held_on in *" $1 "*) ;; *) return 1 ;; esac
}

# Sets `ground` to the node that a guest runs on, or to the host itself if it is a node.
ground() {
  ground=$1
  first_line "$1/run/sim/kind"
  [ "$line" = guest ] || return 0
  first_line "$1/run/sim/via"
  ground=$LAB/$line
}

# Whether both endpoints are nodes rather than guests.
is_between_nodes() {
  [ "$here" = "$from" ] && [ "$there" = "$holder" ]
}

by_public_network() {
  is_between_nodes && [ -e "$there/run/sim/public" ] || return 1
  while read -r each _; do
    is_held_on "$each" && return 0
  done <"$there/run/sim/public"
  return 1
}

# Checks reachability over one of the lab's physical networks. An optional file lists a node's devices on it, and a guest is attached to one of them.
by_cable() {
  [ -e "$here/run/sim/cabled" ] && [ -e "$there/run/sim/cabled" ] || return 1
  [ "$there" = "$holder" ] || return 0
  while read -r each; do
    is_held_on "$each" && return 0
  done <"$there/run/sim/cabled"
  return 1
}

# by_vpn TAP: checks reachability over the VPN that has this tap on the node `there`.
by_vpn() {
  first_line "$1"
  vpn=$line
  near=
  for each in "$here"/run/sim/link/*.tap; do
    first_line "$each"
    [ "$line" != "$vpn" ] || near=${each%.tap}
  done
  [ -n "$near" ] && { is_allowed "$here" "$there" && is_allowed "$there" "$here" || in_session || by_way_of_others; } || return 1
  # A guest is attached to the bridge that the tap is a port of. A node has its address on that bridge or on the tap itself.
  [ -e "$near.master" ] || { [ "$here" = "$from" ] && [ -s "$here/run/sim/ip/${near##*/}" ]; } || return 1
  far=${1%.tap}
  if [ "$there" = "$holder" ] && is_held_on "${far##*/}"; then return 0; fi
  [ -e "$far.master" ] || return 1
  [ "$there" = "$holder" ] || return 0
  first_line "$far.master"
  is_held_on "$line"
}

# is_allowed FOLDER PEER: whether the host's WireGuard interface `vpn` lists the other host as a peer.
is_allowed() {
  [ -e "$1/run/sim/link/$vpn.allowed" ] && read -r _ each <"$2/run/sim/ip/$vpn" && has_line "$1/run/sim/link/$vpn.allowed" "${each%/*}"
}

# Whether the tinc endpoints `here` and `there` of `vpn` have each other's key, and one is configured to connect to the other's port and is known there.
in_session() {
  near_peers=$here/run/sim/loaded/tinc.$vpn/peers
  far_peers=$there/run/sim/loaded/tinc.$vpn/peers
  [ -s "$near_peers" ] && [ -s "$far_peers" ] || return 1
  read -r near_name near_port near_key _ <"$near_peers"
  read -r far_name far_port far_key _ <"$far_peers"
  known_as "$near_peers" "$far_name"
  [ "$key" = "$far_key" ] || is_its_key "$here" "$far_name" "$far_key" || return 1
  out=$is_told:$port far_is_known=$is_known
  known_as "$far_peers" "$near_name"
  [ "$key" = "$near_key" ] || is_its_key "$there" "$near_name" "$near_key" || return 1
  [ "$out:$is_known" = "yes:$far_port:yes" ] || [ "$is_told:$port:$far_is_known" = "yes:$near_port:yes" ]
}

# by_way_of_others: whether `here` reaches `there` through other hosts' sessions. tinc forwards keys and packets (tinc 1.0.36, TunnelServer = no).
by_way_of_others() {
  [ -s "$there/run/sim/loaded/tinc.$vpn/peers" ] || return 1
  goal=$there start=$here
  met=" $start "
  # shellcheck disable=SC2086 # Words on purpose.
  set -- $start
  while [ $# -gt 0 ]; do
    here=$1
    shift
    for there in $HOSTS; do
      case $met in *" $there "*) continue ;; esac
      if [ -e "$there/run/sim/cut" ] || ! in_session; then continue; fi
      if [ "$there" = "$goal" ]; then
        here=$start
        return 0
      fi
      met="$met$there "
      set -- "$@" "$there"
    done
  done
  here=$start there=$goal
  return 1
}

# is_its_key FOLDER NAME KEY: whether a tincd's host files contain this key. They are read on every new connection (tinc 1.0.36, protocol_auth.c), and an established
# session continues regardless of their content.
is_its_key() {
  ours=$1/etc/tinc/$vpn/hosts/$2
  # `here` is not a misspelling of HERE, the program directory set by sim.sh.
  # shellcheck disable=SC2153
  [ -s "$ours" ] && awk -v own="$2" -f "$HERE/peers.awk" -- "$1/etc/tinc/$vpn/tinc.conf" "$ours" | {
    read -r _ _ key_now _
    [ "$key_now" = "$3" ]
  }
}

# known_as PEERS NAME: loads a tincd's record of a host, in the format of peers.awk.
known_as() {
  while read -r each port key is_known is_told; do
    [ "$each" != "$2" ] || return 0
  done <"$1"
  port=- key=- is_known=no is_told=no
}

# is_fit FOLDER UNITS: whether all units that keepalived tracks on the host are active. If not, keepalived releases the virtual IP.
is_fit() {
  asked=$2
  while [ -n "$asked" ]; do
    asked=${asked#,}
    has_line "$1/run/sim/units/${asked%%,*}" ActiveState=active 2>/dev/null || return 1
    case $asked in *,*) asked=${asked#*,} ;; *) asked= ;; esac
  done
}

# outranked ROUTER PRIORITY: whether keepalived on the host `from` sees a higher-priority peer. If not, it is the master.
outranked() {
  for peer in $HOSTS; do
    if [ "$peer" = "$from" ] || [ ! -e "$peer/run/sim/loaded/vrrp" ]; then continue; fi
    while read -r their_router their_priority their_source _ _ their_units; do
      if [ "$their_router" != "$1" ] || [ "$their_priority" -le "$2" ] || ! is_fit "$peer" "$their_units"; then continue; fi
      ! reaches "$their_source" || return 0
    done <"$peer/run/sim/loaded/vrrp"
  done
  return 1
}

# node_address FOLDER: sets `address` to the address of the node's name in its /etc/hosts, or else to its provider-assigned address.
node_address() {
  first_line "$1/run/sim/host"
  address=
  [ ! -r "$1/etc/hosts" ] || while read -r each names || [ -n "$each" ]; do
    case $each in '#'* | 127.* | ::1) continue ;; esac
    for word in ${names%%#*}; do
      [ "$word" != "$line" ] || address=$each
    done
    [ -z "$address" ] || break
  done <"$1/etc/hosts"
  [ -n "$address" ] || read -r _ address 2>/dev/null <"$1/run/sim/public"
  address=${address%%/*}
  [ -n "$address" ]
}
