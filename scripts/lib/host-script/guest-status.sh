# Whether a guest exists, and how far its creation has got.

# $1 VMID. Prints one record: the guest's marker (see create-guest.sh), its node, tool, name and lock, the status of its creation here, and its
# identifiers. Prints nothing if /etc/pve is not mounted.
show_guest() {
  check_pmxcfs_mounted 2>/dev/null || return 0
  find_guest_by_vmid "$1"
  marker_state=- marker_name=-
  { read -r marker_state marker_name <"$R/etc/pve/quorate/guests/$1"; } 2>/dev/null
  read_creation_status "$1"
  read_guest_identifiers "$1"
  record guest "$1" "${marker_state:--}" "${marker_name:--}" "$guest_owner" "$guest_kind" "$guest_name" "$guest_lock" "$creation_status" "${guest_identifiers:--}" "${recorded_identifiers:--}"
}

# $1 VMID of the guest at guest_at. Sets guest_identifiers to the settings that have its MAC addresses and UUID, and recorded_identifiers to those of the last
# deployment (guest-files.sh). Starts no process.
read_guest_identifiers() {
  guest_identifiers='' recorded_identifiers=''
  [ -n "$guest_at" ] || return 0
  while IFS= read -r guest_line; do
    case $guest_line in
    '['*) break ;;
    *"$TAB"*) ;;
    net[0-9]*': '* | 'smbios1: '*) guest_identifiers=$guest_identifiers,${guest_line#*: } ;;
    esac
  done <"$guest_at"
  { IFS=$TAB read -r volume_record _ <"$R/etc/pve/quorate/volumes/$1"; } 2>/dev/null || return 0
  case $volume_record in *'"identity":['*)
    recorded_identifiers=${volume_record#*'"identity":['}
    recorded_identifiers=${recorded_identifiers%%]*}
    ;;
  esac
}

# Reports the guests that have a marker but are not in the input, because they may have been removed from the lab. Leaves out those on other nodes, and those
# that are both released and destroyed.
show_unqueried_guests() {
  set +f
  for marker_file in "$R/etc/pve/quorate/guests/"*; do
    set -f
    marker_id=${marker_file##*/}
    case $marker_id in *[!0-9]*) continue ;; esac
    ! has_line "guest$TAB$marker_id" "$NL$input$NL" || continue
    find_guest_by_vmid "$marker_id"
    if [ -n "$guest_at" ]; then
      ! is_local_guest "$guest_at" || show_guest "$marker_id"
    elif { read -r marker_state _ <"$marker_file"; } 2>/dev/null && [ "$marker_state" != released ]; then
      show_guest "$marker_id"
    fi
  done
  set -f
}

# Reports the creations that are running on this node. One that is still downloading has no marker yet.
show_running_creations() {
  set +f
  set -- "$S/making/"*
  set -f
  for creation_file; do
    case ${creation_file##*/} in *[!0-9]*) continue ;; esac
    read_creation_status "${creation_file##*/}"
    [ "$creation_status" != running ] || record creating "${creation_file##*/}"
  done
}

# Reports the records of relocations.sh.
show_relocations() {
  set +f
  set -- "$R/etc/pve/quorate/relocations/"*
  set -f
  for relocation_file; do
    case ${relocation_file##*/} in *[!0-9]*) continue ;; esac
    { IFS=' ' read -r relocation_kind relocation_names relocation_slot _ <"$relocation_file"; } 2>/dev/null || continue
    record relocation "${relocation_file##*/}" "${relocation_kind:-stay}" "${relocation_names:--}" "${relocation_slot:--}"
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

# Reports the records of destroyed guests, each with the node, the name and the marker of the guest that has its VMID now.
show_destructions() {
  set +f
  set -- "$R/etc/pve/quorate/destroyed/"*
  set -f
  for destruction_file; do
    case ${destruction_file##*/} in *[!0-9]*) continue ;; esac
    { IFS=$TAB read -r destruction_text _ <"$destruction_file"; } 2>/dev/null || destruction_text=-
    { IFS=' ' read -r destruction_marker _ <"$R/etc/pve/quorate/guests/${destruction_file##*/}"; } 2>/dev/null || destruction_marker=-
    find_guest_by_vmid "${destruction_file##*/}"
    record destruction "${destruction_file##*/}" "$guest_owner" "$guest_name" "${destruction_marker:--}" "${destruction_text:--}"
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
