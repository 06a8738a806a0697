#!/bin/sh
# Simulates pct destroy and qm destroy. Sourced by new-guests.sh; do not execute it.
# With run/sim/fails-to-destroy, it stops after the first volume, as if the node had lost power.
# With run/sim/busy-STORAGE.NAME, that volume stays, and the command succeeds, as in qemu-server 8.4.10.
# Variables are shared with the calling program.
# shellcheck disable=SC2154
pve=$R/etc/pve

[ $# -eq 2 ] || [ "$#:$3" = 3:--purge ] || not_implemented destroy "$3"
[ $# -eq 2 ] || ! grep -qsw "$vmid" "$pve/ha/resources.cfg" "$pve/replication.cfg" "$pve/jobs.cfg" || not_implemented destroy '--purge of a guest that has jobs'
[ "$(sed -n '/^\[/q;s/^protection: *//p' "$conf")" != 1 ] || die "can't remove $what $vmid - protection mode enabled"
! grep -qsE "^(ct|vm): *$vmid\$" "$pve/ha/resources.cfg" || die "unable to remove $what $vmid - used in HA resources and purge parameter not set."
! grep -qs "^local: $vmid-" "$pve/replication.cfg" || die "There is a replication job '$vmid-0' for guest '$vmid' - Please remove that first."
[ "$program" = qm ] || [ ! -e "$runs" ] || die "unable to destroy CT $vmid - container is running"
[ ! -e "$runs" ] || die "VM $vmid is running - destroy failed"

# A volume that the configuration does not name stays.
volumes=$(sed -n "s/^[a-z0-9]*: \([^:,]*\):\(vm-$vmid-disk-[0-9]*\).*/\1.\2/p" "$conf")
for volume in $volumes; do
  if [ -e "$SIM/busy-$volume" ]; then
    echo "Could not remove disk '${volume%%.*}:${volume#*.}', check manually: dataset is busy" >&2
    continue
  fi
  rm -rf "$R/run/volumes/$volume" "$SIM/volume-files/$volume"
  [ ! -e "$SIM/fails-to-destroy" ] || die "$(cat "$SIM/fails-to-destroy")"
done

if grep -qsE "^(pool:.*[:,]${vmid}[:,]|acl:.:/vms/$vmid:)" "$pve/user.cfg"; then
  text=$(awk -F : -v OFS=: -v "vmid=$vmid" '
    $1 == "acl" && $3 == "/vms/" vmid { next }
    $1 == "pool" { $4 = "," $4 ","; sub("," vmid ",", ",", $4); gsub(/^,|,$/, "", $4) }
    { print }' "$pve/user.cfg")
  printf '%s\n' "$text" | tee "$pve/user.cfg" >/dev/null
fi
mkdir -p "$SIM" && echo >>"$SIM/destroyed-$vmid"
rm -f "$conf"
