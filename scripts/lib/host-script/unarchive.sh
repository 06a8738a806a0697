# Restores files and storages from a node's backup, unless the node has them.

# Input: file PATH MODE CONTENT | storage ID - SECTION. The last field is in base64, or "-" if it is empty.
verb_unarchive() {
  check_fence
  ensure_temp_dir
  check_pmxcfs_mounted 2>/dev/null || refuse pmxcfs '/etc/pve is not mounted'
  while IFS=$TAB read -r archived_kind archived_name archived_mode archived_text; do
    printf '%s' "${archived_text#-}" | base64 -d >"$T/archived" || refuse input "cannot decode $archived_name"
    case $archived_kind in
    file) add_archived_file "$R$archived_name" ;;
    *) add_archived_storage ;;
    esac </dev/null
  done
}

# $1 path.
add_archived_file() {
  [ ! -e "$1" ] || return 0
  # pmxcfs derives the mode from the path.
  { (umask 022 && mkdir -p "${1%/*}") && cp "$T/archived" "$1.new" && { [ "${1#"$R/etc/pve/"}" != "$1" ] || chmod "$archived_mode" "$1.new"; } && mv "$1.new" "$1"; } 2>"$T/err" ||
    refuse state "cannot write $archived_name: $(print_excerpt "$T/err")"
  record added file "$archived_name"
}

add_archived_storage() {
  open_storage_config
  if ! has_storage "$archived_name"; then
    append_storage "$T/archived"
    record added storage "$archived_name"
  fi
  close_storage_config
}
