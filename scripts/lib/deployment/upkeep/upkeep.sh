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
export DEBIAN_FRONTEND=noninteractive NEEDRESTART_MODE=l LC_ALL=C
umask 022

say() { printf '%s %s\n' "$1" "$2"; }
has() { command -v "$1" >/dev/null; }
free_kib() { df -Pk "$1" | awk 'NR == 2 { print $4 }'; }

apt_get() {
  apt-get -q -y -o "Dir::State::Lists=$lists" -o Dir::Cache::pkgcache= -o Dir::Cache::srcpkgcache= -o Dpkg::Use-Pty=0 -o DPkg::Lock::Timeout=300 \
    -o Dpkg::Options::=--force-confdef -o Dpkg::Options::=--force-confold "$@"
}

with_kept() { apt_get -o "Dir::Cache::Archives=$kept/archives" "$@"; }

# Without Error-Mode a server that does not answer is only a warning.
refresh() {
  mkdir -p "$lists/partial" && apt_get -o APT::Update::Error-Mode=any update
}

simulate() { apt_get -s --fix-broken dist-upgrade; }

# Sets running, newest (the same where there is none to try) and way: how the newest is started once, so that a power cycle brings the running one back.
# "proxmox-boot-tool kernel pin --next-boot" is no such way: it is undone only after a boot that went well.
kernels() {
  running=$(uname -r)
  newest=$running way=none
  # A container has no kernel, and one that a person has pinned stays.
  if has systemd-detect-virt && systemd-detect-virt --quiet --container; then return; fi
  if [ -s "$R/etc/kernel/proxmox-boot-pin" ] && [ ! -e "$state/pinned" ]; then return; fi
  newest=$(find "$R/boot" -maxdepth 1 -name 'vmlinuz-*' 2>/dev/null | sed 's/.*vmlinuz-//' | sort -V | tail -n 1)
  newest=${newest:-$running}
  [ -e "$R/boot/vmlinuz-$running" ] || return 0
  if has proxmox-boot-tool; then
    if has bootctl && tr -d '\000' 2>/dev/null <"$R/sys/firmware/efi/efivars/LoaderInfo-4a67b082-0a4c-41cf-b6c7-440b29bb8c4f" | grep -q systemd-boot; then
      way=systemd-boot
    elif has kexec; then
      way=kexec
    fi
  # GRUB cannot clear the entry on LVM, RAID, ZFS or btrfs.
  elif has grub-reboot && grep -qs 'set default=.*saved_entry' "$R/boot/grub/grub.cfg" &&
    [ "$(grub-probe --target=abstraction /boot/grub | tr -d '\n ')$(grub-probe --target=fs /boot/grub)" = ext2 ]; then
    way=grub
  fi
}

