#!/bin/sh
# Package updates and reboots on a host. $1 is one of the verbs at the end. upkeep-script.ts puts kernel-trial-boot.sh and ceph-daemons.sh before this file, and
# they share their variables.
#
# A rolling update has its own package lists and cache. All hosts download them at the same time and keep them until they are updated. So all get the same
# versions however long the update takes, and no host has to trust packages from another host.
set -u
R=${QUORATE_ROOT-}
state=$R/var/lib/quorate/upkeep
cache=$R/var/cache/quorate-upkeep
lists=$cache/lists
grub_pin=$R/etc/default/grub.d/zz-quorate-pin.cfg
export DEBIAN_FRONTEND=noninteractive NEEDRESTART_MODE=l NEEDRESTART_SUSPEND=1 LC_ALL=C
umask 022

report() { printf '%s %s\n' "$1" "$2"; }
has_program() { command -v "$1" >/dev/null; }
print_free_kib() { df -Pk "$1" | awk 'NR == 2 { print $4 }'; }

apt_get() {
  apt-get -q -y -o "Dir::State::Lists=$lists" -o Dir::Cache::pkgcache= -o Dir::Cache::srcpkgcache= -o Dpkg::Use-Pty=0 -o DPkg::Lock::Timeout=$((300 * ${timeout_factor:-1})) \
    -o Dpkg::Options::=--force-confdef -o Dpkg::Options::=--force-confold "$@"
}

apt_get_cached() { apt_get -o "Dir::Cache::Archives=$cache/archives" "$@"; }

# Without Error-Mode, an unreachable server is only a warning. After a failure it prints the files that name the failed sources.
update_lists() {
  mkdir -p "$lists/partial" || return
  output=$(apt_get -o APT::Update::Error-Mode=any update 2>&1) && return
  printf '%s\n' "$output"
  printf '%s\n' "$output" | sed -n 's/^Err:[0-9]* \([^ ]*\) .*/\1/p' | grep -rlsF -f - "$R/etc/apt/sources.list" "$R/etc/apt/sources.list.d" | sed "s|^$R|source-file |"
  return 100
}

# Prints what apt would do. If apt would skip updates, it also prints all available updates, the holds, and the origins of held updates.
simulate_upgrade() {
  output=$(apt_get -s --fix-broken dist-upgrade) || return
  printf '%s\n' "$output"
  printf '%s\n' "$output" | grep -q ' [1-9][0-9]* not upgraded' || return 0
  apt -o "Dir::State::Lists=$lists" -o Dir::Cache::pkgcache= -o Dir::Cache::srcpkgcache= list --upgradable 2>/dev/null | sed 's/^/Upgradable /'
  apt-mark showhold | sed 's/^/Hold /'
  apt_get -s --ignore-hold --allow-change-held-packages dist-upgrade 2>/dev/null | sed -n 's/^Inst /Unheld /p'
}

# Prints up to five programs of this host, excluding its containers, that use a deleted library.
list_outdated_programs() {
  own=$(readlink /proc/self/ns/pid)
  grep -lsE ' /(usr/)?lib.*\.so.*\(deleted\)' "$R"/proc/[0-9]*/maps | while read -r maps; do
    [ "$(readlink "${maps%maps}ns/pid")" != "$own" ] || cat "${maps%maps}comm"
  done | sort -u | head -n 5 | tr '\n' ' '
}

# upkeep-script.ts sets $storage_health to the part of the health check that judges pools, because the host may not have that check.
report_pools() {
  [ -e "$R/etc/pve/.version" ] && { has_program zpool || has_program lvs; } || return 0
  { python3 -I -c "${storage_health:?}TIMEOUT *= ${timeout_factor:-1}; print_blockers()" </dev/null || echo 'python3 could not check the pools'; } | sed 's/^/busy storage: /'
}

