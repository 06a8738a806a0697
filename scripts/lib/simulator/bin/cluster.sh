#!/bin/sh
# The cluster as seen by corosync on this host. Source this file after sim.sh and net.sh; do not execute it.
# Variables are shared with sim.sh, net.sh and the calling program.
# shellcheck disable=SC2034,SC2154
CONF=$SIM/loaded/corosync.conf

# read_conf FILE: parses a corosync.conf. Sets `nodes` to one "NODEID VOTES NAME ADDRESS…" line per node, `links` to the link numbers of those addresses, and variables
# for some settings.
read_conf() {
  nodes='' links='' id='' cluster_name='' config_version='' two_node='' token='' token_coefficient='' secauth='' device_host='' device_votes='' device_algorithm=''
  while IFS=' 	:' read -r word value || [ -n "$word" ]; do
    case $word in
      node) id='' votes=1 name='' rings='' links='' ;;
      nodeid) id=$value ;;
      quorum_votes) votes=$value ;;
      name) name=$value ;;
      ring[0-7]_addr)
        rings="$rings $value" word=${word#ring}
        links="$links${links:+ }${word%_addr}"
        ;;
      '}')
        [ -z "$id" ] || nodes="$nodes$id $votes $name$rings$NL"
        id=
        ;;
      cluster_name) cluster_name=${cluster_name:-$value} ;;
      config_version) config_version=${config_version:-$value} ;;
      two_node) two_node=${two_node:-$value} ;;
      host) device_host=$value ;;
      votes) device_votes=$value ;;
      algorithm) device_algorithm=$value ;;
      secauth) secauth=${secauth:-$value} ;;
      token) token=${token:-$value} ;;
      token_coefficient) token_coefficient=${token_coefficient:-$value} ;;
    esac
  done <"$1"
}

# Whether `nodes` contains a duplicate nodeid.
has_twins() {
  seen=' '
  while read -r id _; do
    case $seen in *" $id "*) return 0 ;; esac
    seen="$seen$id "
  done <<LIST
${nodes%"$NL"}
LIST
  return 1
}

# Whether `nodes` and `links` change the address of an existing link. A running corosync then rejects the whole configuration (3.1.7: "To reconfigure an interface it must
# be deleted and recreated").
moves_link() {
  first_line "$SIM/loaded/corosync.links"
  loaded=' '
  while read -r id _ _ rings; do
    # shellcheck disable=SC2086
    set -- $line
    for address in $rings; do
      loaded="$loaded$id/$1=$address "
      shift
    done
  done <"$SIM/loaded/corosync.nodes"
  while read -r id _ _ rings; do
    # shellcheck disable=SC2086
    set -- $links
    for address in $rings; do
      case $loaded in
        *" $id/$1=$address "*) ;;
        *" $id/$1="*) return 0 ;;
      esac
      shift
    done
  done <<LIST
${nodes%"$NL"}
LIST
  return 1
}

# Sets `self` to the nodeid of the node that has an address on this host.
own_node() {
  self=
  while read -r id _ _ rings; do
    for address in $rings; do
      if find_holder "$address" && [ "$holder" = "$QUORATE_ROOT" ]; then
        self=$id
        return
      fi
    done
  done <<LIST
${nodes%"$NL"}
LIST
}

# Sets `authkey`, which distinguishes clusters with the same name. Nodes with a different authkey are ignored. Applies only if pmxcfs is simulated.
own_key() {
  authkey=
  [ -e "$1/run/sim/pmxcfs" ] && [ -e "$1/etc/corosync/authkey" ] || return 0
  authkey=$(cksum <"$1/etc/corosync/authkey")
  authkey=.${authkey%% *}
}

# Serializes joins and reloads. A node that joined during a reload would stay in a ring that all other nodes have left.
lock_ring() {
  [ -n "$LAB" ] || return 0
  exec 6>"$LAB/.lab/ring.lock"
  flock 6
}
unlock_ring() { exec 6>&-; }

# load FOLDER: loads that host's corosync.conf into the simulated daemon's state.
load() {
  own_key "$1"
  cp "$1/etc/corosync/corosync.conf" "$1/run/sim/loaded/corosync.conf"
  read_conf "$1/etc/corosync/corosync.conf"
  printf '%s' "$nodes" >"$1/run/sim/loaded/corosync.nodes"
  printf '%s\n' "$device_votes" >"$1/run/sim/loaded/corosync.device"
  printf '%s\n' "$links" >"$1/run/sim/loaded/corosync.links"
  printf '%s\n' "$two_node" >"$1/run/sim/loaded/corosync.two_node"
  printf '%s/%s\n' "$cluster_name$authkey" "$config_version" >"$1/run/sim/loaded/corosync.identity"
  printf '%s\n' "${token:-3000}" >"$1/run/sim/loaded/corosync.token"
  rm -f "$1/run/sim/loaded/corosync.expected"
}

# Sets `self` to this host's nodeid and `list` to "NODEID VOTES NAME FOLDER" for each member it sees, ordered by nodeid. corosync leaves a ring whose members have a
# different config_version, and ignores nodes whose latency (run/sim/latency, in milliseconds) exceeds its token timeout.
members() {
  first_line "$SIM/loaded/corosync.self"
  self=$line
  first_line "$SIM/loaded/corosync.identity"
  identity=$line
  list='' deaf=''
  ! is_deaf "$QUORATE_ROOT" || deaf=yes
  while read -r id votes name rings; do
    place=
    if [ "$id" = "$self" ]; then place=$QUORATE_ROOT; elif [ -z "$deaf" ]; then find_member; fi
    [ -z "$place" ] || list="$list$id $votes $name $place$NL"
  done <"$SIM/loaded/corosync.nodes"
  list=${list%"$NL"}
}

