#!/bin/sh
# Written by quorate: edit the lab, not this file.
#
# Runs before k3s starts. k3s takes flannel's interface only by name, and otherwise uses that of the default route.
# A comment in config.yaml names the address, so that a rollback of that file also restores the interface.
set -eu

config=${QUORATE_ROOT-}/etc/rancher/k3s/config.yaml
override=$config.d/00-quorate-flannel.yaml

address=
[ ! -e "$config" ] || address=$(sed -n 's/^# flannel-iface: the interface that has \([0-9.]*\),.*/\1/p' "$config")
if [ -z "$address" ]; then
  rm -f "$override"
  exit 0
fi

name=$(ip -o -4 addr show to "$address/32" | awk 'NR == 1 { print $2 }')
if [ -z "$name" ]; then
  echo "k3s was not started, because no interface has its address $address yet." >&2
  exit 1
fi
mkdir -p "${override%/*}"
printf 'flannel-iface: "%s"\n' "$name" >"$override"
