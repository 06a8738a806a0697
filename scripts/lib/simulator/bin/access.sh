#!/bin/sh
# Simulates the calls that give a guest a pool or a permission, based on pve-manager 9.2.11 and pve-access-control 9.1.1:
#   /pools --poolid POOL --vms VMID
#   /access/acl --path PATH --users|--groups|--tokens NAME --roles ROLE --propagate 0|1
set -u
conf=$QUORATE_ROOT/etc/pve/user.cfg

die() {
  printf '%s\n' "$1" >&2
  exit 255
}

if [ "$1" = /pools ]; then
  grep -qs "^pool:$3:" "$conf" || die "update pools failed: pool '$3' does not exist"
  text=$(awk -F : -v OFS=: -v "pool=$3" -v "vmid=$5" '$1 == "pool" && $2 == pool { $4 = $4 ($4 == "" ? "" : ",") vmid } { print }' "$conf")
else
  kind=${4#--} subject=$5
  grep -qs "^${kind%s}:$subject:" "$conf" || die "ACL update failed: ${kind%s} '$subject' does not exist"
  [ "$kind" != groups ] || subject=@$subject
  text=$(cat "$conf" && echo "acl:$9:$3:$subject:$7:")
fi
printf '%s\n' "$text" | tee "$conf" >/dev/null