# $1 kernel.
grub_entry() {
  sed -n "s/.*'gnulinux-$1-advanced-\([^']*\)'.*/gnulinux-advanced-\1>gnulinux-$1-advanced-\1/p" "$R/boot/grub/grub.cfg" | grep -m 1 .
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
  [ ! -f "$state/note" ] || say note "$(cat "$state/note")"
  [ ! -e "$R/run/reboot-required" ] || say restart 'a package asks for it'
  old=$(outdated)
  [ -z "$old" ] || say restart "old libraries are in use by ${old% }"
  systemctl list-units --state=failed,auto-restart --plain --no-legend 2>/dev/null | while read -r unit _; do say failed "$unit"; done
  case $(systemctl is-system-running 2>/dev/null) in initializing | starting | stopping) say busy 'it is still starting or stopping' ;; esac
  if [ -e "$R/etc/pve/.version" ] && has zpool && zpool list -H -o health | grep -qv ONLINE; then say busy 'a ZFS pool is not online: zpool status'; fi
  ! grep -qsiE '^[[:space:]]*Unattended-Upgrade::Automatic-Reboot[[:space:]]+"(true|1)' "$R"/etc/apt/apt.conf.d/* ||
    say refusal 'unattended-upgrades may restart it at any time: turn Automatic-Reboot off in /etc/apt/apt.conf.d'
  [ ! -e "$R/etc/pve/ceph.conf" ] || say refusal 'it runs Ceph, whose health quorate does not know: update it by hand'
  [ ! -e "$R/etc/network/interfaces.new" ] || say obstacle 'it would boot with /etc/network/interfaces.new: apply or remove that'
  if systemctl is-active networking.service >/dev/null 2>&1 && [ "$(systemctl is-enabled networking.service)" = disabled ]; then
    say obstacle 'it would boot without a network: systemctl enable networking'
  fi
  ! is_locked || say obstacle 'a disk asks for a passphrase at boot: restart it by hand'
  say time "$(date +%s)"
}

is_locked() {
  ! grep -sE '^[^#[:space:]]+[[:space:]]+[^[:space:]]+([[:space:]]+(none|-)([[:space:]]|$)|[[:space:]]*$)' "$R/etc/crypttab" | grep -qvE 'tpm2-device|keyscript|noauto' || return 0
  grep -qs 'root=ZFS=' "$R/proc/cmdline" && [ "$(zfs get -H -o value encryption /)" != off ]
}

# Without arguments: all. An interrupted dpkg is completed first; where it cannot be, a newer package may still help.
install() {
  dpkg --force-confdef --force-confold --configure -a
  # apt does not look whether what it unpacks fits.
  needed=$((4 * $(du -sk "$kept/archives" | cut -f 1) + 65536))
  for place in / /usr /var /boot; do
    if [ $place = /boot ]; then
      [ -n "$(find "$kept/archives" -name 'linux-image-*' -o -name '*-kernel-*')" ] || continue
      needed=204800
    fi
    [ "$(free_kib "$R$place")" -ge "$needed" ] || {
      echo "E: $place needs $((needed / 1024)) MiB free"
      return 1
    }
  done
  if [ $# -eq 0 ]; then with_kept --fix-broken dist-upgrade; else with_kept --fix-broken --no-remove --only-upgrade install "$@"; fi
}

# $1 kernel, or the running one. The call ends before the host does.
restart() {
  kernels
  [ "$1" != "$running" ] || way=none
  [ "$way" = none ] || { echo "$way" >"$state/pinned" && sync "$state/pinned"; } || return
  how=reboot
  case $way in
  systemd-boot) pin && bootctl set-oneshot "proxmox-$1.conf" ;;
  kexec) how=kexec && pin && kexec --load "/boot/vmlinuz-$1" "--initrd=/boot/initrd.img-$1" --reuse-cmdline --append=panic=30 ;;
  grub) old=$(grub_entry "$running") && new=$(grub_entry "$1") && grub-set-default "$old" && grub-reboot "$new" ;;
  esac || return
  systemd-run --quiet --collect --unit=quorate-restart --on-active=3 --timer-property=AccuracySec=1s systemctl "$how"
}

pin() { proxmox-boot-tool kernel pin "$running" && proxmox-boot-tool refresh; }

keep_kernel() {
  [ -e "$state/pinned" ] || return 0
  if grep -q grub "$state/pinned"; then grub-set-default 0; else proxmox-boot-tool kernel unpin && proxmox-boot-tool refresh; fi && rm "$state/pinned"
}

verb=$1
shift
case $verb in
look | install | restart | keep_kernel) "$verb" "$@" ;;
pending_kept)
  [ -d "$lists" ] || { echo 'the kept packages are gone: --fresh fetches them anew' >&2 && exit 1; }
  simulate
  ;;
pending_now)
  lists=$(mktemp -d) && trap 'rm -rf "$lists"' EXIT && chmod 0755 "$lists" && refresh >&2 && simulate
  ;;
fetch) rm -rf "$kept" && mkdir -p "$kept/archives/partial" && refresh && with_kept --download-only --fix-broken dist-upgrade ;;
forget) rm -rf "$kept" ;;
note) mkdir -p "$state" && printf '%s\n' "$1" >"$state/note.tmp" && sync "$state/note.tmp" && mv "$state/note.tmp" "$state/note" && sync "$state" ;;
*) exit 2 ;;
esac