report_condition() {
  # A container may show its node's boot ID, so the start time of its init process is added.
  report boot "$(cat "$R/proc/sys/kernel/random/boot_id")-$(cut -d ' ' -f 22 /proc/1/stat)"
  read_kernels
  report kernel "$running $newest $trial_method"
  report pin "$pin_owner $pin_method"
  [ ! -e "$cache/installing" ] || find "$R/etc" -xdev \( -name '*.dpkg-dist' -o -name '*.ucf-dist' \) -cnewer "$cache/installing" | sed "s|^$R|conffile |"
  ! lacks_proxmox_source || report caveat 'Proxmox VE gets no updates, because the host has no package source for it: set "repository" in services/proxmox.yaml'
  [ ! -f "$state/note" ] || report note "$(cat "$state/note")"
  [ ! -e "$R/run/reboot-required" ] || report restart 'a package requires a reboot'
  old=$(list_outdated_programs)
  [ -z "$old" ] || report restart "old libraries are in use by ${old% }"
  systemctl list-units --state=failed,auto-restart --plain --no-legend 2>/dev/null | while read -r unit _; do report failed "$unit"; done
  case $(systemctl is-system-running 2>/dev/null) in initializing | starting | stopping) report busy 'the host is still booting or shutting down' ;; esac
  report_pools
  ! reboots_unattended ||
    report refusal 'unattended-upgrades may reboot the host at any time: turn Automatic-Reboot off in /etc/apt/apt.conf.d'
  report_ceph
  [ ! -e "$R/etc/network/interfaces.new" ] || report obstacle 'a reboot would activate /etc/network/interfaces.new: apply or remove that file'
  if systemctl is-active networking.service >/dev/null 2>&1 && [ "$(systemctl is-enabled networking.service)" = disabled ]; then
    report obstacle 'the host would boot without a network: run systemctl enable networking'
  fi
  ! needs_boot_passphrase || report obstacle 'a disk needs a passphrase at boot: reboot the host manually'
  report time "$(date +%s)"
}

# $1 … apt-config or apt-get, and its arguments. On a simulated host, only APT_CONFIG redirects apt's configuration early enough.
with_host_apt_config() {
  [ -n "$R" ] || { "$@"; return; }
  config=$(mktemp) && printf 'Dir "%s/";\n' "$R" >"$config" && APT_CONFIG=$config "$@"
  set -- $?
  rm -f "$config"
  return "$1"
}

reboots_unattended() {
  [ "$(with_host_apt_config apt-config shell value Unattended-Upgrade::Automatic-Reboot/b 2>/dev/null)" = "value='true'" ]
}

lacks_proxmox_source() {
  # shellcheck disable=SC2016 # apt fills it in
  [ -e "$R/etc/pve/.version" ] && components=$(with_host_apt_config apt-get indextargets --no-release-info --format '$(COMPONENT)' 2>/dev/null) &&
    ! printf '%s\n' "$components" | grep -q '^pve'
}

needs_boot_passphrase() {
  ! grep -sE '^[^#[:space:]]+[[:space:]]+[^[:space:]]+([[:space:]]+(none|-)([[:space:]]|$)|[[:space:]]*$)' "$R/etc/crypttab" | grep -qvE 'tpm2-device|keyscript|noauto' || return 0
  grep -qs 'root=ZFS=' "$R/proc/cmdline" && [ "$(zfs get -H -o value encryption /)" != off ]
}

# $1 path, $2 KiB, $3 its name in the message.
require_free_space() {
  [ "$(print_free_kib "$1")" -lt "$2" ] || return 0
  echo "E: $3 needs $(($2 / 1024)) MiB free"
  return 1
}

