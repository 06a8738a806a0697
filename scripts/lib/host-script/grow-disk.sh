# Grows a guest's disk, for update-guest.sh.
#
# "pct resize" writes the new size before it grows the file system, and only warns if that fails. So /etc/pve/quorate/resizes/VMID has a line "VOLUME: SIZE" from
# before the resize until the file system has grown. The deployer reports such a volume, and tries again (proxmox/guests/unapplied/unfinished-resizes.ts).

# $1 disk, $2 the requested size. "pct resize", "qm disk resize" and "pvesh set" exit 0 if their task fails.
grow_disk() {
  record_resize "$1" "$2" || return 1
  run_guest_command resize resize "$1" "$2" || return 1
  # The output of a task goes to stdout.
  resize_output=$(grep -h "Failed to update the container's filesystem" "$T/guest.out" "$T/err" | tr -d '\r')
  [ -z "$resize_output" ] || {
    printf 'the file system on %s of guest %s did not grow to %s: %s\n' "$1" "$guest_id" "$2" "$resize_output" >"$T/err"
    return 1
  }
  if has_disk_size "$1" "$2"; then
    record_resize "$1" ''
    return
  fi
  resize_output=$(tail -n 2 "$T/err")
  # qm leaves an outdated size in the configuration if the volume is large enough already.
  [ "$guest_tool" = qm ] && set_drive_again "$1" && has_disk_size "$1" "$2" && return
  printf '%s of guest %s did not grow to %s: %s\n' "$1" "$guest_id" "$2" "$resize_output" >"$T/err"
  return 1
}

# $1 disk, $2 the requested size, or empty once the file system has grown. Fails with the error in $T/err.
record_resize() {
  [ "$guest_tool" = pct ] || return 0
  resize_volume=$(awk -v "disk=$1:" "$guest_properties$guest_hardware"'/^\[/ { exit } $1 == disk { print main_property($2, "volume") }' "$guest_at")
  # A subvolume only has a quota.
  case $resize_volume in *[:/]subvol-*) return 0 ;; esac
  resize_record=$R/etc/pve/quorate/resizes/$guest_id
  resize_lines=$(
    # An earlier line stays until the file system has grown, because this resize may fail before the volume grows.
    [ ! -f "$resize_record" ] || awk -v "volume=$resize_volume:" -v "size=$2" '$1 != volume || size != ""' "$resize_record"
    [ -z "$2" ] || grep -qsF "$resize_volume: " "$resize_record" || printf '%s: %s\n' "$resize_volume" "$2"
  )
  if [ -n "$resize_lines" ]; then write_cluster_record "resizes/$guest_id" "$resize_lines"; else rm -f "$resize_record"; fi 2>"$T/err"
}

# $1 disk, $2 its minimum size.
has_disk_size() {
  awk -v "disk=$1:" -v "wanted=$2" "$guest_properties"'
    /^\[/ { exit }
    $1 == disk { has_grown = mebibytes(property($0, "size")) >= mebibytes(wanted) }
    END { exit !has_grown }' "$guest_at"
}
