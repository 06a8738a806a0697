#!/bin/sh
# $1 … units that provide SSH or the network. Prints "UNIT ENABLEMENT ACTIVITY configured|empty" for each.
root=${QUORATE_ROOT-}

is_configured() {
  case $1 in
  networking.service)
    grep -hsE '^[[:space:]]*iface[[:space:]]' "$root/etc/network/interfaces" "$root"/etc/network/interfaces.d/* "$root"/run/network/interfaces.d/* | grep -qv loopback
    ;;
  systemd-networkd.service) grep -qs . "$root"/etc/systemd/network/*.network "$root"/run/systemd/network/*.network ;;
  esac
}

for unit; do
  enablement=$(systemctl is-enabled "$unit" 2>/dev/null)
  activity=$(systemctl is-active "$unit")
  [ -n "$activity" ] || exit 1
  if is_configured "$unit"; then configuration=configured; else configuration=empty; fi
  echo "$unit ${enablement:-not-found} $activity $configuration"
done
