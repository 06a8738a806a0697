#!/bin/sh
# Variables and functions for the rows of the contract table. A target's prelude follows this text, and may replace them.
# shellcheck disable=SC2034,SC2154
R=${QUORATE_ROOT-}
pve=$R/etc/pve
keys=$R/root/.ssh/id_rsa.pub
template=local:vztmpl/debian-13-standard_13.1-2_amd64.tar.zst
image=local:import/empty.qcow2
# Seconds.
pause=0.1 patience=30
# Where the test doubles of pve1 look for faults to simulate.
sim=${R:+${R%/*}/pve1}/run/sim
cd "$R/" || exit

write() { mkdir -p "${1%/*}" && cat >"$1"; }
append() { cat >>"$1"; }

# $1 … a command.
wait_for() {
  deadline=$(($(date +%s) + patience))
  until "$@" >/dev/null 2>&1; do
    [ "$(date +%s)" -lt "$deadline" ] || { echo "timed out: $*" >&2 && return 1; }
    sleep "$pause"
  done
}

# $1 pattern, $2 … a command.
prints() { pattern=$1 && shift && "$@" | grep -Eq -e "$pattern"; }

in_cluster() { [ -e "$pve/corosync.conf" ]; }
is_writable() { mkdir "$pve/contract" && rmdir "$pve/contract"; }
host_key() { cut -d ' ' -f 1,2 "$R/etc/ssh/ssh_host_ed25519_key.pub"; }

# $1 VMID: the path of its configuration, its text, its digest.
conf_of() { for file in "$pve"/nodes/*/lxc/"$1.conf" "$pve"/nodes/*/qemu-server/"$1.conf"; do [ ! -f "$file" ] || echo "$file"; done; }
conf() { if [ -n "$(conf_of "$1")" ]; then cat "$(conf_of "$1")"; else echo absent; fi; }
digest() { conf "$1" | sha1sum | cut -d ' ' -f 1; }

# $1 VMID, $2 a sed script.
edit_conf() { text=$(conf "$1" | sed "$2") && echo "$text" | write "$(conf_of "$1")"; }

# $1 … further sections.
storages() {
  printf '%b\n\n' 'dir: local\n\tpath /var/lib/vz\n\tcontent vztmpl,backup,import' 'dir: disks\n\tpath /var/lib/disks\n\tcontent images,rootdir' "$@" |
    write "$pve/storage.cfg"
}

# The files that $template and $image name.
provide_images() { : | write "$R/var/lib/vz/template/cache/${template##*/}" && : | write "$R/var/lib/vz/import/${image##*/}"; }

# $1 VMID, then the storage of a container or further options of a VM. Both guests are stopped.
container() {
  provide_images
  pct create "$1" "$template" --hostname "guest$1" --rootfs "${2:-disks}:1" --net0 name=eth0,bridge=vmbr0 --memory 256 --unprivileged 1 --features nesting=1 >&2
}
vm() {
  provide_images
  qm create "$@" --name "guest$1" --memory 64 --scsi0 "disks:0,import-from=$image" --net0 virtio,bridge=vmbr0 >&2
}

# The same from $template, for a container that has to have Debian in it.
debian_container() { container "$@"; }

# $1 VMID of a running VM: its guest agent answers from now on.
start_agent() { :; }

# Later downloads of templates succeed, or fail.
serve_templates() { rm -f "$sim/fails-to-download"; }
refuse_downloads() { echo 'download failed: exit code 4' | write "$sim/fails-to-download"; }

# $1 VMID of a container. Later starts fail.
break_start() { : | write "$sim/fails-to-boot"; }
repair_start() { rm "$sim/fails-to-boot"; }

pause_vm() { echo paused | write "$sim/halted-$1"; }

# The real task fails because of the size that the row asks for.
break_resize() { echo "command 'qemu-img resize' failed: exit code 1" | write "$sim/fails-to-resize"; }
repair_resize() { rm "$sim/fails-to-resize"; }

zfs_storage() { storages 'zfspool: local-zfs\n\tpool rpool/data\n\tcontent images,rootdir'; }

# $1 VMID: the volume ID of its first backup.
backup_of() { pvesh get /nodes/pve1/storage/local/content --content backup --vmid "$1" --output-format json | sed -n 's/.*"volid": *"\([^"]*\)".*/\1/p'; }

# $1 VMID of a running Debian container: returns when it has booted.
wait_for_container() { :; }

# $1 VMID: a simulated guest gets SSH host keys.
give_host_keys() { :; }

# $1 VMID: restoring its backup fails.
break_backup() { echo 'not an archive' >"$R/var/lib/vz/dump/$(backup_of "$1" | sed 's,.*/,,')"; }

# $1 VMID, $2 … values that the list of guests has for it. pvestatd updates them every 10 seconds.
is_listed() {
  entry=$(pvesh get /cluster/resources --type vm --output-format json | tr -d ' ' | tr '{' '\n' | grep "\"vmid\":$1\b") || return
  shift
  for value; do case $entry in *":\"$value\""*) ;; *) return 1 ;; esac done
}

# $1 VMID: its job to pve2 runs once.
replicate() { :; }

# No job runs on this node from now on.
pause_replication() { :; }

# $1 VMID: a guest that HA keeps running on pve1.
ha_guest() { :; }

# $1 VMID: its migration lock is held, as it is by a running replication job.
hold_migration_lock() { echo 1 | write "$sim/replicating"; }
release_migration_lock() { rm -f "$sim/replicating"; }

# $1 VMID of a VM from "vm".
back_up_vm() { vzdump "$1" --storage local; }
