#!/bin/sh
# Lists a node's PCI and USB devices, the NICs and disks that it and its guests use, and its resource mappings. Changes nothing. Fields are separated by tabs.
R=${QUORATE_ROOT-}
[ -d "$R/sys/bus/pci/devices" ] || { echo 'there is no /sys/bus/pci/devices' >&2; exit 1; }

record() (IFS=$(printf '\t'); printf '%s\n' "$*")

has_entry() { [ -e "$1" ] || [ -L "$1" ]; }

for device in "$R"/sys/bus/pci/devices/*; do
  [ -e "$device" ] || continue
  group=$(readlink "$device/iommu_group")
  record pci "${device##*/}" "${group##*/}" "$(cat "$device/class")"
done

for device in "$R"/sys/bus/usb/devices/*; do
  [ -e "$device/idVendor" ] || continue
  record usb "${device##*/}" "$(cat "$device/idVendor"):$(cat "$device/idProduct")"
done

for nic in "$R"/sys/class/net/*; do
  [ -e "$nic/device" ] || continue
  set -- "$nic"/upper_*
  if master=$(readlink "$nic/master"); then
    use="a port of ${master##*/}"
  elif has_entry "$1"; then
    use="the parent of ${1##*/upper_}"
  elif [ $(($(cat "$nic/flags") & 1)) -eq 1 ]; then
    use=up
  else
    continue
  fi
  record used "the NIC ${nic##*/}" "$use" "$(readlink -f "$nic")"
done

# Prints "NAME USE" for each device path on standard input.
name_devices() {
  while read -r path _; do
    case $path in /dev/*) path=$(readlink -m "$R$path") && printf '%s %s\n' "${path##*/}" "$1" ;; esac
  done
}

# A pool or volume group that cannot be listed may be on any disk.
pools='' volumes=''
[ ! -d "$R/sys/module/zfs" ] || pools=$(timeout $((60 * ${timeout_factor:-1})) zpool status -P) || { echo 'zpool status failed' >&2; exit 1; }
! command -v pvs >/dev/null || volumes=$(timeout $((60 * ${timeout_factor:-1})) pvs --noheadings -o pv_name,vg_name) || { echo 'pvs failed' >&2; exit 1; }
uses=$(
  sed 's/.* - [^ ]* //' "$R/proc/self/mountinfo" | name_devices mounted
  [ ! -e "$R/proc/swaps" ] || name_devices swap <"$R/proc/swaps"
  printf '%s\n' "$pools" | name_devices 'in a ZFS pool'
  printf '%s\n' "$volumes" | awk 'NF > 1' | name_devices 'in an LVM volume group'
  for link in "$R"/var/lib/ceph/osd/*/block*; do readlink "$link"; done | name_devices 'a Ceph OSD'
  for member in "$R"/sys/fs/btrfs/*/devices/*; do printf '%s in a Btrfs file system\n' "${member##*/}"; done
)

for disk in "$R"/sys/class/block/*; do
  [ -e "$disk/dev" ] || continue
  name=${disk##*/}
  case $name in dm-* | zd* | rbd*) continue ;; esac
  use=$(printf '%s\n' "$uses" | sed -n "s/^$name //p" | head -n 1)
  set -- "$disk"/holders/*
  [ -n "$use" ] || ! has_entry "$1" || use="part of ${1##*/}"
  [ -n "$use" ] || ! grep -q "^[0-9]* [0-9]* $(cat "$disk/dev") " "$R/proc/self/mountinfo" || use=mounted
  [ -n "$use" ] || continue
  path=$(readlink -f "$disk")
  record used "the disk $name" "$use" "$path"
  # With NVMe multipath, a disk belongs to a virtual subsystem that links to its controllers.
  case $path in */nvme-subsystem/*)
    subsystem=${path#*/nvme-subsystem/}
    for controller in "${path%%/nvme-subsystem/*}/nvme-subsystem/${subsystem%%/*}"/nvme*; do
      [ ! -L "$controller" ] || record used "the disk $name" "$use" "$(readlink -f "$controller")"
    done
    ;;
  esac
done

# $1 a device path. Prints its folder in sysfs.
print_block_folder() { path=$(readlink -m "$R$1") && readlink -e "$R/sys/class/block/${path##*/}"; }

for link in "$R"/dev/disk/by-id/*; do
  ! folder=$(print_block_folder "${link#"$R"}") || record disk "${link#"$R"}" "$folder"
done

# A disk can be connected to several nodes, under the same name in /dev/disk/by-id.
IFS=. read -r node _ <"$R/etc/hostname"
for config in "$R"/etc/pve/nodes/*/*/[1-9]*.conf; do
  [ -f "$config" ] || continue
  case $config in "$R/etc/pve/nodes/$node/"*) prefix=/dev/ ;; *) prefix=/dev/disk/by-id/ ;; esac
  sed -nE "s#^((scsi|virtio|sata|ide|mp|dev)[0-9]+|rootfs|lxc.mount.entry): *(.*(file|path|volume)=)?(${prefix}[^, ]*).*#\\1 \\5#p" "$config" | while read -r slot device; do
    ! folder=$(print_block_folder "$device") || record attached "$(basename "$config" .conf)" "$slot" "$folder"
  done
done

for bus in pci usb; do
  [ ! -e "$R/etc/pve/mapping/$bus.cfg" ] ||
    awk -v "bus=$bus" -v 'OFS=\t' '/^[^ \t#]/ { name = $1 } /^[ \t]+map / { print "mapping", bus, name, $2 }' "$R/etc/pve/mapping/$bus.cfg" || exit
done
