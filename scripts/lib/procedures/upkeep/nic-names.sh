#!/bin/sh
# Pins the present names of physical NICs by their permanent MAC addresses, because a new kernel or udev may choose other names (systemd.link(5)).
# $1 check or pin, then the lab's ports. Prints "warning TEXT" for each NIC that cannot be pinned.
set -u
R=${QUORATE_ROOT-}
net=$R/sys/class/net
links=$R/etc/systemd/network
initramfs_due=$R/var/lib/quorate/upkeep/initramfs-due
export LC_ALL=C
umask 022

# $1 interface. Prints it if it is physical, and otherwise the NICs below it: those of a bond, bridge or VLAN.
list_nics() {
  if [ -e "$net/$1/device" ]; then
    echo "$1"
    return
  fi
  for lower in "$net/$1"/lower_*; do
    [ ! -e "$lower" ] || (list_nics "${lower##*/lower_}")
  done
}

# $1 NIC. ip shows "permaddr" only if the present address is another one, as in a bond. Prints nothing for a random address.
print_permanent_mac() {
  shown=$(ip -o link show dev "$1" | sed -n 's/.* permaddr \([0-9a-f:]*\).*/\1/p')
  if [ -n "$shown" ]; then
    echo "$shown"
  elif [ "$(cat "$net/$1/addr_assign_type")" != 1 ]; then
    grep -v '^00:00:00:00:00:00$' "$net/$1/address"
  fi
}

# $1 NIC, $2 its MAC address.
is_mac_shared() {
  for other in "$net"/*; do
    { [ -e "$other/device" ] && [ "${other##*/}" != "$1" ]; } || continue
    [ "$(print_permanent_mac "${other##*/}")" != "$2" ] || return 0
  done
  return 1
}

# $1 NIC, $2 its MAC address. Prints a file that is not Debian's and applies to it. Only the first matching .link file counts, so ours would replace it.
find_custom_rule() {
  grep -lisF -e "$2" "$links"/*.link "$R"/usr/local/lib/systemd/network/*.link "$R"/etc/udev/rules.d/*.rules | grep -m 1 . ||
    udevadm info --query=property --path="/sys/class/net/$1" 2>/dev/null | sed -n "s|^ID_NET_LINK_FILE=|$R|p" | grep -vE '/lib/systemd/network/(99-default|73-usb-net-by-mac)\.link$'
}

warn() { echo "warning the name of $1 may change at the next boot, and cannot be pinned because $2"; }

# $1 NIC.
pin_nic() {
  mac=$(print_permanent_mac "$1")
  rule=$(find_custom_rule "$1" "${mac:-no address}")
  if [ -n "$rule" ]; then
    grep -qE '^Name=|NAME:?=' "$rule" || warn "$1" "${rule#"$R"} applies to it: add Name=$1 there"
  elif echo "$1" | grep -qE '^eth[0-9]+$'; then
    warn "$1" 'the kernel gives such names to other NICs too'
  elif [ -z "$mac" ] || is_mac_shared "$1" "$mac"; then
    warn "$1" 'it has no permanent MAC address of its own'
  elif [ -e "$links/90-quorate-$1.link" ]; then
    warn "$1" "${links#"$R"}/90-quorate-$1.link is for another NIC: remove that file"
  elif [ "$verb" = pin ]; then
    mkdir -p "$links" "${initramfs_due%/*}" && : >"$initramfs_due" && write_link "$1" "$mac" "$links/90-quorate-$1.link"
  fi
}

# $1 NIC, $2 its MAC address, $3 file.
write_link() {
  printf '%s\n' '# Written by quorate upkeep. If this NIC is replaced, put the new address here and run update-initramfs -u.' \
    '[Match]' "PermanentMACAddress=$2" 'Type=ether' '' '[Link]' "Name=$1" 'AlternativeNamesPolicy=database onboard slot path' >"$3.tmp" &&
    sync "$3.tmp" && mv "$3.tmp" "$3"
}

verb=$1
shift
if command -v systemd-detect-virt >/dev/null && systemd-detect-virt --quiet --container; then exit 0; fi
for nic in $(for port; do list_nics "$port"; done | sort -u); do
  pin_nic "$nic" || exit 1
done
# udev names NICs in the initramfs already.
if [ "$verb" = pin ] && [ -e "$initramfs_due" ]; then
  if command -v update-initramfs >/dev/null; then update-initramfs -u || exit 1; fi
  rm "$initramfs_due"
fi
