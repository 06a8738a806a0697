#!/bin/sh
# Written by quorate: edit the lab, not this file.
# A node that was dead has what its guests wrote since their last copy, and replication overwrites that within minutes (zfs recv -F).
#   hold     at boot, before corosync: a held snapshot of each replicated disk of this node's guests. ZFS receives nothing over one.
#   settle   once the cluster says where the guests are: the disks of those that went elsewhere are copied aside, and all are released.
set -u
LC_ALL=C
export LC_ALL
pve=${QUORATE_ROOT-}/etc/pve
command -v zfs >/dev/null || exit 0

# $1 dataset. Before corosync runs, /etc/pve is as this node saw it last.
is_here() {
  vmid=${1##*/}
  vmid=${vmid#*-}
  vmid=${vmid%%-*}
  [ -e "$pve/local/lxc/$vmid.conf" ] || [ -e "$pve/local/qemu-server/$vmid.conf" ]
}

list() { all=$(zfs list -H -o name,quorate:boot -t snapshot); }
listed() { printf '%s\n' "$all"; }
# $1 a pattern for a snapshot's name and property.
snapshots() { listed | grep -E "/(vm|subvol)-[0-9]+-[^/@]+@$1"; }
value() { zfs get -H -p -o value "$1" "$2"; }

# $1 dataset.
hold() {
  [ ! -e "$pve/.version" ] || is_here "$1" || return 0
  zfs snapshot -o "quorate:boot=$now" "$1@quorate-boot-$now" && zfs hold quorate "$1@quorate-boot-$now"
}

# $1 snapshot. Proxmox VE takes a dataset of this name for nobody's disk. ZFS receives a snapshot whole or not at all.
copy_aside() {
  disk=${1%@*}
  booted=$(value quorate:boot "$1") || return 1
  aside=${disk%/*}/quorate-rescued-$booted-${disk##*/}
  ! listed | cut -d@ -f1 | grep -qxF "$aside" || return 0
  size=$(value referenced "$1") && free=$(value available "${disk%/*}") || return 1
  # A full pool would stop all other guests.
  if [ "$free" -lt $((2 * size)) ]; then
    echo "there is no room for a copy of $1: it stays held" >&2
    return 1
  fi
  zfs send "$1" | zfs recv -u "$aside"
}

# $1 DATASET@BOOT. Sets $snapshot to its present name, or to nothing.
# A receive that cannot destroy a snapshot renames it, and has it go with its hold: so ours are known by a property.
look_up() {
  list || return 1
  snapshot=$(listed | awk -F '[@\t]' -v key="$1" '$1 "@" $3 == key { print $1 "@" $2; exit }')
}

# $1 DATASET@BOOT. A snapshot that is not held came with a copy from another node, or was released already.
settle() {
  look_up "$1" || return 1
  [ -n "$snapshot" ] || return 0
  holds=$(value userrefs "$snapshot") || return 1
  if [ "$holds" != 0 ]; then
    is_here "${1%@*}" || { copy_aside "$snapshot" && look_up "$1"; } || return 1
    zfs release quorate "$snapshot" || return 1
  fi
  ! zfs list "$snapshot" >/dev/null 2>&1 || zfs destroy "$snapshot"
}

list || exit 1
now=$(date +%s)
failed=0
case $1 in
hold) for each in $(snapshots __replicate_ | cut -d@ -f1 | sort -u); do hold "$each" || failed=1; done ;;
settle)
  held=$(snapshots '.*[0-9]$' | sed 's/@.*\t/@/')
  [ -n "$held" ] || exit 0
  # pmxcfs takes a write only once it has a quorum, and what the others wrote meanwhile.
  mark=$pve/local/quorate-rescue
  mkdir "$mark" 2>/dev/null
  rmdir "$mark" || exit 1
  # HA may have fenced this node a moment ago, and be about to take its guests. $2: seconds.
  sleep "${2-60}"
  for each in $held; do settle "$each" || failed=1; done
  ;;
esac
exit "$failed"
