#!/bin/sh
# Simulates ha-manager, based on pve-ha-manager 5.2.0. A host has HA only if a test installs this file as bin/ha-manager.
# "ha-manager recover NODE" is not a real command. It does what the manager does after it has fenced that node.
#
# Fencing is simulated if the folder "ha" exists beside "bin". Its files:
#   nodes     their names, in one line
#   state     armed, disarming or disarmed
#   commands  the commands received, and "no note on NODE" if HA was disarmed before quorate had recorded that there
#   arm-fails, disarm-fails, never-disarms, no-quorum, slow: faults
ha=${0%/*}/../ha
hosts=${QUORATE_ROOT%/*}
pve=$QUORATE_ROOT/etc/pve

die() {
  printf '%s\n' "$1" >&2
  exit 255
}

# The output follows API2/HA/Status.pm. Disarming completes after a few queries, and the last node's watchdog is open until then.
print_status() {
  echo >>"$ha/queries"
  if [ "$state" = disarming ] && [ ! -e "$ha/never-disarms" ] && [ "$(wc -l <"$ha/queries")" -gt 4 ]; then
    state=disarmed
    echo disarmed >"$ha/state"
  fi
  time='Mon Nov 23 00:00:00 2026' mode='' watchdog=active
  [ "$state" = armed ] || mode="$state, resource mode: freeze"
  [ "$state" != disarmed ] || watchdog=released
  if [ -e "$ha/no-quorum" ]; then echo "quorum No quorum on node '${QUORATE_ROOT##*/}'!"; else echo 'quorum OK'; fi
  echo "master ${nodes%% *} (active, $time)${mode:+ - $mode}"
  echo "fencing ${mode:-armed} (CRM watchdog $watchdog)"
  for node in $nodes; do
    case $state:$node in
    armed:*) echo "lrm $node (active, watchdog active, $time)" ;;
    "disarming:${nodes##* }") echo "lrm $node (disarm mode, watchdog active, $time)" ;;
    *) echo "lrm $node (disarm mode, watchdog released, $time)" ;;
    esac
  done
}

disarm() {
  [ ! -e "$ha/disarm-fails" ] || die 'unable to open file: Permission denied'
  for node in $nodes; do [ -s "$hosts/$node/var/lib/quorate/ha" ] || echo "no note on $node" >>"$ha/commands"; done
  [ ! -e "$ha/slow" ] || sleep 1
  echo 'disarm-ha freeze' >>"$ha/commands"
  : >"$ha/queries"
  [ "$state" = disarmed ] || echo disarming >"$ha/state"
}

arm() {
  if [ -e "$ha/arm-fails" ] || [ -e "$ha/no-quorum" ]; then die 'unable to open file: Permission denied'; fi
  echo arm-ha >>"$ha/commands"
  echo armed >"$ha/state"
}

# $1 is a node. Prints "PROGRAM VMID" for each of its HA guests.
list_resources() {
  sed -n 's/^ct:/pct lxc/p;s/^vm:/qm qemu-server/p' "$pve/ha/resources.cfg" 2>/dev/null | sort | while read -r program kind id; do
    [ ! -f "$pve/nodes/$1/$kind/$id.conf" ] || echo "$program $id"
  done
}

# $1 is the guest's node, $2 its VMID. Prints the allowed node with the highest priority, then the fewest guests, then the first name. Replicas do not count.
select_node() {
  rule=$(awk -v RS= "/resources [^\\n]*:$2(,|\\n|\$)/" "$pve/ha/rules.cfg" 2>/dev/null)
  for folder in "$pve"/nodes/*; do
    node=${folder##*/}
    priority=$(echo "$rule" | sed -n 's/^\tnodes //p' | tr , '\n' | awk -F : -v "node=$node" '$1 == node { print $2 + 0 }')
    case $priority:$rule in :*'strict 1'*) continue ;; esac
    [ "$node" = "$1" ] || echo "${priority:--1} $(list_resources "$node" | wc -l) $node"
  done | sort -k 1,1nr -k 2,2n -k 3 | sed -n '1s/.* //p'
}

# The arguments are the program, the VMID, its node and the target.
migrate() { QUORATE_ROOT=$hosts/$3 "${0%/*}/$1" migrate "$2" "$4" >/dev/null; }

# $1 is a node. Prints "PROGRAM VMID TARGET" for each guest that has left it.
drain() {
  list_resources "$1" | while read -r program vmid; do
    target=$(select_node "$1" "$vmid")
    [ -z "$target" ] || { migrate "$program" "$vmid" "$1" "$target" && echo "$program $vmid $target"; }
  done
}

# $1 is enable or disable, $2 the node. Only one node can be in maintenance at a time.
set_maintenance() {
  [ -d "$pve/nodes/$2" ] || die "no such cluster node '$2'"
  moved=$hosts/$2/run/sim/moved-by-ha
  if [ "$1" = enable ]; then
    drain "$2" >>"$moved"
  elif [ -f "$moved" ]; then
    while read -r program vmid node; do migrate "$program" "$vmid" "$node" "$2"; done <"$moved"
    rm "$moved"
  fi
}

# The arguments are add, set or remove, the resource, and its options.
edit_resource() {
  edit=$1 id=$2
  shift 2
  old=$(awk -v RS= -v "id=$id" '$1 $2 == id' "$pve/ha/resources.cfg" 2>/dev/null)
  others=$(awk -v RS= -v 'ORS=\n\n' -v "id=$id" '$1 $2 != id' "$pve/ha/resources.cfg" 2>/dev/null)
  case $edit:$old in
  add:) old="${id%:*}: ${id#*:}" ;;
  add:*) die "create resource failed: resource ID '$id' already defined" ;;
  *:) die "no such resource '$id'" ;;
  remove:*) old= ;;
  esac
  while [ $# -ge 2 ]; do
    old=$(printf '%s\n' "$old" | grep -v "^[[:space:]]${1#--} " && printf '\t%s %s' "${1#--}" "$2")
    shift 2
  done
  mkdir -p "$pve/ha"
  printf '%s\n\n' ${others:+"$others"} ${old:+"$old"} | tee "$pve/ha/resources.cfg" >/dev/null
}

nodes=
[ ! -d "$ha" ] || { read -r state <"$ha/state"; read -r nodes <"$ha/nodes"; }
case ${nodes:+fencing}:$* in
fencing:status) print_status ;;
'fencing:crm-command disarm-ha freeze') disarm ;;
'fencing:crm-command arm-ha') arm ;;
*':crm-command node-maintenance '*) set_maintenance "$3" "$4" ;;
*':add '* | *':set '* | *':remove '*) edit_resource "$@" ;;
# The volumes of a failed node are out of reach, so its guests get their replicas.
*':recover '*) rm -f "$hosts/$2/run/volumes/"* && drain "$2" ;;
*) die "ha-manager $* is not implemented by this test double" ;;
esac
