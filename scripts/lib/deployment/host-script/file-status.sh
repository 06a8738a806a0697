# The hash, mode and owner of a file.

# Sets `content`: a file's sha256, "absent", or "other" for what is no regular file; empty, and fails, where it cannot be read.
hash_file() {
  content=other
  if [ -L "$1" ]; then
    return 0
  elif [ -f "$1" ]; then
    content=
    content_sum=$(sha256sum <"$1") && content=${content_sum%% *}
  elif [ ! -e "$1" ]; then
    content=absent
  fi
}

# $1 file, $2 the content that it should have.
has_hash() {
  hash_file "$1" && [ "$content" = "$2" ]
}

# Sets `access`: mode and owner, "0644 root:root". Only root can give files away: an embedded node without root owns them all, and is asked
# for no more.
read_access() {
  access=$(stat -c '%a %U:%G' "$1") || return 1
  format_access "${access%% *}" "${access#* }"
}

# $1 mode as stat prints it, $2 owner.
format_access() {
  access_mode=$1
  while [ "${#access_mode}" -lt 4 ]; do access_mode=0$access_mode; done
  if [ "$AM_ROOT" = yes ]; then access="$access_mode $2"; else access="$access_mode root:root"; fi
}

# $1 file: sets `access` to its mode and owner, as they were gathered. Fails where what comes next is about another file.
next_cached_access() {
  known=${accesses%%"$NL"*}
  [ "${known% * *}" = "$1" ] || return 1
  accesses=${accesses#*"$NL"}
  known=${known#"$1 "}
  format_access "${known% *}" "${known#* }"
}

# $1 file, $2 its sum, $3 the list that it comes on, where it is another one. What is not noted would pass unseen.
expect_hash() {
  printf '%s  %s\n' "$2" "$1" 2>/dev/null >>"$T/${3:-expected}" || refuse state 'what has to be looked at cannot be noted: there may be no room in /run'
}

# $1 file, $2 the content that it should have: sets found to it, or, where it is damaged, to any other that is kept here with these bytes. Fails where
# nobody has them.
find_file_by_hash() {
  found=$1
  ! has_hash "$found" "$2" || return 0
  set +f
  found=$(sha256sum -- "$S"/generations/*/old/* "$S"/generations/*/new/* "$S"/adopted/* 2>/dev/null | grep "^$2  " | head -n 1)
  set -f
  found=${found#*  }
  [ -n "$found" ]
}
