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
  scratch
  print_guard_unit >"$T/guard" && print_early_guard_unit >"$T/early-guard" || return 1
  if ! is_guarded "$1"; then
    # Arming a step, disarming HA and creating a cluster all install it, possibly at the same time.
    lock
    is_guarded "$1" || write_guard "$1"
    guard_written=$?
    unlock
    [ "$guard_written" -eq 0 ] && systemctl daemon-reload </dev/null >/dev/null 2>&1 || return 1
  fi
  systemctl is-enabled quorate-guard.service >/dev/null 2>&1 </dev/null || enable_guard
}

is_guarded() { cmp -s "$1" "$S/host.sh" && cmp -s "$T/guard" "$R$guard_file" && cmp -s "$T/early-guard" "$R$early_guard_file"; }

write_guard() {
  durable "$S/host.sh" <"$1" && mkdir -p "$R${guard_file%/*}" && install -T -m 0644 "$T/early-guard" "$R$early_guard_file.tmp" &&
    install -T -m 0644 "$T/guard" "$R$guard_file.tmp" && in_its_place "$R$early_guard_file" "$R$guard_file"
}

# systemctl does not flush the link that it creates.
enable_guard() {
  systemctl enable quorate-guard.service >/dev/null 2>&1 </dev/null || return 1
  [ ! -d "$R${guard_file%/*}/sysinit.target.wants" ] || sync "$R${guard_file%/*}/sysinit.target.wants" "$R${guard_file%/*}"
}

# The early unit. A lockstep step is left to the main unit, which has to hold its services.
verb_early() {
  patient=yes
  list_generations
  for each in $generations; do
    state_of "$each"
    case $state in armed | reverting) choose "$each" ;; *) continue ;; esac
    is_lockstep || restore_etc "$each"
  done
}

# $1 generation. It stays in the state "reverting" for the main unit.
restore_etc() {
  scratch
  lock_revert
  lock
  if [ -e "$G/armed" ]; then turn armed reverting || refuse state "generation $1 cannot be taken back"; fi
  begin_rollback guard
  find_files_read early
  acts_before guard
  lock
  read_plan
  for line in $plan; do
    file_line "$line" || continue
    case $f_store:$f_path in disk:/etc/*) restore_file guard || stuck="$stuck $f_path" ;; esac
  done
  unlock
  ! units_changed || systemctl daemon-reload </dev/null >/dev/null 2>&1
  reboot_if_read "$1"
}

# The main unit. Services are not reloaded, because they have not started yet.
verb_guard() {
  patient=yes
  ha_guard
  list_generations
  for each in $generations; do
    state_of "$each"
    case $state in
    armed | prepared | reverting)
      choose "$each"
      revert "$each" guard
      ;;
    esac
  done
}

# $1 early or main. Sets files_read to the new files of the step that this boot has read before that unit.
find_files_read() {
  files_read=
  read_plan
  for line in $plan; do
    if file_line "$line" && [ "$f_store" = disk ] && is_read_before "$1" && is_brought; then files_read="$files_read $f_path"; fi
  done
}
files_read=

# $1 early or main. systemd reads some files before it starts any unit. udev applies the kernel variables of each NIC that it finds.
is_read_before() {
  case $1:$f_path in
  *:/etc/fstab | *:/etc/crypttab | *:/etc/hostname | *:/etc/systemd/system.conf*) ;;
  main:/etc/modules | main:*/modules-load.d/* | main:*/modprobe.d/* | main:*/udev/* | main:*/systemd/network/*.link | main:/etc/iptables/* | main:/etc/ufw/*) ;;
  main:/etc/sysctl.conf | main:*/sysctl.d/*)
    grep -sE '^[[:space:]-]*net[./]ipv[46][./](conf|neigh)[./]' "$f_live" | grep -qvE '(conf|neigh)[./](all|default)[./]'
    ;;
  *) false ;;
  esac
}

# $1 generation, with its files restored. A loaded module, a renamed NIC or a mount cannot be undone by reading the old file, so the host reboots. The journal limits that
# to one reboot. Ends the run in that case.
reboot_if_read() {
  [ -n "$files_read" ] && ! noted rebooting && note rebooting || return 0
  tell_journal "$1 is rolled back, but this boot has already read$files_read. Rebooting once."
  # "systemctl reboot" would ask logind, which is not running yet.
  systemctl --no-block --job-mode=replace-irreversibly start reboot.target >/dev/null 2>&1 </dev/null || return 0
  record rebooting
  record end
  exit 0
}

# $1 unit that was neither active nor enabled before the step. systemd queued its start before the guard ran, and disabling a unit leaves that job in the queue.
# A unit that systemd does not know has no job.
cancel_start() { systemctl --no-block stop "$1" >/dev/null 2>&1 </dev/null 7>&- || :; }

# $1 generation with commands of the user's own, whose results may have outlasted the reboot. Its timer runs them with the old files once the host has booted.
rerun_after_boot() {
  transient "quorate-revert-$1-booted" 1 "$early_words $keep_trying --property=After=multi-user.target" "$G/host.sh" timer "$1" || note 'no timer for the commands'
  record held
}
