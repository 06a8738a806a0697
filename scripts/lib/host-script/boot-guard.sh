# The boot guard rolls back a step that was not confirmed before the host went down.
#
# It has two units, because no single place in the boot order is right for every host. The early unit runs as soon as "/" is writable, before udev and module loading,
# and restores the files in /etc. It cannot wait for other file systems, because those may need udev. The main unit runs when all local file systems are mounted, before
# sysctl, the firewall and the network, and does the rest. If /var is a file system of its own, the early unit is skipped and the main unit does everything.

# Debian's networking.service (ifupdown2 3.0.0) is not ordered after network-pre.target, so it is named.
print_guard_unit() {
  printf '%s\n' '[Unit]
Description=Roll back an unconfirmed quorate step
DefaultDependencies=no
Conflicts=shutdown.target
After=local-fs.target quorate-guard-early.service
Before=network-pre.target sysinit.target systemd-sysctl.service nftables.service networking.service
Wants=network-pre.target quorate-guard-early.service
ConditionPathExists=/var/lib/quorate/host.sh

[Service]
Type=oneshot
ExecStart=/bin/sh /var/lib/quorate/host.sh guard

[Install]
WantedBy=sysinit.target'
}

print_early_guard_unit() {
  printf '%s\n' '[Unit]
Description=Restore the files in /etc of an unconfirmed quorate step
DefaultDependencies=no
Conflicts=shutdown.target
After=systemd-remount-fs.service
Before=local-fs-pre.target local-fs.target systemd-modules-load.service systemd-udevd.service systemd-udev-trigger.service
ConditionPathExists=/var/lib/quorate/host.sh

[Service]
Type=oneshot
ExecStart=/bin/sh /var/lib/quorate/host.sh early'
}

guard_file=/etc/systemd/system/quorate-guard.service
early_guard_file=/etc/systemd/system/quorate-guard-early.service

# $1 this script. Replaces the guard of any other version.
install_guard() {
  ensure_temp_dir
  print_guard_unit >"$T/guard" && print_early_guard_unit >"$T/early-guard" || return 1
  if ! is_guard_current "$1"; then
    # Arming a step, disarming HA and creating a cluster all install it, possibly at the same time.
    lock
    is_guard_current "$1" || write_guard "$1"
    guard_written=$?
    unlock
    [ "$guard_written" -eq 0 ] && systemctl daemon-reload </dev/null >/dev/null 2>&1 || return 1
  fi
  systemctl is-enabled quorate-guard.service >/dev/null 2>&1 </dev/null || enable_guard
}

is_guard_current() { cmp -s "$1" "$S/host.sh" && cmp -s "$T/guard" "$R$guard_file" && cmp -s "$T/early-guard" "$R$early_guard_file"; }

write_guard() {
  write_atomically "$S/host.sh" <"$1" && mkdir -p "$R${guard_file%/*}" && install -T -m 0644 "$T/early-guard" "$R$early_guard_file.tmp" &&
    install -T -m 0644 "$T/guard" "$R$guard_file.tmp" && commit_temp_files "$R$early_guard_file" "$R$guard_file"
}

# systemctl does not flush the link that it creates.
enable_guard() {
  systemctl enable quorate-guard.service >/dev/null 2>&1 </dev/null || return 1
  [ ! -d "$R${guard_file%/*}/sysinit.target.wants" ] || sync "$R${guard_file%/*}/sysinit.target.wants" "$R${guard_file%/*}"
}
