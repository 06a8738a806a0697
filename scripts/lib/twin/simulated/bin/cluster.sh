#!/bin/sh
# The cluster as corosync on this host sees it. It is read with "." after sim.sh and net.sh, never run.
# Variables are shared with sim.sh, net.sh and the program.
# shellcheck disable=SC2034,SC2154
CONF=$SIM/loaded/corosync.conf

# read_conf FILE: sets `nodes` to "NODEID VOTES NAME ADDRESS…" for each node of a corosync.conf, `links` to the numbers of the links that these are of,
# and some of its settings.
read_conf() {
  nodes='' links='' id='' cluster_name='' config_version='' two_node='' token='' token_coefficient='' secauth=''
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
      secauth) secauth=${secauth:-$value} ;;
      token) token=${token:-$value} ;;
      token_coefficient) token_coefficient=${token_coefficient:-$value} ;;
    esac
  done <"$1"
}

# Whether two of `nodes` have the same nodeid.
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

# Whether `nodes` and `links` give a link that stays another address: a running corosync refuses them whole (3.1.7: "To reconfigure an interface it must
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

# Sets `self` to the nodeid of the node one of whose addresses is on this host.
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

# Sets `authkey` to what tells one cluster from another of its name: who has another authkey is not heard. Only where pmxcfs plays by the rules.
own_key() {
  authkey=
  [ -e "$1/run/sim/pmxcfs" ] && [ -e "$1/etc/corosync/authkey" ] || return 0
  authkey=$(cksum <"$1/etc/corosync/authkey")
  authkey=.${authkey%% *}
}

# Who joins does so before a reload or after it, never in between: it would stay in a ring that all others have left.
lock_ring() {
  [ -n "$LAB" ] || return 0
  exec 6>"$LAB/.lab/ring.lock"
  flock 6
}
unlock_ring() { exec 6>&-; }

# load FOLDER: what corosync on that host keeps in memory, from its corosync.conf.
load() {
  own_key "$1"
  cp "$1/etc/corosync/corosync.conf" "$1/run/sim/loaded/corosync.conf"
  read_conf "$1/etc/corosync/corosync.conf"
  printf '%s' "$nodes" >"$1/run/sim/loaded/corosync.nodes"
  printf '%s\n' "$links" >"$1/run/sim/loaded/corosync.links"
  printf '%s\n' "$two_node" >"$1/run/sim/loaded/corosync.two_node"
  printf '%s/%s\n' "$cluster_name$authkey" "$config_version" >"$1/run/sim/loaded/corosync.identity"
  printf '%s\n' "${token:-3000}" >"$1/run/sim/loaded/corosync.token"
  rm -f "$1/run/sim/loaded/corosync.expected"
}

# Sets `self` to the own nodeid and `list` to "NODEID VOTES NAME FOLDER" of the members that this host has, by nodeid. corosync leaves a ring
# whose members have another config_version, and hears nobody whose answer takes longer than its token: run/sim/latency, in milliseconds.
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

# $1 folder of a host: whether its corosync hears nobody.
is_deaf() {
  [ -e "$1/run/sim/latency" ] && [ -e "$1/run/sim/loaded/corosync.token" ] || return 1
  first_line "$1/run/sim/loaded/corosync.token"
  deaf_token=$line
  first_line "$1/run/sim/latency"
  [ "$line" -gt "$deaf_token" ]
}

# Who starts and finds a higher config_version ends itself; with the highest one it is let in, whatever the others have (tried on a twin: cmap
# compares in the first sync only). Who is deaf takes part in no sync. Sets `highest`.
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

# Sets `place` to the host that answers at one of `rings`.
find_member() {
  for address in $rings; do
    reaches "$address" || continue
    first_line "$holder/run/sim/loaded/corosync.identity"
    [ "$line" != "$identity" ] || place=$holder
  done
}

# Sets `quorate` to Yes or No for the members in `list`, and what that was counted from; the ring is theirs from now on.
count_votes() {
  expected=0 total=0 count=0
  while read -r _ votes _; do
    expected=$((expected + votes))
  done <"$SIM/loaded/corosync.nodes"
  lowered=
  while read -r _ votes _ place; do
    total=$((total + votes))
    count=$((count + 1))
    # Who was not told expects what the file says, and the highest counts.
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
  quorum=$((expected / 2 + 1)) two_node=
  first_line "$SIM/loaded/corosync.two_node"
  if [ "$line" = 1 ]; then quorum=1 two_node=yes; fi
  quorate=No
  [ "$total" -lt "$quorum" ] || quorate=Yes
  sequence=0
  ring "$list"
}

# Whether this host is in the quorum. In a process of its own, for variables are shared: `(has_quorum)`.
has_quorum() {
  [ -e "$CONF" ] || return 1
  members
  count_votes
  [ "$quorate" = Yes ]
}

# The ring of these members: the same on all of them, and higher with every change. Sets `sequence`.
ring() {
  key=
  while read -r id _ _ place; do
    first_line "$place/run/sim/loaded/corosync.run"
    key="$key$id:$line,"
  done <<LIST
$1
LIST
  # A ring that is as it was needs no lock: whoever changes one takes the place of its file in one step.
  ! is_agreed "$key" || return 0
  lock=${LAB:+$LAB/.lab}
  lock=${lock:-$SIM}/ring-lock
  tries=0
  # One at a time in the whole lab; a lock that was left behind is broken.
  while ! mkdir "$lock" 2>/dev/null; do
    tries=$((tries + 1))
    [ "$tries" -lt 300 ] || break
    /bin/sleep 0.01
  done
  is_agreed "$key" || next_ring "$key"
  rmdir "$lock" 2>/dev/null || :
}

# Sets `sequence` to the number that this host has for the ring; it stands unless it is another ring, or another host has a higher number for it.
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
  # Where another member has seen somebody leave and come back meanwhile, its number counts here too.
  [ "$known" = "$1" ] && [ "$agreed" -le "$sequence" ]
}

next_ring() {
  # Another member was first to see this ring; an older one that looks the same does not count.
  if [ "$agreed" -gt "$sequence" ]; then sequence=$agreed; else sequence=$((last + 4)); fi
  printf '%s %s\n' "$sequence" "$1" >"$SIM/ring.$$"
  mv "$SIM/ring.$$" "$SIM/ring"
}
