#!/bin/sh
# Replaces functions of set-up.sh for nodes that have the real programs.
# shellcheck disable=SC2034,SC2154
pause=2 patience=180
small_template=local:vztmpl/shell.tar.gz

# An empty disk, and a template with only a shell: guests that are created, started, backed up and migrated in seconds.
provide_images() {
  [ ! -e "/var/lib/vz/import/${image##*/}" ] || return 0
  mkdir -p /var/lib/vz/import /run/template/sbin /run/template/etc /run/template/proc /run/template/sys /run/template/dev
  qemu-img create -q -f qcow2 "/var/lib/vz/import/${image##*/}" 16M
  for file in /bin/sh /bin/sleep $(ldd /bin/sh /bin/sleep | grep -o '[[:space:]]/[^ ]*'); do install -D "$file" "/run/template$file"; done
  printf '#!/bin/sh\ntrap exit PWR\nwhile :; do /bin/sleep 0.2; done\n' | install /dev/stdin /run/template/sbin/init
  tar -C /run/template -czf "/var/lib/vz/template/cache/${small_template##*/}" .
}

container() {
  provide_images
  pct create "$1" "$small_template" --ostype unmanaged --hostname "guest$1" --rootfs "${2:-disks}:1" --net0 name=eth0,bridge=vmbr0 --memory 256 --unprivileged 1 \
    --features nesting=1 >&2
}

debian_container() {
  pct create "$1" "$template" --hostname "guest$1" --rootfs disks:1 --memory 256 --unprivileged 1 --features nesting=1 >&2
}

start_agent() {
  systemd-run --quiet python3 -c "$(echo "$guest_agent" | base64 -d)" "$1"
  wait_for qm agent "$1" ping
}

wait_for_container() { wait_for prints 'running|degraded' pct exec "$1" -- systemctl is-system-running --wait; }

# An index with one template on loopback, where nothing listens yet. "pveam update" gets the same port as its proxy, and so contacts no other host.
refuse_downloads() {
  offered=debian-12-standard_12.12-1_$(dpkg --print-architecture).tar.zst
  echo 'a template' | write "/run/offered/$offered"
  echo 'http_proxy: http://127.0.0.1:8080' | write "$pve/datacenter.cfg"
  write /var/lib/pve-manager/apl-info/download.proxmox.com <<INDEX
Package: debian-12-standard
Version: 12.12-1
Type: lxc
OS: debian-12
Section: system
Architecture: $(dpkg --print-architecture)
Location: http://127.0.0.1:8080/$offered
Infopage: http://127.0.0.1:8080/
sha512sum: $(sha512sum <"/run/offered/$offered" | cut -d ' ' -f 1)
Description: Debian 12
INDEX
  : >/var/lib/pve-manager/apl-info/releases.turnkeylinux.org
}

serve_templates() {
  rm "$pve/datacenter.cfg"
  systemd-run --quiet --property=RuntimeMaxSec=120 python3 -m http.server --bind 127.0.0.1 --directory /run/offered 8080
  wait_for wget -q -O - http://127.0.0.1:8080/
}

break_start() { echo 'lxc.hook.pre-start: /bin/false' | append "$(conf_of "$1")"; }

pause_vm() { on_pve1 qm suspend "$1"; }

# A failed start returns while the container's unit is still active, and starting an active unit does nothing.
# The container is on pve1.
repair_start() {
  edit_conf "$1" '/^lxc.hook/d'
  wait_for prints '^(inactive|failed)$' on_pve1 systemctl is-active "pve-container@$1"
}

on_pve1() { if [ "$(hostname)" = pve1 ]; then "$@"; else ssh -o BatchMode=yes "$address1" "$@"; fi; }

backup_of() { for file in /var/lib/vz/dump/vzdump-*-"$1"-*; do case $file in *.log | *.notes | *.protected) ;; *) echo "local:backup/${file##*/}" ;; esac done; }

break_resize() { :; }
repair_resize() { :; }

replicate() {
  pvesr schedule-now "$1-0"
  pvesr run --id "$1-0"
}

pause_replication() { systemctl stop pvescheduler; }

ha_guest() {
  container "$1"
  ha-manager add "ct:$1" --state started --max_relocate 2
}

hold_migration_lock() {
  mkdir -p /var/lock/pve-manager
  systemd-run --quiet --unit=migration-lock flock "/var/lock/pve-manager/pve-migrate-$1" sleep 900
}
release_migration_lock() { systemctl stop migration-lock; }

# Debian's QEMU cannot back disks up, so this writes an archive for harness/vma.sh.
back_up_vm() (
  cd "$(mktemp -d)" || exit
  { conf "$1" && echo '#qmdump#map:scsi0:drive-scsi0:disks:raw:'; } >qemu-server.conf
  truncate -s 1M drive-scsi0
  tar -cf "/var/lib/vz/dump/vzdump-qemu-$1-2026_01_01-00_00_00.vma" .
)
