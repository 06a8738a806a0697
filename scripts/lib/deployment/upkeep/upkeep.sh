#!/bin/sh
# What an update does on a host. $1: one of the verbs at the end.
#
# A round of updates has lists and packages of its own, which every host fetches at the same time and keeps until its turn: so all get the same versions, however
# long that takes, and none has to trust what another host sends it.
set -u
R=${QUORATE_ROOT-}
state=$R/var/lib/quorate/upkeep
kept=$R/var/cache/quorate-upkeep
lists=$kept/lists
export DEBIAN_FRONTEND=noninteractive NEEDRESTART_MODE=l NEEDRESTART_SUSPEND=1 LC_ALL=C
umask 022

say() { printf '%s %s\n' "$1" "$2"; }
has() { command -v "$1" >/dev/null; }
free_kib() { df -Pk "$1" | awk 'NR == 2 { print $4 }'; }

apt_get() {
  apt-get -q -y -o "Dir::State::Lists=$lists" -o Dir::Cache::pkgcache= -o Dir::Cache::srcpkgcache= -o Dpkg::Use-Pty=0 -o DPkg::Lock::Timeout=300 \
    -o Dpkg::Options::=--force-confdef -o Dpkg::Options::=--force-confold "$@"
}

with_kept() { apt_get -o "Dir::Cache::Archives=$kept/archives" "$@"; }

# Without Error-Mode a server that does not answer is only a warning. After a failure it prints the files that name the failed sources.
refresh() {
  mkdir -p "$lists/partial" || return
  said=$(apt_get -o APT::Update::Error-Mode=any update 2>&1) && return
  printf '%s\n' "$said"
  printf '%s\n' "$said" | sed -n 's/^Err:[0-9]* \([^ ]*\) .*/\1/p' | grep -rlsF -f - "$R/etc/apt/sources.list" "$R/etc/apt/sources.list.d" | sed "s|^$R|source-file |"
  return 100
}

# What apt would do. If it would leave updates out, then also all that exist, the holds, and the origins of held updates.
simulate() {
  said=$(apt_get -s --fix-broken dist-upgrade) || return
  printf '%s\n' "$said"
  printf '%s\n' "$said" | grep -q ' [1-9][0-9]* not upgraded' || return 0
  apt -o "Dir::State::Lists=$lists" -o Dir::Cache::pkgcache= -o Dir::Cache::srcpkgcache= list --upgradable 2>/dev/null | sed 's/^/Upgradable /'
  apt-mark showhold | sed 's/^/Hold /'
  apt_get -s --ignore-hold --allow-change-held-packages dist-upgrade 2>/dev/null | sed -n 's/^Inst /Unheld /p'
}

grub_pin=$R/etc/default/grub.d/zz-quorate-pin.cfg

# Sets pin_method: proxmox, grub (the saved default), grub-default (a file of our own for GRUB_DEFAULT) or none. Sets pin_value to what the boot loader is
# pinned to, and pin_owner: quorate, person or nobody. $state/pinned has the method and the kernel. Older releases wrote only how they rebooted.
read_pin() {
  pin_method=none pin_value='' pinned=''
  if has proxmox-boot-tool || [ -e "$R/etc/kernel/proxmox-boot-pin" ]; then
    pin_method=proxmox pin_value=$(cat "$R/etc/kernel/proxmox-boot-pin" 2>/dev/null)
  elif has grub-set-default && grep -qs 'set default=.*saved_entry' "$R/boot/grub/grub.cfg"; then
    pin_method=grub pin_value=$(grub-editenv list 2>/dev/null | sed -n 's/^saved_entry=//p')
  elif has update-grub && [ -f "$R/boot/grub/grub.cfg" ]; then
    pin_method=grub-default pin_value=$(sed -n '/next_entry/d; s/^ *set default="\(.*\)"$/\1/p' "$R/boot/grub/grub.cfg" | head -n 1)
  fi
  case $pin_value in 0 | gnulinux-simple-*) pin_value= ;; esac
  pin_owner=${pin_value:+person}
  if { read -r _ pinned <"$state/pinned"; } 2>/dev/null || [ -e "$state/pinned" ]; then
    case $pin_value in '' | "$pinned" | *"gnulinux-$pinned-advanced-"*) pin_owner=quorate ;; esac
    [ -n "$pinned" ] || pin_owner=quorate
  fi
  pin_owner=${pin_owner:-nobody}
}

