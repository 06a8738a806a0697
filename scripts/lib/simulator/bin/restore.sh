#!/bin/sh
# Simulates the commands that read the backups of the vzdump test double, based on pve-container 6.1.10 and qemu-server 9.2.6:
#   extract VOLUME | path VOLUME | protect VOLUME 0|1 | lxc VMID VOLUME OPTION … | qemu-server VMID VOLUME OPTION …
# With run/sim/fails-to-restore, a restore stops after it has allocated the volumes, as if it had been killed.
set -u
R=$QUORATE_ROOT
IFS=. read -r node _ <"$R/etc/hostname"

die() {
  printf '%s\n' "$1" >&2
  exit 255
}

# $1 volume ID. Sets backup.
find_backup() {
  for backup in "${R%/*}"/*/run/backups/"${1%%:*}.${1##*/}"; do [ ! -f "$backup" ] || return 0; done
  die "volume '$1' does not exist"
}

is_archive() { grep -q '^[a-z0-9]*: ' "$backup"; }

# Proxmox Backup Server locks a backup while it verifies it. run/sim/verifying has the number of requests that meet the lock.
refuse_while_verifying() {
  left=0
  [ ! -s "$R/run/sim/verifying" ] || read -r left <"$R/run/sim/verifying"
  [ "$left" -gt 0 ] || return 0
  echo $((left - 1)) >"$R/run/sim/verifying"
  die "proxmox-backup-client failed: Error: unable to acquire lock on snapshot directory \"/vault/${backup##*/}\" - possibly running or in use"
}

# $1 storage
refuse_above_limit() {
  limit=$(awk -v "id=$1" '/^[a-z]+:/ { is_own = $2 == id } is_own && $1 == "max-protected-backups" { print $2 }' "$R/etc/pve/storage.cfg" 2>/dev/null)
  [ "${limit:--1}" -ge 0 ] || return 0
  group=${backup##*/} count=0
  for each in "${R%/*}"/*/run/protected/"${group%-*-*}"-*; do [ ! -e "$each" ] || count=$((count + 1)); done
  [ "$count" -lt "$limit" ] || die "The number of protected backups per guest is limited to $limit on storage '$1'"
}

# $1 key, $2 storage, $3 the other properties. Prints the line of the new volume.
allocate() {
  number=0
  while [ -e "$R/run/volumes/$2.vm-$vmid-disk-$number" ]; do number=$((number + 1)); done
  sed -n "s/^#volume $1 //p" "$backup" | tr -d '\n' >"$R/run/volumes/$2.vm-$vmid-disk-$number"
  rm -f "$R/run/sim/sizes/$2.vm-$vmid-disk-$number"
  echo "$1: $2:vm-$vmid-disk-$number$3"
}

# Prints the given options first, because the first line of a key wins.
restore() {
  storage=
  while [ $# -ge 2 ]; do
    case $1 in
    --storage) storage=$2 ;;
    --bwlimit | --unique) ;;
    --rootfs | --mp*) size=${2%%,*} && allocate "${1#--}" "${2%%:*}" "${2#"$size"},size=${size#*:}G" ;;
    *) echo "${1#--}: $2" ;;
    esac
    shift 2
  done
  while read -r key value; do
    case $key$value in
    '#'* | rootfs:* | mp[0-9]* | *backup=0*) ;;
    *-disk-*) allocate "${key%:}" "${storage:-${value%%:*}}" ",${value#*,}" ;;
    *) echo "$key $value" ;;
    esac
  done <"$backup"
}

case $1 in
extract) find_backup "$2" && { is_archive || die 'ERROR: archive contains no configuration file'; } && grep -v '^#volume' "$backup" ;;
# The links give a backup and its marker the names that they have in a real storage's folder.
path)
  find_backup "$2"
  link=${backup%/*/*}/sim/dump/${backup##*/}
  mkdir -p "${link%/*}" && ln -sf "../../backups/${link##*/}" "$link" && ln -sf "../../protected/${link##*/}" "$link.protected" && echo "$link"
  ;;
protect)
  find_backup "$2"
  mark=${backup%/*/*}/protected/${backup##*/}
  refuse_while_verifying
  [ "$3" != 0 ] || exec rm -f "$mark"
  [ -e "$mark" ] || refuse_above_limit "${2%%:*}"
  mkdir -p "${mark%/*}" && : >"$mark"
  pending=${backup%/*/*}/sim/unsynced/${backup##*/}
  [ ! -e "$pending" ] || { : >"$pending.protected" && : >"$pending.entry"; }
  ;;
*)
  kind=$1 vmid=$2 conf=$R/etc/pve/nodes/$node/$1/$2.conf
  find_backup "$3"
  shift 3
  for other in "$R/etc/pve/nodes/"*/*/"$vmid.conf"; do
    owner=${other%/*/*}
    [ ! -f "$other" ] || die "CT $vmid already exists on node '${owner##*/}'"
  done
  [ "$kind" != lxc ] || is_archive || die "unable to restore CT $vmid - ERROR: archive contains no configuration file"
  mkdir -p "${conf%/*}" "$R/run/volumes"
  echo 'lock: create' | tee "$conf" >/dev/null
  is_archive || die "command 'vma extract' failed"
  lines=$(restore "$@" | sort -s -u -t : -k 1,1)
  [ ! -e "$R/run/sim/fails-to-restore" ] || die "$(cat "$R/run/sim/fails-to-restore")"
  printf '%s\n' "$lines" | tee "$conf" >/dev/null
  ;;
esac
