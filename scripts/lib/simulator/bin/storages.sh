#!/bin/sh
# The storages of a simulated node. Source this file; do not execute it.
#
# A node has those in storage.cfg, and those of its installation. run/sim/storages lists the latter, each as "ID TYPE CONTENT", or as an ID alone for a
# directory that takes everything. Without that file, the node was installed from the ISO on LVM. "local" always exists.

# $1 is the node's directory, $2 its name. Prints one line per storage: ID, type, content, shared.
print_storages() {
  awk -v "node=$2" -v "installed=$1/run/sim/storages" -v "config=${QUORATE_ROOT-}/etc/pve/storage.cfg" 'BEGIN {
    type["local"] = "dir"; has["local"] = "backup,import,iso,vztmpl"
    while ((status = getline <installed) > 0) if (NF) {
      type[$1] = NF > 1 ? $2 : "dir"
      has[$1] = NF > 2 ? $3 : "backup,images,import,iso,rootdir,snippets,vztmpl"
    }
    if (status < 0) { type["local-lvm"] = "lvmthin"; has["local-lvm"] = "images,rootdir" }
    while ((getline <config) > 0) {
      if (/^[a-z]+:/) { id = $2; type[id] = substr($1, 1, length($1) - 1); shared[id] = $1 ~ /^(nfs|cifs|pbs|rbd|cephfs|iscsi):/ }
      if ($1 == "content") has[id] = $2
      if ($1 == "shared") shared[id] = $2 != "0"
      if ($1 == "disable" && $2 != "0" || $1 == "nodes" && index("," $2 ",", "," node ",") == 0) absent[id]
    }
    for (id in type) if (!(id in absent)) print id, type[id], (id in has ? has[id] : type[id] ~ /^(dir|lvmthin|zfspool)$/ ? "images,rootdir" : "images"), shared[id] + 0
  }' | sort
}

# $1 is a storage of this node, $2 the content type that it must take, if any. Exits as Proxmox VE's programs do.
need_storage() {
  own_name=
  [ ! -r "${QUORATE_ROOT-}/etc/hostname" ] || IFS=. read -r own_name _ <"${QUORATE_ROOT-}/etc/hostname"
  case $(print_storages "${QUORATE_ROOT-}" "$own_name" | awk -v "id=$1" '$1 == id { print "," $3 "," }') in
  '') echo "storage '$1' does not exist" >&2 ;;
  *",${2-}"*) return 0 ;;
  *) case $2 in
    images) echo "storage '$1' does not support vm images" >&2 ;;
    rootdir) echo "storage '$1' does not support container directories" >&2 ;;
    esac ;;
  esac
  exit 255
}

# $1 is pct or qm, $2 the storage of a new volume.
need_disk_storage() { if [ "$1" = pct ]; then need_storage "$2" rootdir; else need_storage "$2" images; fi; }

# $1 is the node's directory, $2 the volume ID of a template, an ISO or an image. All storages keep their files in one folder.
has_file() {
  case ${2#*:} in
  vztmpl/*) [ -f "$1/var/lib/vz/template/cache/${2#*/}" ] ;;
  iso/*) [ -f "$1/var/lib/vz/template/${2#*:}" ] ;;
  *) [ -f "$1/var/lib/vz/${2#*:}" ] ;;
  esac
}
