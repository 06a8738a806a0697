# What is known of this host is in three files: "files" lists those that are managed, manifest.json is what the deployer wrote down of them, and "deployed"
# names the commit. Each is kept twice, for a power cut, a full disk or a bad sector takes one of the two.

# $1 one of them: sets known_at to where it can be read. Where it is not what was written there the copy counts, unless a version of quorate that knows of no
# copies has written since: then "deployed" is another one, too, or "files" has other sums under the same names.
find_state_file() {
  known_at=$S/$1
  [ -f "$S/copy/sums" ] || return 0
  if [ -z "$odd_known" ]; then
    odd_known=$NL$(cd "$S" && sha256sum --check --quiet --strict copy/sums 2>/dev/null)
    if has_bad_checksum deployed && ! is_truncated deployed; then odd_known=$NL; fi
  fi
  has_bad_checksum "$1" && [ -f "$S/copy/$1" ] || return 0
  if [ "$1" != files ] || is_truncated files || ! is_file_list_valid; then known_at=$S/copy/$1; fi
}
odd_known=

has_bad_checksum() {
  case $odd_known in *"$NL$1: FAILED"*) ;; *) return 1 ;; esac
}

# $1 name. A disk may fill what it has lost with zeros.
is_truncated() {
  case $({ [ ! -f "$S/$1" ] || tr -d '\000' <"$S/$1"; } | cmp - "$S/copy/$1" 2>&1) in
  '' | 'cmp: EOF on -'*) ;;
  *) return 1 ;;
  esac
}

is_file_list_valid() {
  ! grep -qv "^/[^$TAB]*\(${TAB}[^$TAB][^$TAB]*\)\{5\}$" "$S/files"
}

# With the lock: what is damaged is written anew from its copy, and what has no copy yet gets one.
repair_state_files() {
  for each in files manifest.json deployed; do
    find_state_file "$each"
    [ "$known_at" = "$S/$each" ] || write_atomically "$S/$each" <"$known_at" || refuse state "cannot write /var/lib/quorate/$each anew, which is damaged"
  done
  odd_known=
  [ -f "$S/copy/sums" ] || [ ! -f "$S/deployed" ] || back_up_state_files
}

# With the lock. An old copy would be taken for the newer one: where it cannot be written there is none.
back_up_state_files() {
  rm -rf "$S/copy/sums" "$S/copy"
  (
    mkdir "$S/copy" && cd "$S" && cp files manifest.json deployed copy && sha256sum files manifest.json deployed >copy/sums.tmp && cd copy &&
      sync files manifest.json deployed sums.tmp && mv sums.tmp sums && sync .
  ) 2>/dev/null || rm -rf "$S/copy"
}

# The same for the list of managed files: sets `table`.
read_managed_files() {
  table=
  find_state_file files
  [ ! -f "$known_at" ] || table=$(cat "$known_at") || refuse state '/var/lib/quorate/files cannot be read'
  IFS=$NL
  for line in $table; do
    case $line in
    /*"$TAB"?*"$TAB"?*"$TAB"?*"$TAB"?*"$TAB"?*) ;;
    *) refuse state '/var/lib/quorate/files is damaged, and has no copy: remove it, and deploy with --adopt, which keeps what differs from the lab in /var/lib/quorate/adopted' ;;
    esac
  done
}