# Sets running, newest (the same if there is none to try) and way: how the newest is booted once, so that a power cycle brings the running one back.
# "proxmox-boot-tool kernel pin --next-boot" is no such way, because it is undone only after a boot that went well.
kernels() {
  running=$(uname -r)
  newest=$running way=none pin_method=none pin_owner=nobody
  if has systemd-detect-virt && systemd-detect-virt --quiet --container; then return; fi
  read_pin
  [ "$pin_owner" != person ] || return 0
  newest=$(find "$R/boot" -maxdepth 1 -name 'vmlinuz-*' 2>/dev/null | sed 's/.*vmlinuz-//' | sort -V | tail -n 1)
  newest=${newest:-$running}
  [ -e "$R/boot/vmlinuz-$running" ] || pin_method=none
  case $pin_method in
  proxmox)
    if has bootctl && tr -d '\000' 2>/dev/null <"$R/sys/firmware/efi/efivars/LoaderInfo-4a67b082-0a4c-41cf-b6c7-440b29bb8c4f" | grep -q systemd-boot; then
      way=systemd-boot
    elif has kexec; then
      way=kexec
    fi
    ;;
  # GRUB cannot clear the entry on LVM, RAID, ZFS or btrfs.
  grub*) [ "$(grub-probe --target=abstraction /boot/grub | tr -d '\n ')$(grub-probe --target=fs /boot/grub)" != ext2 ] || way=grub ;;
  esac
}

# $1 kernel.
grub_entry() {
  submenu=
  grep -qs "^menuentry .*'gnulinux-$1-advanced-" "$R/boot/grub/grub.cfg" || submenu='gnulinux-advanced-\1>'
  sed -n "s/.*'gnulinux-$1-advanced-\([^']*\)'.*/${submenu}gnulinux-$1-advanced-\1/p" "$R/boot/grub/grub.cfg" | grep -m 1 .
}

# Prints the programs of this host, not of its containers, that run with a library which is gone.
outdated() {
  own=$(readlink /proc/self/ns/pid)
  grep -lsE ' /(usr/)?lib.*\.so.*\(deleted\)' "$R"/proc/[0-9]*/maps | while read -r maps; do
    [ "$(readlink "${maps%maps}ns/pid")" != "$own" ] || cat "${maps%maps}comm"
  done | sort -u | head -n 5 | tr '\n' ' '
}

look() {
  # A container may show its node's boot id; the start of its first process is its own.
  say boot "$(cat "$R/proc/sys/kernel/random/boot_id")-$(cut -d ' ' -f 22 /proc/1/stat)"
  kernels
  say kernel "$running $newest $way"
  say pin "$pin_owner $pin_method"
  [ ! -e "$kept/installing" ] || find "$R/etc" -xdev \( -name '*.dpkg-dist' -o -name '*.ucf-dist' \) -cnewer "$kept/installing" | sed "s|^$R|conffile |"
  ! lacks_proxmox_source || say caveat 'it has no package source for Proxmox VE, which gets no updates: set "repository" in services/proxmox.yaml'
  [ ! -f "$state/note" ] || say note "$(cat "$state/note")"
  [ ! -e "$R/run/reboot-required" ] || say restart 'a package asks for it'
  old=$(outdated)
  [ -z "$old" ] || say restart "old libraries are in use by ${old% }"
  systemctl list-units --state=failed,auto-restart --plain --no-legend 2>/dev/null | while read -r unit _; do say failed "$unit"; done
  case $(systemctl is-system-running 2>/dev/null) in initializing | starting | stopping) say busy 'it is still starting or stopping' ;; esac
  if [ -e "$R/etc/pve/.version" ] && has zpool && zpool list -H -o health | grep -qv ONLINE; then say busy 'a ZFS pool is not online: zpool status'; fi
  ! reboots_unattended ||
    say refusal 'unattended-upgrades may restart it at any time: turn Automatic-Reboot off in /etc/apt/apt.conf.d'
  [ ! -e "$R/etc/pve/ceph.conf" ] || say refusal 'it runs Ceph, whose health quorate does not know: update it by hand'
  [ ! -e "$R/etc/network/interfaces.new" ] || say obstacle 'it would boot with /etc/network/interfaces.new: apply or remove that'
  if systemctl is-active networking.service >/dev/null 2>&1 && [ "$(systemctl is-enabled networking.service)" = disabled ]; then
    say obstacle 'it would boot without a network: systemctl enable networking'
  fi
  ! is_locked || say obstacle 'a disk asks for a passphrase at boot: restart it by hand'
  say time "$(date +%s)"
}

