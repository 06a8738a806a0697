#!/bin/sh
# Written by quorate: edit the lab, not this file.
# A node that was dead has what its guests wrote since their last replication, and the next one overwrites that (zfs recv -F).
#   hold     at boot, before corosync: a held snapshot of each replicated disk of this node's guests. ZFS receives nothing over one.
#            Holding an existing snapshot would not do, because a receive rolls the disk back to it.
#   settle   once the cluster says where the guests are: the disks of those that went elsewhere are copied aside, and all are released.
#            It also repeats the holds that are missing, and fails until nothing is left to do.
# Empty files record what ZFS cannot, and health.py reports the first two kinds:
#   DISK@BOOT.unheld        the disk's guest was here at that boot, which /etc/pve no longer shows once the node has rejoined
#   DISK@BOOT.overwritten   replication came first
#   DISK@BYTES.reserved     the disk is to get this refreservation back
set -u
LC_ALL=C
export LC_ALL
pve=${QUORATE_ROOT-}/etc/pve
state=${QUORATE_ROOT-}/var/lib/quorate-rescue
locks=${QUORATE_ROOT-}/run/lock
command -v zfs >/dev/null || exit 0

# $1 kind, $2 DISK@NUMBER.
record_path() { printf '%s/%s.%s\n' "$state" "$(printf %s "$2" | tr / +)" "$1"; }
record() { touch "$(record_path "$@")" && sync "$state"; }
forget() { rm -f "$(record_path "$@")"; }
records() { find "$state" -name "*.$1" 2>/dev/null | sed 's,.*/,,; s/\.[a-z]*$//; y,+,/,'; }

# $1 dataset. Before corosync runs, /etc/pve is as this node saw it last.
is_here() {
  vmid=${1##*/}
  vmid=${vmid#*-}
  vmid=${vmid%%-*}
  [ -e "$pve/local/lxc/$vmid.conf" ] || [ -e "$pve/local/qemu-server/$vmid.conf" ]
}
has_left() { [ -d "$pve/local" ] && ! is_here "$1"; }

# Prints "STORAGE DATASET" for this node's enabled ZFS storages.
storages() {
  [ -e "$pve/storage.cfg" ] || return 0
  node=$(readlink "$pve/local") || node=$(uname -n)
  node=${node##*/}
  awk -v node="${node%%.*}" '
    function flush() { if (enabled && pool != "") print id, pool; enabled = 0; pool = "" }
    /^[ \t]*#/ { next }
    /^[^ \t]/ { flush(); enabled = sub(/^zfspool:/, ""); id = $1; next }
    $1 == "pool" { pool = $2 }
    $1 == "disable" && $2 !~ /^(0|no|off|false)$/ { enabled = 0 }
    $1 == "nodes" { $1 = ""; gsub(/[,;]/, " "); if (!index($0 " ", " " node " ")) enabled = 0 }
    END { flush() }' "$pve/storage.cfg"
}

# Prints the disks of this node's guests without asking ZFS, which may hang or lack their pool.
configured_disks() {
  storages | while read -r id dataset; do
    for file in "$pve"/local/lxc/*.conf "$pve"/local/qemu-server/*.conf; do [ ! -e "$file" ] || sed '/^\[/Q' "$file"; done |
      sed -nE "/,replicate=0/d; s#^[a-z0-9]+: $id:([^,]*/)?((vm|subvol)-[0-9]+-[^,]+).*#$dataset/\\2#p"
  done
}

# Sets $usable to the pools that can be read, and $missing to the storages' other pools. A suspended pool blocks every caller.
# A pool with a space in its name holds no guests, and would break the lists.
find_pools() {
  imported=$(zpool list -H -o name,health)
  usable=$(echo "$imported" | awk -F '\t' '$1 !~ / / && $2 ~ /^(ONLINE|DEGRADED)$/ { print $1 }')
  missing=$(storages | sed 's/.* //; s,/.*,,' | sort -u | grep -vxF "$usable")
}
# $1 lines, $2 a line.
has_line() { printf '%s\n' "$1" | grep -qxF -- "$2"; }

# $1 a lock's name, then a command. A process that waits for a dead disk cannot be killed: it is left behind, and its lock keeps
# more from piling up.
run_briefly() {
  lock=$locks/quorate-rescue-$1
  shift
  timeout -s KILL 20 flock -n "$lock" "$@"
}

# shellcheck disable=SC2086 # $pools is a list.
list() { all=$(zfs list -H -o name,quorate:boot -t snapshot -r $pools); }
listed() { printf '%s\n' "$all"; }
# $1 a pattern for a snapshot's name and property.
snapshots() { listed | grep -E "/(vm|subvol)-[0-9]+-[^/@]+@$1"; }
value() { zfs get -H -p -o value "$1" "$2"; }

# $1 DISK@BOOT. Sets $snapshot to its name in the list, or to nothing.
# A receive that cannot destroy a snapshot renames it, and has it go with its hold: so ours are known by a property.
find_snapshot() { snapshot=$(listed | awk -F '[@\t]' -v key="$1" '$1 "@" $3 == key { print $1 "@" $2; exit }'); }
look_up() { list && find_snapshot "$1"; }

# $1 dataset. The guest is here, so this boot replaces an earlier one.
record_unheld() {
  path=$(record_path unheld "$1@$now")
  rm -f "${path%@*}"@*.unheld
  touch "$path"
}

# $1 dataset, $2 boot.
take_snapshot() {
  # ZFS replays the last synced writes only when it mounts a file system, or creates a zvol's device.
  case $(value mounted "$1") in
  no) run_briefly mount zfs mount -a ;;
  -) for _ in 1 2 3; do [ -e "/dev/zvol/$1" ] || sleep 1; done ;;
  esac
  zfs snapshot -o "quorate:boot=$2" "$1@quorate-boot-$2" && snapshot=$1@quorate-boot-$2
}

