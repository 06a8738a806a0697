# Reports the state of files, and answers the other queries that "inspect" and "look" share.

# Input as for verb_inspect. Reports only what the input asks for. The deployer calls it right before staging.
verb_look() {
  record root "${R:-/}"
  show_files asked
  answer_queries
}

# $1 all or asked. Reports the paths in the input, and whether managed files have drifted: all of them, or only those in the input. It avoids a search loop per
# file, because a host may have hundreds.
show_files() {
  asked=$NL order='' written=$NL
  IFS=$NL
  for line in $input; do
    case $line in path"$TAB"*) asked=$asked${line#path"$TAB"}$NL ;; esac
  done
  read_managed_files
  for line in $managed_files; do
    path=${line%%"$TAB"*}
    if [ "$1" = all ] || has_line "$path" "$asked"; then order=$order$line$NL written=$written$path$NL; fi
  done
  for path in $asked; do has_line "$path" "$written" || order=$order$path$NL; done
  write_listed_guest_views || refuse state "cannot process the guest configurations (is /run full?)"
  cache_file_status
  for line in $order; do
    IFS=$TAB
    # shellcheck disable=SC2086
    set -- $line
    unset IFS
    path=$1
    read_file_status "$path"
    ! has_line "$path" "$asked" || show_path
    if [ $# -eq 1 ]; then show_if_packaged; else show_managed "$@"; fi
  done
  unset IFS
}

# $1 path. Sets resolved_path to the file to read, which for a guest's configuration is its view.
resolve_path() {
  resolved_path=$R$1
  is_guest_config "$1" || return 0
  [ -f "$T/guests/${1##*/}" ] || ! find_guest_by_path "$1" || write_guest_views "$1"
  resolved_path=$T/guests/${1##*/}
}

# Fills `sums` and `accesses` for the paths in `order`, for read_file_status. That takes two processes instead of two per file.
cache_file_status() {
  set --
  for line in $order; do
    resolve_path "${line%%"$TAB"*}"
    path=$resolved_path
    # sha256sum would escape the name.
    case $path in *\\*) continue ;; esac
    [ -L "$path" ] || [ ! -f "$path" ] || set -- "$@" "$path"
  done
  sums='' accesses=''
  [ $# -eq 0 ] || { sums=$(sha256sum -- "$@") && accesses=$(stat -c "%n $ACCESS_FORMAT" -- "$@"); }
}

# $1 path. Sets seen_content like hash_file, and seen_access like read_access, or to empty if it is not a regular file. Uses the next cached entry if that is
# for this path, and otherwise reads the file.
read_file_status() {
  seen_access=
  resolve_path "$1"
  if [ -L "$resolved_path" ] || [ ! -f "$resolved_path" ]; then
    hash_file "$resolved_path"
    seen_content=$content
  elif seen_content=${sums%% *} && [ "${sums%%"$NL"*}" = "$seen_content  $resolved_path" ] && next_cached_access "$resolved_path"; then
    sums=${sums#*"$NL"}
    seen_access=$access
  else
    hash_file "$resolved_path"
    seen_content=$content
    ! read_access "$resolved_path" || seen_access=$access
  fi
}

# $1 path, $2 mode, $3 owner, $4 store, $5 render hash, $6 hash as deployed. Compares them with the last result of read_file_status. Mode and owner are ignored
# on pmxcfs, which sets them itself.
show_managed() {
  if [ "$seen_content" = absent ]; then
    intact=missing
  elif is_recorded_link "$resolved_path" "$6"; then
    intact=yes
  elif [ "$seen_content" != "$6" ]; then
    intact=edited
  elif [ "$4" != pmxcfs ] && { [ -z "$seen_access" ] || ! has_access "$2" "$3"; }; then
    intact=mode
  else
    intact=yes
  fi
  if [ "$intact" != yes ] && has_line "$1$TAB$seen_content" "$pending_files"; then intact=pending; fi
  record managed "$1" "$2" "$3" "$4" "$5" "$intact"
  case $1 in */systemd/system/*) show_if_overridden "$1" ;; esac
}
pending_files=$NL

# $1 a managed file. Reports its unit if that would still be defined without the file.
show_if_overridden() {
  unit_name=${1##*/} unit_template=${1##*/}
  case $unit_name in *@*) unit_template=${unit_name%%@*}@.${unit_name##*.} ;; esac
  for unit_folder in /usr/lib/systemd/system /lib/systemd/system /usr/local/lib/systemd/system /etc/systemd/system /run/systemd/generator /etc/init.d; do
    [ "$unit_folder" != /etc/init.d ] || unit_name=${unit_name%.service}
    for unit_file in "$unit_name" "$unit_template"; do
      # shellcheck disable=SC3013 # dash has -ef
      if [ -f "$R$unit_folder/$unit_file" ] && ! [ "$R$unit_folder/$unit_file" -ef "$R$1" ]; then
        record packaged-unit "${1##*/}"
        return
      fi
    done
  done
}

show_if_packaged() {
  case $seen_access:$path in :* | *:/etc/pve/*) return 0 ;; esac
  ! is_packaged_content "$resolved_path" "$path" || record packaged "$path"
}

show_path() {
  case $seen_content in
  absent | other) record path "$path" "$seen_content" ;;
  *)
    case $seen_access:${access_ids-} in :* | *:0:0) shown_ids=- ;; *) shown_ids=$access_ids ;; esac
    record path "$path" "$seen_content" "${seen_access% *}" "${seen_access#* }" "$shown_ids"
    ;;
  esac
  [ ! -L "$resolved_path" ] || record symlink "$path" "$(readlink -n "$resolved_path" | base64 -w0)"
}

# Answers the input lines other than "path".
answer_queries() {
  [ ! -e "$packages/begun" ] || record half-installed
  if { IFS= read -r line <"$packages/ended"; } 2>/dev/null && [ "$line" != 'install 0' ]; then record install-failed; fi
  set --
  IFS=$NL
  for line in $input; do
    case $line in
    path"$TAB"*) ;;
    guest"$TAB"*) set -- "$@" "${line#*"$TAB"}" ;;
    *) with_fields "$line" answer_query ;;
    esac
  done
  unset IFS
  show_guest "$@"
}

answer_query() {
  case $1 in
  need)
    case $2 in dpkg:*) has_package "${2#dpkg:}" ;; *) [ -e "$R$2" ] ;; esac || {
      record missing "$2"
      # This uses the existing package lists. An installation updates them first.
      [ $# -eq 2 ] || apt-cache show "$3" >/dev/null 2>&1 </dev/null || record unavailable "$3"
    }
    ;;
  serial)
    read_serial "$R$2" "$3"
    record serial "$2" "$serial_found"
    ;;
  key)
    select_key "$2"
    show_key
    ;;
  account) getent passwd "$2" >/dev/null 2>&1 </dev/null || record no-account "$2" ;;
  folder) show_folder "$2" "$3" ;;
  unit) show_boot_unit "$2" ;;
  text) show_text "$2" ;;
  repository) show_repository "$2" ;;
  *) refuse input 'the supported queries are path, text, need, serial, key and guest' ;;
  esac
}

# $1 path of a co-managed file. Reports its content.
show_text() {
  text_bytes=
  resolve_path "$1"
  [ -L "$resolved_path" ] || [ ! -f "$resolved_path" ] || text_bytes=$(base64 -w0 <"$resolved_path") || refuse state "$1 cannot be read"
  record text "$1" "${text_bytes:--}"
}
