# Whether a guest exists, and how far its creation has got.
#
# The files that every guest has are read by awk. The shell reads single bytes, and each read is a request to pmxcfs, which disables the kernel's cache.

# $1 … VMIDs. Prints one record for each: the guest's marker (see create-guest.sh), its node, tool, name and lock, the status of its creation here, the settings
# that have its MAC addresses and UUID, and those of the last deployment (guest-files.sh). Prints nothing if /etc/pve is not mounted.
show_guest() { show_selected_guests all "$@"; }

# Reports the guests that have a marker but are not in the input, because they may have been removed from the lab. Leaves out those on other nodes, and those
# that are both released and destroyed.
show_unqueried_guests() {
  set --
  set +f
  for marker_file in "$R/etc/pve/quorate/guests/"*; do
    marker_id=${marker_file##*/}
    case $marker_id in *[!0-9]*) continue ;; esac
    has_line "guest$TAB$marker_id" "$NL$input$NL" || set -- "$@" "$marker_id"
  done
  set -f
  show_selected_guests own "$@"
}

# $1 all, or own for the guests of show_unqueried_guests. Then VMIDs.
show_selected_guests() {
  { [ $# -gt 1 ] && check_pmxcfs_mounted 2>/dev/null; } || return 0
  guest_selection=$1 guest_lines='' own_node=''
  shift
  for guest_number; do
    read_creation_status "$guest_number"
    guest_lines=$guest_lines$guest_number$TAB$creation_status$NL
  done
  { IFS=. read -r own_node _ <"$R/etc/hostname"; } 2>/dev/null

  set +f
  set -- "$R"/etc/pve/nodes/*/lxc/*.conf "$R"/etc/pve/nodes/*/qemu-server/*.conf
  set -f
  guest_lines=$(printf %s "$guest_lines" | awk -F "$TAB" -v "selection=$guest_selection" -v "own_node=$own_node" -v "records=$R/etc/pve/quorate" "$guest_records" "$@") ||
    refuse state 'cannot read the configurations of the guests'
  IFS=$NL
  for guest_line in $guest_lines; do with_fields "$guest_line" record_guest; done
  unset IFS
}

record_guest() { record guest "$1" "$2" "$3" "$4" "$5" "$6" "$7" "$8" "$9" "${10}"; }

# The arguments are the paths of all configurations. Each line of input has a VMID and the status of its creation.
# shellcheck disable=SC2016 # awk's own variables
guest_records='
function first_line(path,  line) {
  if ((getline line <path) <= 0) line = ""
  close(path)
  return line
}
function or_dash(text) { return text == "" ? "-" : text }
function read_config(path,  line, value) {
  while ((getline line <path) > 0 && line !~ /^\[/) {
    value = substr(line, index(line, ": ") + 2)
    if (line ~ /^(hostname|name): /) name = value ~ /[^A-Za-z0-9.-]/ ? "" : value
    else if (line ~ /^lock: /) lock = value
    else if (line ~ /^(net[0-9].*|smbios1): / && line !~ /\t/) identifiers = identifiers "," value
  }
  close(path)
}
function read_recorded_identifiers(path,  line) {
  if (!match(line = first_line(path), /"identity":\[[^]\t]*/)) return ""
  return substr(line, RSTART + 12, RLENGTH - 12)
}
BEGIN {
  for (i = 1; i < ARGC; i++) {
    count = split(ARGV[i], parts, "/")
    file = parts[count]
    config[file] = ARGV[i]
    owner[file] = parts[count - 2]
    tool[file] = parts[count - 1] == "lxc" ? "pct" : "qm"
  }
  ARGC = 1
}
{
  file = $1 ".conf"
  exists = file in config
  split(first_line(records "/guests/" $1), marker, " ")
  if (selection == "own" && (exists ? owner[file] != own_node : marker[1] == "" || marker[1] == "released")) next
  name = lock = identifiers = recorded = ""
  if (exists) {
    read_config(config[file])
    recorded = read_recorded_identifiers(records "/volumes/" $1)
  }
  printf "%s\t%s\t%s\t%s\t%s\t", $1, or_dash(marker[1]), or_dash(marker[2]), or_dash(owner[file]), or_dash(tool[file])
  printf "%s\t%s\t%s\t%s\t%s\n", or_dash(name), or_dash(lock), $2, or_dash(identifiers), or_dash(recorded)
}'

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
  [ -e "$1" ] || return 0
  files_lines=$(awk 'BEGIN {
    for (i = 1; i < ARGC; i++) {
      if (!match(ARGV[i], /\/[0-9]+$/)) continue
      if ((getline line <ARGV[i]) <= 0) line = ""
      close(ARGV[i])
      sub(/\t.*/, "", line)
      printf "%s\t%s\n", substr(ARGV[i], RSTART + 1), line == "" ? "-" : line
    }
  }' "$@" </dev/null) || refuse state 'cannot read /etc/pve/quorate/files'
  IFS=$NL
  for files_line in $files_lines; do record guest-files "${files_line%%"$TAB"*}" "${files_line#*"$TAB"}"; done
  unset IFS
}

# $1 VMID. Sets creation_status to none, running, broken, or the exit code.
read_creation_status() {
  read_begun_job_status "quorate-make-$1" "$S/making/$1"
  creation_status=$job_status
}
