# Reports the state of files, and answers the other queries that "inspect" and "look" share.

# Input: path P. The same about these files only, for the moment before they are staged.
verb_look() {
  record root "${R:-/}"
  show_files asked
  answer_queries
}

# What the files are that the input asks for, and whether those that we wrote are as they were written: all of them, or ($1 asked) the ones asked for.
# A host may have hundreds, so none is looked for line by line.
show_files() {
  asked=$NL order='' written=$NL
  IFS=$NL
  for line in $input; do
    case $line in path"$TAB"*) asked=$asked${line#path"$TAB"}$NL ;; esac
  done
  read_managed_files
  for line in $table; do
    path=${line%%"$TAB"*}
    if [ "$1" = all ] || has_line "$path" "$asked"; then order=$order$line$NL written=$written$path$NL; fi
  done
  for path in $asked; do has_line "$path" "$written" || order=$order$path$NL; done
  write_listed_guest_views || refuse state "the definitions of guests cannot be looked through (is /run full?)"
  cache_file_status
  for line in $order; do
    IFS=$TAB
    # shellcheck disable=SC2086
    set -- $line
    unset IFS
    path=$1
    read_file_status "$path"
    ! has_line "$path" "$asked" || show_path
    [ $# -eq 1 ] || show_managed "$@"
  done
  unset IFS
}

# $1 path: sets place_at to where what it says can be read.
resolve_path() {
  place_at=$R$1
  is_guest_config "$1" || return 0
  [ -f "$T/guests/${1##*/}" ] || ! find_guest_by_path "$1" || write_guest_views "$1"
  place_at=$T/guests/${1##*/}
}

# What `see` is going to be asked, in `order`. Two programs work it out, instead of two per file.
cache_file_status() {
  set --
  for line in $order; do
    resolve_path "${line%%"$TAB"*}"
    path=$place_at
    [ -L "$path" ] || [ ! -f "$path" ] || set -- "$@" "$path"
  done
  sums='' accesses=''
  [ $# -eq 0 ] || { sums=$(sha256sum -- "$@") && accesses=$(stat -c '%n %a %U:%G' -- "$@"); }
}

# $1 path: sets seen_content, as hash_file tells it, and seen_access, as read_access tells it, empty where there is no regular file. What was
# gathered counts where it is about this very path; else the file is looked at by itself.
read_file_status() {
  seen_access=
  resolve_path "$1"
  if [ -L "$place_at" ] || { [ -e "$place_at" ] && [ ! -f "$place_at" ]; }; then
    seen_content=other
  elif [ ! -e "$place_at" ]; then
    seen_content=absent
  elif seen_content=${sums%% *} && [ "${sums%%"$NL"*}" = "$seen_content  $place_at" ] && next_cached_access "$place_at"; then
    sums=${sums#*"$NL"}
    seen_access=$access
  else
    hash_file "$place_at"
    seen_content=$content
    ! read_access "$place_at" || seen_access=$access
  fi
}

# $1 path, $2 mode, $3 owner, $4 store, $5 render hash, $6 what it was written as, of the file that was seen last. pmxcfs decides mode and owner by itself.
show_managed() {
  if [ "$seen_content" = absent ]; then
    intact=missing
  elif [ "$seen_content" != "$6" ]; then
    intact=edited
  elif [ "$4" != pmxcfs ] && [ "$seen_access" != "$2 $3" ]; then
    intact=mode
  else
    intact=yes
  fi
  if [ "$intact" != yes ] && has_line "$1$TAB$seen_content" "$brought"; then intact=pending; fi
  record managed "$1" "$2" "$3" "$4" "$5" "$intact"
}
brought=$NL

show_path() {
  case $seen_content in
  absent | other) record path "$path" "$seen_content" ;;
  *) record path "$path" "$seen_content" "${seen_access% *}" "${seen_access#* }" ;;
  esac
}

# What the input asks for besides files.
answer_queries() {
  [ ! -e "$packages/begun" ] || record half-installed
  IFS=$NL
  for line in $input; do
    case $line in path"$TAB"*) ;; *) with_fields "$line" answer_query ;; esac
  done
  unset IFS
}

answer_query() {
  case $1 in
  need)
    [ -e "$R$2" ] || {
      record missing "$2"
      # From the lists that are here: an installation reads them anew.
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
  text) show_text "$2" ;;
  guest) show_guest "$2" ;;
  repository) show_repository "$2" ;;
  *) refuse input 'the questions are path, text, need, serial, key and guest' ;;
  esac
}

# $1 path of a file that others write too: its bytes.
show_text() {
  text_bytes=
  resolve_path "$1"
  [ -L "$place_at" ] || [ ! -f "$place_at" ] || text_bytes=$(base64 -w0 <"$place_at") || refuse state "$1 cannot be read"
  record text "$1" "${text_bytes:--}"
}
