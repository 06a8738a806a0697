#!/bin/sh
# Simulates pct | qm migrate VMID NODE [--restart] [--online] [--with-local-disks] [--bwlimit KIB] [--targetstorage | --target-storage FROM:TO,…].
# Based on pve-container 6.1.10, qemu-server 9.2.6, pve-storage 9.1.7 and pve-ha-manager 5.2.0. HA does its work before the command returns, and the command exits 0 whatever the result.
#
# Files in run/sim of the guest's node:
#   fails-to-migrate  the task fails with this error, and the guest stays where it is
#   replicating       the number of status queries for which the replication jobs keep running and hold the migration lock
#   tasks             a line "VMID TYPE STATUS" for each migration
#   migration-limit   the bandwidth limit of the last migration
# shellcheck source=sim.sh
. "${0%/*}/sim.sh"
# shellcheck source=storages.sh
. "${0%/*}/storages.sh"
pve=$QUORATE_ROOT/etc/pve
IFS=. read -r node _ <"$QUORATE_ROOT/etc/hostname"
vmid=${2-} target=${3-} words=" $* "
case ${guest_program:-pct} in
pct) kind=lxc resource=ct task=vzmigrate ;;
*) kind=qemu-server resource=vm task=qmigrate ;;
esac
conf=$pve/nodes/$node/$kind/$vmid.conf
runs=$QUORATE_ROOT/run/guests/$vmid
there=${QUORATE_ROOT%/*}/$target

die() {
  printf '%s\n' "$1" >&2
  exit 255
}

fail_task() {
  echo "$vmid $task $1" >>"$SIM/tasks"
  [ -n "$is_ha" ] || die "$1"
  exit 0
}

# $1 is the node's directory, $2 its name, $3 a storage. Prints its type and whether it is shared, or nothing if the node lacks it.
describe_storage() { print_storages "$1" "$2" | awk -v "id=$3" '$1 == id { print $2, $4 }'; }

# $1 is a storage. Prints the one that gets its volumes.
map_storage() { printf '%s\n' "$storage_map" | tr , '\n' | sed -n "s/^$1://p" | grep . || echo "$1"; }

case $kind:$words in lxc:*' --targetstorage '* | qemu-server:*' --target-storage '*) die 'Unknown option' ;; esac
storage_map=$(printf '%s\n' "$words" | sed -n 's/.* --target-\{0,1\}storage \([^ ]*\) .*/\1/p')

[ "$target" != "$node" ] || die 'target is local node.'
if [ ! -e "$pve/corosync.conf" ] || [ ! -d "$pve/nodes/$target" ]; then die "no such cluster node '$target'"; fi
[ -e "$there/run/sim/on" ] || die "Can't connect to destination address using public key"
[ -f "$conf" ] || die "Configuration file 'nodes/$node/$kind/$vmid.conf' does not exist"
is_ha=$(sed -n "/^$resource: *$vmid\$/,/^\$/p" "$pve/ha/resources.cfg" 2>/dev/null)
case $is_ha in *'state ignored'*) is_ha= ;; esac

if [ -n "$is_ha" ]; then
  echo "Requesting HA migration for $resource $vmid to node $target"
  storage_map=
  sed -n 's/^bwlimit: *//p' "$pve/datacenter.cfg" >"$SIM/migration-limit" 2>/dev/null
else
  printf '%s\n' "$words" | sed -n 's/.* --bwlimit \([0-9]*\) .*/\1/p' >"$SIM/migration-limit"
  [ ! -e "$runs" ] || case $kind:$words in
  lxc:*' --restart '* | qemu-server:*' --online '*) ;;
  lxc:*) fail_task 'running container can only be migrated in restart mode' ;;
  *) die "can't migrate running VM without --online" ;;
  esac
  if [ "$kind" = qemu-server ] && [ -e "$runs" ] && grep -qE '^[a-z]+[0-9]+: [^ ]*-disk-' "$conf"; then
    case $words in *' --with-local-disks '*) ;; *) fail_task "can't live migrate attached local disks without with-local-disks option" ;; esac
  fi
