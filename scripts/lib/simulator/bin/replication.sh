#!/bin/sh
# A test double for pvesh create | set | delete /cluster/replication[/ID], which manages replication jobs. Based on pve-manager 9.2.11 (API2/ReplicationConfig.pm) and
# pve-guest-common 6.0.2 (ReplicationConfig.pm). No data is replicated.
set -fu
R=${QUORATE_ROOT-}
conf=$R/etc/pve/replication.cfg

refuse() {
  printf '%s\n' "$1" >&2
  exit 255
}

case $1 in create | set | delete) call=$1 ;; *) refuse "pvesh $1 $2 is not implemented by this test double" ;; esac
id=${2#/cluster/replication}
id=${id#/}
shift 2
type='' target='' schedule='' rate='' gone='' leaves=full
while [ $# -gt 0 ]; do
  [ $# -ge 2 ] || refuse "Option ${1#--} requires an argument"
  case $1 in
  --id) id=$2 ;;
  --type) type=$2 ;;
  --target)
    # The target cannot be changed after the job is created.
    [ "$call" = create ] || refuse 'Unknown option: target'
    target=$2
    ;;
  --schedule) schedule=$2 ;;
  --rate) rate=$2 ;;
  --delete) gone=$2 ;;
  --keep) [ "$2" = 0 ] || leaves=local ;;
  *) refuse "Unknown option: ${1#--}" ;;
  esac
  shift 2
done
case $id in [1-9][0-9][0-9]*-[0-9]*) ;; *) refuse "invalid replication job id '$id'" ;; esac
case $rate in 0 | *[!0-9.]*) refuse "rate: type check ('number') failed - got '$rate'" ;; esac

if [ "$call" = create ]; then
  [ "$type" = local ] || refuse 'type: property is missing and it is not optional'
  [ -n "$target" ] || refuse 'target: property is missing and it is not optional'
  set +f
  set -- "$R"/etc/pve/nodes/*/lxc/"${id%-*}".conf "$R"/etc/pve/nodes/*/qemu-server/"${id%-*}".conf
  set -f
  source=
  for file; do
    [ ! -f "$file" ] || guest=$file source=${file%/*/*}
  done
  [ -n "$source" ] || refuse "Guest '${id%-*}' does not exist."
  source=${source##*/}
  [ -d "$R/etc/pve/nodes/$target" ] || refuse "Target '$target' does not exist."
  [ "$target" != "$source" ] || refuse 'Source and target must not be identical'
  # A storage that is not listed in storage.cfg may be ZFS.
  [ ! -f "$R/etc/pve/storage.cfg" ] || local_disk=$(awk '
    FILENAME ~ /storage.cfg$/ { if (/^[a-z]+:/) id = $2; if (/^(dir|lvm|lvmthin):/) is_local[id] = 1; if ($1 == "shared") is_local[id] = $2 == "0"; next }
    /^\[/ { exit }
    /^(rootfs|mp[0-9]+|scsi[0-9]+):/ && !/replicate=0/ { split($2, part, /[:,]/); if (is_local[part[1]]) { print part[1] ":" part[2]; exit } }' "$R/etc/pve/storage.cfg" "$guest")
  [ -z "${local_disk-}" ] || refuse "missing replicate feature on volume '$local_disk'"
fi

# shellcheck disable=SC2016 # awk's own variables
text=$(awk -v "call=$call" -v "id=$id" -v "target=$target" -v "source=${source-}" -v "schedule=$schedule" -v "rate=$rate" -v "gone=$gone" -v "leaves=$leaves" '
  function die(why) { print why; failed = 1; exit 1 }
  /^[a-z]+:/ { job = $2; order[++count] = job; next }
  NF > 1 { key = $1; sub(/^[ \t]*[^ \t]+[ \t]+/, ""); has[job, key] = $0 }
  END {
    if (failed) exit 1
    for (i = 1; i <= count; i++) {
      known = known || order[i] == id
      if (call == "create" && order[i] != id && has[order[i], "target"] == target && substr(order[i], 1, index(order[i], "-")) == substr(id, 1, index(id, "-")))
        die("replication job for guest \x27" substr(id, 1, index(id, "-") - 1) "\x27 to target \x27local/" target "\x27 already exists")
    }
    if (call == "create" && known) die("replication job \x27" id "\x27 already exists")
    if (call != "create" && !known) die("no such job \x27" id "\x27")
    if (call == "create") { order[++count] = id; has[id, "target"] = target; has[id, "source"] = source }
    if (call == "delete") has[id, "remove_job"] = leaves
    if (schedule != "") has[id, "schedule"] = schedule
    if (rate != "") has[id, "rate"] = rate
    leaving = split(gone, names, ",")
    for (i = 1; i <= leaving; i++) delete has[id, names[i]]
    all = split("target disable rate remove_job schedule source", names, " ")
    for (i = 1; i <= count; i++) {
      print "local: " order[i]
      for (j = 1; j <= all; j++) if ((order[i], names[j]) in has) print "\t" names[j] " " has[order[i], names[j]]
      print ""
    }
  }' "$([ -f "$conf" ] && printf '%s' "$conf" || printf /dev/null)") || refuse "$text"
if ! printf '%s\n\n' "$text" | tee "$conf.tmp.$$" >/dev/null 2>&1 || ! mv -f "$conf.tmp.$$" "$conf"; then
  refuse "unable to open file '$conf.tmp.$$' - Permission denied"
fi
