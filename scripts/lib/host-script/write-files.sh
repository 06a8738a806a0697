# Writes one file of the plan atomically, for activation and rollback.

# Sets the temporary paths next to f_live. They start with a dot and end in "~", so that no daemon reads them.
#   new_temp        the new content, written by the step
#   replaced_temp   the file that the step replaced
#   rollback_temp   the old content, written by a rollback
#   displaced_temp  the file that a rollback replaced
set_temp_paths() {
  new_temp=${f_live%/*}/.quorate-${G##*/}-$f_index~
  rollback_temp=${new_temp%?}-back~
  replaced_temp=${new_temp%?}-was~
  displaced_temp=${new_temp%?}-off~
}

# $1 mode, $2 owner, $3 source, $4 target. Only root can set the owner.
copy_with_access() {
  copy_mode=$1 copy_owner=$2
  shift 2
  [ "$AM_ROOT" = no ] || set -- -o "${copy_owner%:*}" -g "${copy_owner#*:}" "$@"
  install -T -m "$copy_mode" "$@"
}

# Runs under the state lock, so that either a rollback sees the journal line or the step sees the rollback. The caller must sync the journal before it changes
# the file.
journal_file_begin() {
  [ "$f_store" = disk ] || lock
  [ -e "$G/armed" ] || refuse overtaken 'the step has already been rolled back'
  printf '%s\n' "file $f_index begin" >>"$G/journal" || return 1
  [ "$f_store" = disk ] || unlock
}

# $1 source, $2 mode, $3 owner. Replaces f_live with one rename, and gives it a new modification time. $4, if given, is the hash last seen there. If a user has
# saved other content since, that is archived.
replace_file() {
  create_folder "${f_live%/*}" || return 1
  if [ "$f_store" = pmxcfs ]; then
    with_cfs_lock "$f_path" replace_pmxcfs_file "$1" "$f_live"
    return
  fi
  set_temp_paths
  remove_empty_folder "$f_live" && copy_with_access "$2" "$3" "$1" "$rollback_temp" && sync "$rollback_temp" && check_no_concurrent_write "$f_live" || return 1
  if [ -n "${4-}" ]; then
    swap_into_place "$rollback_temp" "$f_live" "$displaced_temp" && preserve_displaced_file "$4"
  else
    mv -fT "$rollback_temp" "$f_live"
  fi && sync "${f_live%/*}"
}
expected_live_hash=
# A file that must be synced before the write to pmxcfs.
sync_first=

# $1 path of a co-managed file, right before it is replaced. Fails unless it still has expected_live_hash, the content that the new version was derived from.
check_no_concurrent_write() {
  [ -z "$expected_live_hash" ] || has_hash "$1" "$expected_live_hash" || {
    has_concurrent_write=yes
    printf 'another process wrote the file at the same time\n' >&2
    return 1
  }
}

# $1 source, $2 target. pmxcfs sets mode and owner itself, and refuses any others.
replace_pmxcfs_file() {
  set_pmxcfs_temp_path "$2"
  check_pmxcfs_mounted && { [ -z "$sync_first" ] || sync "$sync_first"; } && keep_backup_key "$2" && tee "$new_temp" <"$1" >/dev/null && check_no_concurrent_write "$2" && mv -fT "$new_temp" "$2" && cmp -s "$1" "$2"
}

# $1 path on pmxcfs. Sets new_temp. The name includes the boot ID, because another host may write the same file at the same time.
set_pmxcfs_temp_path() {
  read_boot_id
  new_temp=${1%/*}/.quorate-${G##*/}-$f_index-$boot_id~
}

# $1 path. Like rmdir, it cannot delete a file.
remove_empty_folder() { ! is_empty_folder "$1" || find "$1" -xdev -depth -type d -delete; }

# $1 folder. Created folders are recorded in the journal, so that a rollback can remove them.
create_folder() {
  [ ! -d "$1" ] || return 0
  create_folder "${1%/*}" || return 1
  append_journal "folder ${1#"$R"}" && (umask 022 && mkdir "$1") && sync "${1%/*}"
}

# $1 the hash last seen at f_live. Archives the file that a rollback has replaced, unless it has that hash, the step's or the old one. Any other content is a
# user's edit.
preserve_displaced_file() {
  [ -e "$displaced_temp" ] || return 0
  hash_file "$displaced_temp" || return 1
  case $content in
  "$1" | "$f_hash" | "$old_hash") ;;
  *) archive_file "$displaced_temp" "${G##*/}-$f_index-displaced" "$f_path" || return 1 ;;
  esac
  rm -f "$displaced_temp"
}

# $1 index of the file. Saves replaced_temp, which a user wrote during the step. A rollback restores it, and a confirmation archives it.
save_concurrent_edit() {
  cp -pT "$replaced_temp" "$G/old/$1.edited.tmp" && commit_temp_files "$G/old/$1.edited"
}

# $1 file, $2 name, $3 its original path. Keeps it permanently in $S/adopted, because this may be the only copy. Sets kept_as to the name, with a suffix if
# other content already has that name.
archive_file() {
  kept_as=$2 kept_count=1
  while [ -e "$S/adopted/$kept_as" ]; do
    ! cmp -s "$1" "$S/adopted/$kept_as" || return 0
    kept_count=$((kept_count + 1))
    kept_as=$2-$kept_count
  done
  mkdir -p "$S/adopted" && printf '%s\t%s\n' "$kept_as" "$3" >>"$S/adopted/list" && write_atomically "$S/adopted/$kept_as" <"$1" && sync "$S/adopted/list" "$S"
}