# proxmox-boot-tool and systemd-boot copy each kernel and its initramfs to the EFI partitions. Those of proxmox-boot-tool are not mounted.
check_efi_space() {
  needed=$(du -ck "$R/boot/vmlinuz-$(uname -r)" "$R/boot/initrd.img-$(uname -r)" 2>/dev/null | awk 'END { print int($1 * 1.25) + 8192 }')
  for place in /boot/efi /efi; do
    [ -d "$R$place/EFI" ] || continue
    if [ -d "$R$place/loader/entries" ]; then require_free_space "$R$place" "$needed" $place; else require_free_space "$R$place" 8192 $place; fi || return
  done
  [ ! -f "$R/etc/kernel/proxmox-boot-uuids" ] || while read -r uuid; do
    # The partition of a disk that has failed is skipped, as proxmox-boot-tool does.
    [ -e "$R/dev/disk/by-uuid/$uuid" ] || continue
    mkdir -p "$cache/efi" && mount "$R/dev/disk/by-uuid/$uuid" "$cache/efi" </dev/null || return
    require_free_space "$cache/efi" "$needed" "the EFI partition $uuid"
    set -- $?
    umount "$cache/efi" && [ "$1" -eq 0 ] || return
  done <"$R/etc/kernel/proxmox-boot-uuids"
}

# apt does not check whether the unpacked files fit.
check_disk_space() {
  needed=$((4 * $(du -sk "$cache/archives" | cut -f 1) + 65536))
  for place in / /usr /var; do require_free_space "$R$place" "$needed" $place || return; done
  [ -z "$(find "$cache/archives" -name 'linux-image-*' -o -name '*-kernel-*')" ] || { require_free_space "$R/boot" 204800 /boot && check_efi_space; }
}

# $1 … the packages to update, or none for all. An interrupted dpkg run is completed first. If that fails the update continues, because a newer package may fix
# it.
install_updates() {
  [ -e "$cache/installing" ] || : >"$cache/installing"
  dpkg --force-confdef --force-confold --configure -a
  check_disk_space || return
  [ $# -gt 0 ] || { apt_get_cached --fix-broken dist-upgrade; return; }
  # A library that changes its package name is removed. A package that the full update would keep is updated too, instead of being removed.
  agreed=$(list_removals dist-upgrade)
  # shellcheck disable=SC2046 # package names
  set -- "$@" $(list_removals --only-upgrade install "$@" | grep -vxF -e "$agreed")
  if list_removals --only-upgrade install "$@" | grep -qvxF -e "$agreed"; then set -- --no-remove "$@"; fi
  apt_get_cached --fix-broken --only-upgrade install "$@"
}

list_removals() { apt_get -s --fix-broken "$@" | sed -n 's/^Remv \([^ ]*\).*/\1/p'; }

verb=$1
shift
case $verb in
look) report_condition ;;
install) install_updates "$@" ;;
restart) reboot_into_kernel "$@" ;;
pin) pin_running_kernel ;;
keep_kernel) unpin_kernel ;;
set_noout) set_noout "$1" "${2-}" ;;
unset_noout) unset_noout "$1" "${2-}" ;;
begin_noout) begin_noout "$1" "${2-}" ;;
confirm_noout) confirm_noout "$1" "${2-}" ;;
change_noout) change_noout "$@" ;;
check_room) check_disk_space ;;
pending_kept)
  [ -d "$lists" ] || { echo 'the cached packages are missing: use --fresh to download them again' >&2 && exit 1; }
  simulate_upgrade
  ;;
pending_now)
  lists=$(mktemp -d) && trap 'rm -rf "$lists"' EXIT && chmod 0755 "$lists" && update_lists && simulate_upgrade
  ;;
fetch) rm -rf "$cache" && mkdir -p "$cache/archives/partial" && update_lists && apt_get_cached --download-only --fix-broken dist-upgrade ;;
forget) rm -rf "$cache" ;;
note) mkdir -p "$state" && printf '%s\n' "$1" >"$state/note.tmp" && sync "$state/note.tmp" && mv "$state/note.tmp" "$state/note" && sync "$state" ;;
*) exit 2 ;;
esac