# $1 … apt-config or apt-get, and its arguments. Only APT_CONFIG moves the configuration of a simulated host in time.
with_own_config() {
  [ -n "$R" ] || { "$@"; return; }
  config=$(mktemp) && printf 'Dir "%s/";\n' "$R" >"$config" && APT_CONFIG=$config "$@"
  set -- $?
  rm -f "$config"
  return "$1"
}

reboots_unattended() {
  [ "$(with_own_config apt-config shell value Unattended-Upgrade::Automatic-Reboot/b 2>/dev/null)" = "value='true'" ]
}

lacks_proxmox_source() {
  # shellcheck disable=SC2016 # apt fills it in
  [ -e "$R/etc/pve/.version" ] && components=$(with_own_config apt-get indextargets --no-release-info --format '$(COMPONENT)' 2>/dev/null) &&
    ! printf '%s\n' "$components" | grep -q '^pve'
}

is_locked() {
  ! grep -sE '^[^#[:space:]]+[[:space:]]+[^[:space:]]+([[:space:]]+(none|-)([[:space:]]|$)|[[:space:]]*$)' "$R/etc/crypttab" | grep -qvE 'tpm2-device|keyscript|noauto' || return 0
  grep -qs 'root=ZFS=' "$R/proc/cmdline" && [ "$(zfs get -H -o value encryption /)" != off ]
}

# $1 place, $2 KiB, $3 what it is called.
need_room() {
  [ "$(free_kib "$1")" -lt "$2" ] || return 0
  echo "E: $3 needs $(($2 / 1024)) MiB free"
  return 1
}

# proxmox-boot-tool and systemd-boot copy each kernel and its initramfs to the EFI partitions. Those of proxmox-boot-tool are not mounted.
check_efi_room() {
  needed=$(du -ck "$R/boot/vmlinuz-$(uname -r)" "$R/boot/initrd.img-$(uname -r)" 2>/dev/null | awk 'END { print int($1 * 1.25) + 8192 }')
  for place in /boot/efi /efi; do
    [ -d "$R$place/EFI" ] || continue
    if [ -d "$R$place/loader/entries" ]; then need_room "$R$place" "$needed" $place; else need_room "$R$place" 8192 $place; fi || return
  done
  [ ! -f "$R/etc/kernel/proxmox-boot-uuids" ] || while read -r uuid; do
    # The partition of a disk that has failed is skipped, as proxmox-boot-tool does.
    [ -e "$R/dev/disk/by-uuid/$uuid" ] || continue
    mkdir -p "$kept/efi" && mount "$R/dev/disk/by-uuid/$uuid" "$kept/efi" </dev/null || return
    need_room "$kept/efi" "$needed" "the EFI partition $uuid"
    set -- $?
    umount "$kept/efi" && [ "$1" -eq 0 ] || return
  done <"$R/etc/kernel/proxmox-boot-uuids"
}

# apt does not look whether what it unpacks fits.
check_room() {
  needed=$((4 * $(du -sk "$kept/archives" | cut -f 1) + 65536))
  for place in / /usr /var; do need_room "$R$place" "$needed" $place || return; done
  [ -z "$(find "$kept/archives" -name 'linux-image-*' -o -name '*-kernel-*')" ] || { need_room "$R/boot" 204800 /boot && check_efi_room; }
}

