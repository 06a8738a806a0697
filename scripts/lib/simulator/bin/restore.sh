#!/bin/sh
# Simulates the commands that read the backups of the vzdump test double, based on pve-container 6.1.10 and qemu-server 9.2.6:
#   extract VOLUME | protect VOLUME 0|1 | lxc VMID VOLUME OPTION … | qemu-server VMID VOLUME OPTION …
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
protect)
  find_backup "$2"
  mark=${backup%/*/*}/protected/${backup##*/}
  if [ "$3" = 0 ]; then rm -f "$mark"; else mkdir -p "${mark%/*}" && : >"$mark"; fi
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
