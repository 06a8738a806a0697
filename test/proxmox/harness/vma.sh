#!/bin/sh
# A test double for vma, which needs Proxmox's QEMU. An archive is a tar file with qemu-server.conf and a raw image drive-SLOT for each disk.
#   vma create -v -c FILE … exec:COMMAND   packs the folder of FILE, into which copy-vm-disks.sh has put the disks
#   vma config ARCHIVE
#   vma extract -v -r FIFO ARCHIVE FOLDER  reads lines "OPTIONS:drive-SLOT=PATH" from FIFO, until "done"
set -eu
case $1 in
create)
  for output; do :; done
  tar -c --sparse -C "${4%/*}" . | sh -c "${output#exec:}"
  ;;
config) tar -xOf "$2" ./qemu-server.conf ;;
extract)
  mkdir "$6"
  tar -xf "$5" -C "$6"
  for disk in "$6"/drive-*; do
    [ ! -f "$disk" ] || echo "DEV: dev_id=1 size: $(wc -c <"$disk") devname: ${disk##*/}"
  done
  echo "CTIME: $(date)"
  while IFS= read -r line && [ "$line" != 'done' ]; do
    disk=${line##*:} format=${line##*format=}
    qemu-img convert -n -f raw -O "${format%%:*}" "$6/${disk%%=*}" "${disk#*=}"
  done <"$4"
  ;;
*)
  echo "vma $1 is not implemented by this test double" >&2
  exit 1
  ;;
esac
