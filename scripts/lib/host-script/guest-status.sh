# Whether a guest exists, and how far its creation has got.

# $1 VMID. Prints one record: the guest's marker (see create-guest.sh), its node, tool, name and lock, and the status of its creation here. Prints nothing if
# /etc/pve is not mounted.
show_guest() {
  check_pmxcfs_mounted 2>/dev/null || return 0
  find_guest_by_vmid "$1"
  marker_state=- marker_name=-
  { read -r marker_state marker_name <"$R/etc/pve/quorate/guests/$1"; } 2>/dev/null
  read_creation_status "$1"
  record guest "$1" "${marker_state:--}" "${marker_name:--}" "$guest_owner" "$guest_kind" "$guest_name" "$guest_lock" "$creation_status"
}

# Reports guests on this node that have a marker but are not in the input, because they may have been removed from the lab.
show_unqueried_guests() {
  set +f
  for marker_file in "$R/etc/pve/quorate/guests/"*; do
    set -f
    marker_id=${marker_file##*/}
    case $marker_id in *[!0-9]*) continue ;; esac
    ! has_line "guest$TAB$marker_id" "$NL$input$NL" || continue
    find_guest_by_vmid "$marker_id"
    [ -z "$guest_at" ] || ! is_local_guest "$guest_at" || show_guest "$marker_id"
  done
  set -f
}

# Reports the records of relocations.sh.
show_relocations() {
  set +f
  set -- "$R/etc/pve/quorate/relocations/"*
  set -f
  for relocation_file; do
    case ${relocation_file##*/} in *[!0-9]*) continue ;; esac
    { IFS=' ' read -r relocation_kind relocation_names <"$relocation_file"; } 2>/dev/null || continue
    record relocation "${relocation_file##*/}" "${relocation_kind:-stay}" "${relocation_names:--}"
  done
}

# Reports the records of recovery.sh, each with the node that has the guest.
show_recoveries() {
  set +f
  set -- "$R/etc/pve/quorate/recovery/"*
  set -f
  for recovery_file; do
    case ${recovery_file##*/} in *[!0-9]*) continue ;; esac
    { IFS=$TAB read -r recovery_text _ <"$recovery_file"; } 2>/dev/null || recovery_text=-
    find_guest_by_vmid "${recovery_file##*/}"
    record recovery "${recovery_file##*/}" "$guest_owner" "${recovery_text:--}"
  done
}

# Reports the first line of each record of guest-files.sh.
show_guest_files() {
  set +f
  set -- "$R/etc/pve/quorate/files/"*
  set -f
  for files_record; do
    case ${files_record##*/} in *[!0-9]*) continue ;; esac
    { IFS=$TAB read -r files_line _ <"$files_record"; } 2>/dev/null || files_line=-
    record guest-files "${files_record##*/}" "${files_line:--}"
  done
}

# $1 VMID. Sets creation_status to none, running, broken, or the exit code.
read_creation_status() {
  read_begun_job_status "quorate-make-$1" "$S/making/$1"
  creation_status=$job_status
}
