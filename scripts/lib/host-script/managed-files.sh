# Three state files describe this host: "files" lists the managed files, manifest.json is the deployer's description of them, and "deployed" names the commit.
# Each has a backup in $S/copy, in case a power cut, a full disk or a bad sector destroys the original.

# $1 one of the three names. Sets state_file to the original, or to the backup if the original has the wrong checksum. The exception is an original that was
# written by an older quorate, which keeps no backups. In that case "deployed" has other content too, or "files" is a valid list with other hashes.
find_state_file() {
  state_file=$S/$1
  [ -f "$S/copy/sums" ] || return 0
  if [ -z "$checksum_errors" ]; then
    checksum_errors=$NL$(cd "$S" && sha256sum --check --quiet --strict copy/sums 2>/dev/null)
    if has_bad_checksum deployed && ! is_truncated deployed; then checksum_errors=$NL; fi
  fi
  has_bad_checksum "$1" && [ -f "$S/copy/$1" ] || return 0
  if [ "$1" != files ] || is_truncated files || ! is_file_list_valid; then state_file=$S/copy/$1; fi
}
checksum_errors=

has_bad_checksum() {
  case $checksum_errors in *"$NL$1: FAILED"*) ;; *) return 1 ;; esac
}

# $1 name. Whether the original is missing or a prefix of its backup. NUL bytes are ignored, because a disk may fill lost blocks with them.
is_truncated() {
  case $({ [ ! -f "$S/$1" ] || tr -d '\000' <"$S/$1"; } | cmp - "$S/copy/$1" 2>&1) in
  '' | 'cmp: EOF on -'*) ;;
  *) return 1 ;;
  esac
}

is_file_list_valid() {
  ! grep -qv "^/[^$TAB]*\(${TAB}[^$TAB][^$TAB]*\)\{5\}$" "$S/files"
}

# Needs the state lock. Restores corrupt state files from their backups, and creates the backups if there are none.
repair_state_files() {
  for each in files manifest.json deployed; do
    find_state_file "$each"
    [ "$state_file" = "$S/$each" ] || write_atomically "$S/$each" <"$state_file" || refuse state "cannot repair the damaged file /var/lib/quorate/$each"
  done
  checksum_errors=
  [ -f "$S/copy/sums" ] || [ ! -f "$S/deployed" ] || back_up_state_files
}

# Needs the state lock. If the backup cannot be written it is removed, because a stale one would override the newer original.
back_up_state_files() {
  rm -rf "$S/copy/sums" "$S/copy"
  (
    mkdir "$S/copy" && cd "$S" && cp files manifest.json deployed copy && sha256sum files manifest.json deployed >copy/sums.tmp && cd copy &&
      sync files manifest.json deployed sums.tmp && mv sums.tmp sums && sync .
  ) 2>/dev/null || rm -rf "$S/copy"
}

# Sets managed_files to the content of "files", and IFS to a newline for a loop over it. The caller resets IFS.
read_managed_files() {
  managed_files=
  find_state_file files
  [ ! -f "$state_file" ] || managed_files=$(cat "$state_file") || refuse state '/var/lib/quorate/files cannot be read'
  IFS=$NL
  for line in $managed_files; do
    case $line in
    /*"$TAB"?*"$TAB"?*"$TAB"?*"$TAB"?*"$TAB"?*) ;;
    *) refuse state '/var/lib/quorate/files is damaged and has no backup: run "rm -rf /var/lib/quorate/copy /var/lib/quorate/files" as root and deploy with --adopt, which saves files that differ from the lab in /var/lib/quorate/adopted' ;;
    esac
  done
}