# Whether latency isolates corosync on the host whose directory is $1.
is_deaf() {
  [ -e "$1/run/sim/latency" ] && [ -e "$1/run/sim/loaded/corosync.token" ] || return 1
  first_line "$1/run/sim/loaded/corosync.token"
  deaf_token=$line
  first_line "$1/run/sim/latency"
  [ "$line" -gt "$deaf_token" ]
}

# A starting node exits if it finds a higher config_version. With the highest version it is admitted, whatever the others have (tested in a rehearsal: cmap compares
# versions only in the first sync). An isolated node takes part in no sync. Sets `highest`.
let_in() {
  highest=0 let_in_as=
  while read -r id _ _ rings; do
    place=
    [ "$id" = "$self" ] || for address in $rings; do
      if reaches "$address"; then place=$holder; fi
    done
    if [ -z "$place" ] || is_deaf "$place"; then continue; fi
    first_line "$place/run/sim/loaded/corosync.identity"
    if [ "${line%/*}" != "$cluster_name$authkey" ] || [ "${line##*/}" -le "$highest" ]; then continue; fi
    highest=${line##*/} let_in_as=$line
  done <"$SIM/loaded/corosync.nodes"
  [ "$highest" -le "$config_version" ] || return 1
  [ -z "$let_in_as" ] || printf '%s\n' "$let_in_as" >"$SIM/loaded/corosync.identity"
}

# Sets `place` to the host that responds at one of the addresses in `rings`.
find_member() {
  for address in $rings; do
    reaches "$address" || continue
    first_line "$holder/run/sim/loaded/corosync.identity"
    [ "$line" != "$identity" ] || place=$holder
  done
}

# Sets `quorate` to Yes or No for the members in `list`, along with the vote counts. These members become the current ring.
count_votes() {
  expected=0 total=0 count=0
  while read -r _ votes _; do
    expected=$((expected + votes))
  done <"$SIM/loaded/corosync.nodes"
  lowered=
  while read -r _ votes _ place; do
    total=$((total + votes))
    count=$((count + 1))
    # A member without an override expects the votes from the file. The highest value wins.
    if [ -e "$place/run/sim/loaded/corosync.expected" ]; then
      read -r line <"$place/run/sim/loaded/corosync.expected"
      [ "${lowered:-0}" -ge "$line" ] || lowered=$line
    else
      lowered=$expected
    fi
  done <<LIST
$list
LIST
  expected=${lowered:-$expected}
  count_device_votes
  quorum=$((expected / 2 + 1)) two_node=
  first_line "$SIM/loaded/corosync.two_node"
  if [ "$line" = 1 ]; then quorum=1 two_node=yes; fi
  quorate=No
  [ "$total" -lt "$quorum" ] || quorate=Yes
  sequence=0
  ring "$list"
}

# The quorum device votes for this host if corosync-qdevice runs here, unless the file .lab/qnetd-down exists. It does not choose between partitions.
count_device_votes() {
  device_votes='' device_state=NR
  [ ! -e "$SIM/loaded/corosync.device" ] || read -r device_votes <"$SIM/loaded/corosync.device"
  [ -n "$device_votes" ] || return 0
  [ -n "$lowered" ] && [ -e "$SIM/loaded/corosync.expected" ] || expected=$((expected + device_votes))
  grep -qsx ActiveState=active "$SIM/units/corosync-qdevice.service" || return 0
  device_state=A,NV,NMW
  [ -e "$LAB/.lab/qnetd-down" ] || device_state=A,V,NMW total=$((total + device_votes))
}

# Whether this host is quorate. Call it in a subshell, `(has_quorum)`, because variables are shared.
has_quorum() {
  [ -e "$CONF" ] || return 1
  members
  count_votes
  [ "$quorate" = Yes ]
}

# Sets `sequence` to the ring's sequence number, which is the same on all members and increases with every change.
ring() {
  key=
  while read -r id _ _ place; do
    first_line "$place/run/sim/loaded/corosync.run"
    key="$key$id:$line,"
  done <<LIST
$1
LIST
  # An unchanged ring needs no lock, because ring files are replaced atomically.
  ! is_agreed "$key" || return 0
  lock=${LAB:+$LAB/.lab}
  lock=${lock:-$SIM}/ring-lock
  tries=0
  # Takes a lab-wide lock. A stale lock is broken.
  while ! mkdir "$lock" 2>/dev/null; do
    tries=$((tries + 1))
    [ "$tries" -lt 300 ] || break
    /bin/sleep 0.01
  done
  is_agreed "$key" || next_ring "$key"
  rmdir "$lock" 2>/dev/null || :
}

# Sets `sequence` to this host's number for the ring. It is valid unless the ring has changed or another host has a higher number for it.
is_agreed() {
  last=0 agreed=0
  for place in $HOSTS; do
    [ -e "$place/run/sim/ring" ] || continue
    read -r number known <"$place/run/sim/ring"
    [ "$number" -le "$last" ] || last=$number
    if [ "$known" = "$1" ] && [ "$number" -gt "$agreed" ]; then agreed=$number; fi
  done
  sequence=0 known=
  [ ! -e "$SIM/ring" ] || read -r sequence known <"$SIM/ring"
  # If another member has seen a node leave and rejoin in the meantime, its number applies here too.
  [ "$known" = "$1" ] && [ "$agreed" -le "$sequence" ]
}

next_ring() {
  # Adopts the number of a member that saw this ring first, but not that of an older ring with the same members.
  if [ "$agreed" -gt "$sequence" ]; then sequence=$agreed; else sequence=$((last + 4)); fi
  printf '%s %s\n' "$sequence" "$1" >"$SIM/ring.$$"
  mv "$SIM/ring.$$" "$SIM/ring"
}