# Without arguments: all. An interrupted dpkg is completed first; where it cannot be, a newer package may still help.
install() {
  [ -e "$kept/installing" ] || : >"$kept/installing"
  dpkg --force-confdef --force-confold --configure -a
  check_room || return
  [ $# -gt 0 ] || { with_kept --fix-broken dist-upgrade; return; }
  # A library that changes its package name is removed. What the whole update keeps is updated along with it instead.
  agreed=$(list_removals dist-upgrade)
  # shellcheck disable=SC2046 # package names
  set -- "$@" $(list_removals --only-upgrade install "$@" | grep -vxF -e "$agreed")
  if list_removals --only-upgrade install "$@" | grep -qvxF -e "$agreed"; then set -- --no-remove "$@"; fi
  with_kept --fix-broken --only-upgrade install "$@"
}

list_removals() { apt_get -s --fix-broken "$@" | sed -n 's/^Remv \([^ ]*\).*/\1/p'; }

# $1 kernel, or the running one. The call ends before the host does.
restart() {
  kernels
  how=reboot
  [ "$1" = "$running" ] || case $way in
  systemd-boot) pin && bootctl set-oneshot "proxmox-$1.conf" ;;
  kexec) how=kexec && pin && kexec --load "/boot/vmlinuz-$1" "--initrd=/boot/initrd.img-$1" --reuse-cmdline --append=panic=30 ;;
  grub) new=$(grub_entry "$1") && pin && grub-reboot "$new" ;;
  # The user has accepted that it boots only as the default.
  none) keep_kernel ;;
  esac || return
  systemd-run --quiet --collect --unit=quorate-restart --on-active=3 --timer-property=AccuracySec=1s systemctl "$how"
}

# Makes the running kernel the default, unless a person has pinned one. The record comes first, so that no pin of ours is ever taken for a person's.
pin() {
  kernels
  { [ "$pin_owner" != person ] && [ "$pin_method" != none ]; } || return 0
  case $pin_method in grub*) entry=$(grub_entry "$running") || { echo "E: grub.cfg has no entry for the running kernel $running" && return 1; } ;; esac
  # Without a kernel's name, any pin counts as ours while it is being moved.
  record_pin "$pin_method" || return
  case $pin_method in
  proxmox) proxmox-boot-tool kernel pin "$running" && proxmox-boot-tool refresh ;;
  grub) grub-set-default "$entry" ;;
  grub-default)
    [ "$pin_value" = "$entry" ] ||
      { mkdir -p "${grub_pin%/*}" && printf '# Written by quorate upkeep, until a newer kernel has booted.\nGRUB_DEFAULT="%s"\n' "$entry" >"$grub_pin" && update-grub; }
    ;;
  esac && record_pin "$pin_method $running" && sync
}

record_pin() { mkdir -p "$state" && echo "$1" >"$state/pinned" && sync "$state/pinned"; }

# Releases our pin, so that the newest kernel is the default.
keep_kernel() {
  [ -e "$state/pinned" ] || return 0
  read_pin
  if [ -e "$grub_pin" ] || [ "$pin_owner $pin_method" = 'quorate grub-default' ]; then
    rm -f "$grub_pin" && update-grub
  elif [ "$pin_owner" = quorate ]; then
    case $pin_method in
    proxmox) proxmox-boot-tool kernel unpin && proxmox-boot-tool refresh ;;
    grub) grub-set-default 0 ;;
    esac
  fi && rm "$state/pinned"
}

verb=$1
shift
case $verb in
look | install | restart | pin | keep_kernel | check_room) "$verb" "$@" ;;
pending_kept)
  [ -d "$lists" ] || { echo 'the kept packages are gone: --fresh fetches them anew' >&2 && exit 1; }
  simulate
  ;;
pending_now)
  lists=$(mktemp -d) && trap 'rm -rf "$lists"' EXIT && chmod 0755 "$lists" && refresh && simulate
  ;;
fetch) rm -rf "$kept" && mkdir -p "$kept/archives/partial" && refresh && with_kept --download-only --fix-broken dist-upgrade ;;
forget) rm -rf "$kept" ;;
note) mkdir -p "$state" && printf '%s\n' "$1" >"$state/note.tmp" && sync "$state/note.tmp" && mv "$state/note.tmp" "$state/note" && sync "$state" ;;
*) exit 2 ;;
esac