# $1 dataset. A thick zvol's snapshot needs free space for all that was written since the last one. A replica can do without its
# reservation for a while.
drop_reservation() {
  bytes=$(value refreservation "$1") && [ "$bytes" != 0 ] && record reserved "$1@$bytes" && zfs set refreservation=none "$1"
}

# $1 DISK@BOOT, $2 "imported" if this run has just imported its pool. Returns 0 if there is no point in trying again.
hold() {
  disk=${1%@*}
  booted=${1#*@}
  find_snapshot "$1"
  [ -n "$snapshot" ] || take_snapshot "$disk" "$booted" || { has_left "$disk" && drop_reservation "$disk" && take_snapshot "$disk" "$booted"; }
  [ -z "$snapshot" ] || zfs hold quorate "$snapshot" || [ "$(value userrefs "$snapshot")" -gt 0 ] || return 1
  if has_left "$disk"; then
    # Checked after the hold, because a receive can end at any moment. A failed one rolls back, and leaves no snapshot.
    look_up "$1" && replicated=$(value creation "$(listed | grep "^$disk@__replicate_" | tail -n 1 | cut -f1)") || return 1
    written=$(value written "${snapshot:-$disk}")
    if [ "$replicated" -gt "$booted" ] || { [ "$written" = 0 ] && [ "$2" != imported ]; }; then
      record overwritten "$1" || return 1
      # The clock alone, which may have been wrong at boot, is no reason to give data up.
      [ "$replicated" -le "$booted" ] || [ "$written" != 0 ] || [ -z "$snapshot" ] || zfs release quorate "$snapshot"
      return 0
    fi
  fi
  [ -n "$snapshot" ]
}

# $1 pool, $2 as for hold.
hold_pool() {
  pools=$1
  keys=$(records unheld | grep "^$1/")
  [ "$verb" = hold ] || [ -n "$keys" ] || return 0
  list || return 1
  disks=$(snapshots __replicate_ | cut -d@ -f1 | sort -u)
  if [ "$verb" = hold ]; then
    for disk in $disks; do
      [ ! -e "$pve/.version" ] || is_here "$disk" || continue
      # The disk is held even if its record cannot be written.
      has_line "$keys" "$disk@$now" || { record_unheld "$disk"; keys=$(printf '%s\n' "$keys" "$disk@$now"); }
    done
  fi
  result=0
  for key in $keys; do
    if ! has_line "$disks" "${key%@*}" || hold "$key" "$2"; then forget unheld "$key"; else result=1; fi
  done
  sync "$state"
  return "$result"
}

# Imports as Proxmox VE does, whose own import may win the race. Without -f, ZFS refuses a pool that another host uses.
hold_pools() (
  failed=0
  find_pools
  for pool in $usable; do hold_pool "$pool" found || failed=1; done
  for pool in $(echo "$missing" | grep -vxF "$(echo "$imported" | cut -f1)"); do
    how=imported
    run_briefly "import-$pool" zpool import -d /dev/disk/by-id/ -o cachefile=none "$pool" || how=found
    find_pools
    ! has_line "$usable" "$pool" || hold_pool "$pool" "$how" || failed=1
  done
  exit "$failed"
)

# Runs a command that takes long. Replication does not wait for it, so the missing holds must not either.
while_retrying() {
  "$@" &
  job=$!
  while [ -n "$(records unheld)" ] && kill -0 "$job" 2>/dev/null; do
    sleep 2
    hold_pools 2>/dev/null
  done
  wait "$job"
}

# $1 snapshot, $2 the new dataset. The copy has no reservation, stays compressed, and inherits its parent's encryption. A disk with
# a key of its own is sent raw, because its copy would not be encrypted otherwise.
send_copy() {
  if [ "$(value encryptionroot "${1%@*}")" = "${1%@*}" ]; then
    zfs send -w "$1" | zfs recv -u -o "keylocation=$(value keylocation "${1%@*}")" "$2"
  elif zfs send -n -Lc "$1" 2>/dev/null; then
    zfs send -Lc "$1" | zfs recv -u "$2"
  else
    zfs send "$1" | zfs recv -u "$2"
  fi
}

# $1 DISK@BOOT, whose name is $snapshot. Proxmox VE ignores datasets named quorate-rescued-*. A receive is atomic, so a copy that
# exists is complete.
copy_aside() {
  disk=${1%@*}
  aside=${disk%/*}/quorate-rescued-${1#*@}-${disk##*/}
  if ! has_line "$(listed | cut -d@ -f1)" "$aside"; then
    size=$(value referenced "$snapshot") && free=$(value available "${disk%/*}") || return 1
    # A full pool would stop all other guests.
    needed=$((2 * size))
    for entry in $(records reserved | grep "^${disk%%/*}/"); do needed=$((needed + ${entry#*@})); done
    if [ "$free" -lt "$needed" ]; then
      echo "there is no room for a copy of $snapshot: it stays held until ${disk%/*} has $(((needed - free) / 1048576 + 1)) MiB more" >&2
      return 1
    fi
    while_retrying send_copy "$snapshot" "$aside" || return 1
  fi
  # A zvol stays writable, because the file systems in it must replay their journals. Its snapshot keeps the original.
  # The data is saved even if this fails, and health.py then prints the command.
  case ${disk##*/} in subvol-*) zfs set readonly=on acltype=posixacl xattr=sa "$aside" || true ;; esac
}

# $1 DISK@BOOT. A snapshot that is not held came with a copy from another node, or was released already.
settle() {
  look_up "$1" || return 1
  [ -n "$snapshot" ] || return 0
  holds=$(value userrefs "$snapshot") || return 1
  if [ "$holds" != 0 ]; then
    # After two boots in a row, the newer snapshot is the one to save.
    if [ "$saved" != "${1%@*}" ]; then
      saved=${1%@*}
      is_here "$saved" || { copy_aside "$1" && look_up "$1"; } || return 1
    fi
    zfs release quorate "$snapshot" || return 1
  fi
  ! zfs list "$snapshot" >/dev/null 2>&1 || zfs destroy "$snapshot"
}

# $1 DISK@BYTES. A disk that has no snapshot left was destroyed or renamed.
restore_reservation() {
  disk=${1%@*}
  has_line "$usable" "${disk%%/*}" && list && ! { held && records unheld; } | grep -q "^$disk@" || return 1
  ! listed | grep -q "^$disk@" || zfs set "refreservation=${1#*@}" "$disk" || return 1
  forget reserved "$1"
}

# Prints DISK@BOOT for each of our snapshots, the newest first.
held() { snapshots '.*[0-9]$' | sed 's/@.*\t/@/' | tac; }

verb=$1
now=$(date +%s)
mkdir -p "$state" "$locks"
case $verb in
hold)
  for each in $(configured_disks); do record_unheld "$each"; done
  sync "$state"
  # What is recorded is left to settle, because the guest may well have stayed.
  hold_pools || [ -n "$(records unheld)" ]
  ;;
settle)
  hold_pools
  find_pools
  pools=$usable
  list || exit 1
  # A missing pool alone is no reason to go on, because a storage for all nodes may exist only on others.
  [ -n "$(held)$(records unheld)$(records reserved)" ] || exit 0
  # pmxcfs takes a write only once it has a quorum, and what the others wrote meanwhile.
  mark=$pve/local/quorate-rescue
  mkdir "$mark" 2>/dev/null
  rmdir "$mark" || exit 1
  # HA may have fenced this node a moment ago, and be about to take its guests. $2: seconds.
  while_retrying sleep "${2-60}"
  find_pools
  pools=$usable
  for each in $(records unheld); do
    # A guest that lacks its pool may still be moved by hand.
    ! is_here "${each%@*}" || has_line "$missing" "${each%%/*}" || forget unheld "$each"
  done
  unfinished=$(records unheld)
  saved=
  list || exit 1
  for each in $(held); do settle "$each" || unfinished=yes; done
  for each in $(records reserved); do restore_reservation "$each" || unfinished=yes; done
  [ -z "$unfinished" ]
  ;;
esac
