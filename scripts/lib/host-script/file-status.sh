# The hash, mode and owner of a file.

# $1 file. Sets `content` to its SHA-256, to "absent", or to "other" if it is not a regular file. Fails with an empty `content` if it cannot be read.
hash_file() {
  content=other
  if [ -L "$1" ]; then
    return 0
  elif [ -f "$1" ]; then
    content=
    content_sum=$(sha256sum <"$1") && content=${content_sum%% *}
  elif [ ! -e "$1" ] || is_empty_folder "$1"; then
    content=absent
  fi
}

# $1 path. A folder gives way to a file of the lab if it has no file below it, and nobody has given it an owner or a mode. Docker creates such a folder for a
# mounted file that is missing.
is_empty_folder() { [ -d "$1" ] && [ ! -L "$1" ] && [ -z "$(find "$1" \( ! -type d -o ! -uid "$own_uid" -o ! -perm 755 \) -print -quit 2>&1)" ]; }

# $1 file, $2 the expected result of hash_file.
has_hash() {
  hash_file "$1" && [ "$content" = "$2" ]
}

# $1 file, $2 a recorded hash. Whether that is "link:TARGET", and the file is a symbolic link with this target.
is_recorded_link() {
  [ -L "$1" ] && [ "link:$(readlink "$1")" = "$2" ]
}

ACCESS_FORMAT='%a %U:%G:%u:%g'

# $1 file. Sets `access` to its mode and owner, such as "0644 root:root". Only root can change owners, so on a simulated host without root every file counts as
# root's.
read_access() {
  access=$(stat -c "$ACCESS_FORMAT" "$1") || return 1
  format_access "${access%% *}" "${access#* }"
}

# The two words of ACCESS_FORMAT. Sets `access`, which has a number where the host has no name, and access_ids, such as "1000:1000".
format_access() {
  access_mode=$1
  while [ "${#access_mode}" -lt 4 ]; do access_mode=0$access_mode; done
  [ "$AM_ROOT" = yes ] || set -- "$1" root:root:0:0
  access_ids=${2#*:*:} access_user=${2%%:*} access_group=${2#*:}
  access_group=${access_group%%:*}
  [ "$access_user" != UNKNOWN ] || access_user=${access_ids%:*}
  [ "$access_group" != UNKNOWN ] || access_group=${access_ids#*:}
  access="$access_mode $access_user:$access_group"
}

# $1 mode, $2 owner, by name or number. Whether the file that `access` describes has them.
has_access() {
  case "$1 $2" in
  "$access" | "$access_mode $access_ids" | "$access_mode $access_user:${access_ids#*:}" | "$access_mode ${access_ids%:*}:$access_group") ;;
  *) return 1 ;;
  esac
}

# $1 file. Sets `access` from the next line of `accesses`, and consumes that line. Fails if the line is about another file.
next_cached_access() {
  known=${accesses%%"$NL"*}
  [ "${known% * *}" = "$1" ] || return 1
  accesses=${accesses#*"$NL"}
  known=${known#"$1 "}
  format_access "${known% *}" "${known#* }"
}

# $1 file, $2 its expected hash, $3 the list, by default "expected". Queues the file for one later "sha256sum --check". A failed write is refused, because the
# file would go unchecked.
expect_hash() {
  printf '%s  %s\n' "$2" "$1" 2>/dev/null >>"$T/${3:-expected}" || refuse state 'cannot write the list of files to check (is /run full?)'
}

# $1 file, $2 its expected hash. Sets `found` to that file, or if it is corrupt to any other saved file with that hash. Fails if there is none.
find_file_by_hash() {
  found=$1
  ! has_hash "$found" "$2" || return 0
  set +f
  found=$(sha256sum -- "$S"/generations/*/old/* "$S"/generations/*/new/* "$S"/adopted/* 2>/dev/null | grep "^$2  " | head -n 1)
  set -f
  found=${found#*  }
  [ -n "$found" ]
}
