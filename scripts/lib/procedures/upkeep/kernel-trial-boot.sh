# Tries a new kernel for one boot. The running kernel is pinned as the default first, so a power cycle returns to it if the new one fails. The pin is released
# once the new kernel has booted. These functions are called by upkeep.sh, and use its variables.

# Sets pin_method: proxmox, grub (the saved default), grub-default (our own file for GRUB_DEFAULT) or none. Sets pin_value to what the boot loader is pinned to,
# and pin_owner to quorate, person or nobody. $state/pinned has the method and the kernel. Older releases wrote only how they rebooted.
read_pin() {
  pin_method=none pin_value='' pinned=''
  if has_program proxmox-boot-tool || [ -e "$R/etc/kernel/proxmox-boot-pin" ]; then
    pin_method=proxmox pin_value=$(cat "$R/etc/kernel/proxmox-boot-pin" 2>/dev/null)
  elif has_program grub-set-default && grep -qs 'set default=.*saved_entry' "$R/boot/grub/grub.cfg"; then
    pin_method=grub pin_value=$(grub-editenv list 2>/dev/null | sed -n 's/^saved_entry=//p')
  elif has_program update-grub && [ -f "$R/boot/grub/grub.cfg" ]; then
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

# Sets `running`, `newest` (the same if there is none to try) and trial_method: how to boot the newest kernel once, so that a power cycle returns to the running
# one. "proxmox-boot-tool kernel pin --next-boot" does not qualify, because it is undone only after a successful boot.
read_kernels() {
  running=$(uname -r)
  newest=$running trial_method=none pin_method=none pin_owner=nobody
  if has_program systemd-detect-virt && systemd-detect-virt --quiet --container; then return; fi
  read_pin
  [ "$pin_owner" != person ] || return 0
  newest=$(find "$R/boot" -maxdepth 1 -name 'vmlinuz-*' 2>/dev/null | sed 's/.*vmlinuz-//' | sort -V | tail -n 1)
  newest=${newest:-$running}
  [ -e "$R/boot/vmlinuz-$running" ] || pin_method=none
  case $pin_method in
  proxmox)
    if has_program bootctl && tr -d '\000' 2>/dev/null <"$R/sys/firmware/efi/efivars/LoaderInfo-4a67b082-0a4c-41cf-b6c7-440b29bb8c4f" | grep -q systemd-boot; then
      trial_method=systemd-boot
    elif has_program kexec; then
      trial_method=kexec
    fi
    ;;
  # GRUB cannot clear the entry on LVM, RAID, ZFS or btrfs.
  grub*) [ "$(grub-probe --target=abstraction /boot/grub | tr -d '\n ')$(grub-probe --target=fs /boot/grub)" != ext2 ] || trial_method=grub ;;
  esac
}

# $1 kernel.
print_grub_entry() {
  submenu=
  grep -qs "^menuentry .*'gnulinux-$1-advanced-" "$R/boot/grub/grub.cfg" || submenu='gnulinux-advanced-\1>'
  sed -n "s/.*'gnulinux-$1-advanced-\([^']*\)'.*/${submenu}gnulinux-$1-advanced-\1/p" "$R/boot/grub/grub.cfg" | grep -m 1 .
}

# $1 the kernel to boot. If that is not the running one, it is tried for one boot. The reboot is delayed, so that this call can return first.
reboot_into_kernel() {
  read_kernels
  reboot_command=reboot
  [ "$1" = "$running" ] || case $trial_method in
  systemd-boot) pin_running_kernel && bootctl set-oneshot "proxmox-$1.conf" ;;
  kexec) reboot_command=kexec && pin_running_kernel && kexec --load "/boot/vmlinuz-$1" "--initrd=/boot/initrd.img-$1" --reuse-cmdline --append=panic=30 ;;
  grub) new=$(print_grub_entry "$1") && pin_running_kernel && grub-reboot "$new" ;;
  # The user has accepted that this kernel can only be booted as the default.
  none) unpin_kernel ;;
  esac || return
  systemd-run --quiet --collect --unit=quorate-restart --on-active=3 --timer-property=AccuracySec=1s systemctl "$reboot_command"
}

# Makes the running kernel the default, unless an administrator has pinned one. The pin is recorded first, so that it is never mistaken for an administrator's.
pin_running_kernel() {
  read_kernels
  { [ "$pin_owner" != person ] && [ "$pin_method" != none ]; } || return 0
  case $pin_method in grub*) entry=$(print_grub_entry "$running") || { echo "E: grub.cfg has no entry for the running kernel $running" && return 1; } ;; esac
  # While the record has no kernel name, any pin counts as quorate's. That covers the time in which the pin is moved.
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

# Releases quorate's pin, so that the newest kernel is the default.
unpin_kernel() {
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
