#!/bin/sh
# Written by quorate: edit the lab, not this file.
# The first part turns IP forwarding on and off, for port forwards and for WireGuard peers. A FAMILY is ipv4 or ipv6.
#
# Each of them holds a claim while it relies on forwarding that quorate turned on. A claim is a file that lists the variables which were 1 before. Releasing
# the last claim restores them. Forwarding that was already on is never claimed, and so never turned off.

# The claim on single interfaces, which only IPv4 allows. udev applies this file again when one of its interfaces is recreated.
interface_claim=/run/sysctl.d/90-quorate-peers.conf

# $1 family, $2 optionally a claim to leave out. Prints what the claims list, and fails if there is none.
read_claims() {
  is_claimed=false left_out=${2-}
  case $1 in
  ipv4) set -- /run/quorate-forwards/enabled.net.ipv4.ip_forward ;;
  ipv6) set -- /run/quorate-forwards/enabled.net.ipv6.conf.all.forwarding /run/quorate-peers/ipv6 ;;
  esac
  for claim; do
    if [ "$claim" = "$left_out" ] || [ ! -e "$claim" ]; then continue; fi
    cat "$claim"
    is_claimed=true
  done
  $is_claimed
}

# $1 family, $2 interface or "all".
is_forwarding() { grep -qsx 1 "/proc/sys/net/$1/conf/$2/forwarding"; }

# $1 value. Reads the variables' files. An interface may be gone.
set_variables() { while read -r file; do [ ! -e "$file" ] || echo "$1" >"$file"; done; }

# $1 family, $2 claim. Changes nothing yet, so that the caller can first load its rules against routing for others.
claim_forwarding() {
  if is_forwarding "$1" all; then
    claimed=$(read_claims "$1") || return 0
  else
    claimed=$(read_claims "$1" | grep accept_ra || true; list_affected_variables "$1")
  fi
  echo "$claimed" | sed '/^$/d' | sort -u >"$2"
}

# $1 family. Lists the interfaces' variables that are 1 now, and that turning forwarding on and off would change. An interface that already forwards, as
# ifupdown2's bridges do, must go on ignoring router advertisements.
list_affected_variables() {
  find "/proc/sys/net/$1/conf" -mindepth 1 -maxdepth 1 | while read -r settings; do
    if grep -qsx 1 "$settings/forwarding"; then
      grep -qsF "${settings#/proc/sys/}/" "$interface_claim" || echo "$settings/forwarding"
    elif grep -qsx 1 "$settings/accept_ra"; then
      echo "$settings/accept_ra"
    fi
  done
}

# $1 family, after claim_forwarding. With forwarding on, accept_ra=1 would make the node drop a default route that a router advertised.
enable_forwarding() {
  ! is_forwarding "$1" all || return 0
  read_claims "$1" | grep accept_ra | set_variables 2
  echo 1 >"/proc/sys/net/$1/conf/all/forwarding"
}

# $1 family, $2 claim. Docker and Kubernetes rely on forwarding that they found turned on. The claim then stays until the next boot, and the caller must keep
# its rules against routing for others.
release_forwarding() {
  [ -e "$2" ] || return 0
  if ! read_claims "$1" "$2" >/dev/null && ! is_forwarding_configured "$1"; then
    if is_forwarding "$1" all && has_container_bridge; then return 0; fi
    # The kernel turns forwarding off on every interface, so the variables to restore are listed first.
    restored=$(cat "$2" && if [ "$1" = ipv4 ]; then { list_claimed_interfaces && list_tunnels; } | print_ipv4_variables; fi)
    echo "$restored" | { echo 0 >"/proc/sys/net/$1/conf/all/forwarding" && set_variables 1; }
  fi
  rm "$2"
}

has_container_bridge() { [ -e /proc/sys/net/ipv4/conf/docker0 ] || [ -e /proc/sys/net/ipv4/conf/cni0 ]; }

# $1 family.
is_forwarding_configured() {
  grep -REqs "^[[:space:]]*-?net.$1.(ip_forward|conf.all.forwarding)[[:space:]]*=[[:space:]]*1" /etc/sysctl.d /etc/sysctl.conf
}

print_ipv4_variables() { sed 's|.*|/proc/sys/net/ipv4/conf/&/forwarding|'; }
list_claimed_interfaces() { [ ! -e "$interface_claim" ] || cut -d / -f 4 "$interface_claim"; }

# quorate's interfaces for peers and for rerouting. They forward for as long as they exist.
list_tunnels() (
  set +f
  [ ! -e /run/quorate-peers/stop.sh ] || echo wg-peers
  for tunnel in /etc/wireguard/*.d/*-[0-9]*.conf; do [ ! -e "$tunnel" ] || basename "$tunnel" .conf; done
)

# $1 interface. Whether it would forward IPv4 without any claim.
is_routing_unclaimed() {
  if ! is_forwarding ipv4 all; then
    is_forwarding ipv4 "$1" && ! list_claimed_interfaces | grep -qxF "$1"
  elif claimed=$(read_claims ipv4); then
    echo "$claimed" | grep -qF "/conf/$1/" || list_tunnels | grep -qxF "$1"
  fi
}

# $1 … interfaces. Claims these and turns their forwarding on, and releases all others. If the whole node forwards, something else needs that.
set_claimed_interfaces() {
  is_forwarding ipv4 all || list_claimed_interfaces | while read -r interface; do
    case " $* " in *" $interface "*) ;; *) echo "$interface" ;; esac
  done | print_ipv4_variables | set_variables 0
  mkdir -p "${interface_claim%/*}"
  for interface; do echo "-net/ipv4/conf/$interface/forwarding = 1"; done >"$interface_claim"
  list_claimed_interfaces | print_ipv4_variables | set_variables 1
  [ $# -gt 0 ] || rm "$interface_claim"
}