fi
first_line "$SIM/replicating"
[ "${line:-0}" -eq 0 ] || fail_task "can't lock file '/var/lock/pve-manager/pve-migrate-$vmid' - got timeout"
locked=$(sed -n '/^\[/q;s/^lock: *//p' "$conf")
[ -z "$locked" ] || fail_task "guest is locked ($locked)"
[ ! -e "$SIM/fails-to-migrate" ] || fail_task "$(cat "$SIM/fails-to-migrate")"
# Unlike a disk, a cloud-init volume cannot get another name on the target.
drive=$(sed -n '/^\[/q;s/^[a-z]*[0-9]*: \([^:]*\):\(vm-[0-9]*-cloudinit\),.*/\1.\2/p' "$conf")
[ ! -f "$there/run/volumes/$drive" ] || fail_task 'migration aborted'

# Only QEMU can copy a disk between ZFS and another type of storage.
# shellcheck disable=SC2013 # each line is one word
for volume in $(sed -n '/^\[/q;s/^\([a-z]*[0-9]*\): \([A-Za-z][^:,/]*\):\(vm-[^,]*\).*/\1:\2:\3/p' "$conf"); do
  from=${volume#*:}
  from=${from%%:*}
  from_type=$(describe_storage "$QUORATE_ROOT" "$node" "$from")
  case $from_type in '' | *1) continue ;; esac
  to=$(map_storage "$from")
  to_type=$(describe_storage "$there" "$target" "$to")
  [ -n "$to_type" ] || fail_task "storage '$to' is not available on node '$target'"
  case $kind:$volume in lxc:* | *:unused* | *:tpmstate* | *cloudinit) ;; *) [ ! -e "$runs" ] || continue ;; esac
  case ${from_type% *}:${to_type% *} in
  zfspool:zfspool) ;;
  *zfspool*) fail_task "cannot migrate from storage type '${from_type% *}' to '${to_type% *}'" ;;
  esac
done
for pair in $(printf %s "$storage_map" | tr , ' '); do
  sed "s/^\([a-z]*[0-9]*\): ${pair%:*}:/\1: ${pair#*:}:/" "$conf" >"$conf.tmp" && mv -f "$conf.tmp" "$conf"
  for volume in "$QUORATE_ROOT/run/volumes/${pair%:*}.vm-$vmid-"* "$SIM/sizes/${pair%:*}.vm-$vmid-"*; do
    [ ! -e "$volume" ] || mv "$volume" "${volume%/*}/${pair#*:}.vm-${volume##*.vm-}"
  done
done

mkdir -p "$pve/nodes/$target/$kind" "$there/run/volumes" "$there/run/guests"
for volume in "$QUORATE_ROOT/run/volumes/"*".vm-$vmid-"*; do [ ! -e "$volume" ] || mv "$volume" "$there/run/volumes/"; done
for size in "$SIM/sizes/"*".vm-$vmid-"*; do [ ! -e "$size" ] || { mkdir -p "$there/run/sim/sizes" && mv "$size" "$there/run/sim/sizes/"; }; done
mv "$conf" "$pve/nodes/$target/$kind/" || fail_task 'failed to move config to node'
# The job to the target is reversed, and all jobs of the guest get the new source.
if [ -f "$pve/replication.cfg" ]; then
  sed "/^local: $vmid-/,/^\$/{s/target $target\$/target $node/;s/source .*/source $target/;}" "$pve/replication.cfg" >"$pve/replication.cfg.tmp.$$"
  mv -f "$pve/replication.cfg.tmp.$$" "$pve/replication.cfg"
fi
# A VM keeps the ID of its start, because it keeps running.
if [ -e "$runs" ] && [ "$kind" = lxc ]; then
  rm "$runs"
  QUORATE_ROOT=$there "$HERE/pct" start "$vmid" || fail_task 'migration problems'
elif [ -e "$runs" ]; then
  mv "$runs" "$there/run/guests/"
fi
echo "$vmid $task OK" >>"$SIM/tasks"
