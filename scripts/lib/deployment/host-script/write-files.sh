# Writes one file of the plan atomically, for activation and rollback.

# Sets lay_temporary, and back_temporary for what a revert lays; was_temporary and off_temporary for what the one and the other take the place of. The
# names start with a dot and end in "~": no daemon reads such a file.
set_temp_paths() {
  lay_temporary=${f_live%/*}/.quorate-${G##*/}-$f_index~
  back_temporary=${lay_temporary%?}-back~
  was_temporary=${lay_temporary%?}-was~
  off_temporary=${lay_temporary%?}-off~
}

# $1 mode, $2 owner, $3 file, $4 where its copy comes. Only root can give files away.
copy_with_access() {
  copy_mode=$1 copy_owner=$2
  shift 2
  [ "$AM_ROOT" = no ] || set -- -o "${copy_owner%:*}" -g "${copy_owner#*:}" "$@"
  install -T -m "$copy_mode" "$@"
}

# Under the lock, so that a revert sees the journal's line or the step sees the revert. The line has to last before anything is in place: whoever puts it
# there sees to that.
journal_file_begin() {
  [ "$f_store" = disk ] || lock
  [ -e "$G/armed" ] || refuse overtaken 'the step was taken back meanwhile'
  printf '%s\n' "file $f_index begin" >>"$G/journal" || return 1
  [ "$f_store" = disk ] || unlock
}

# $1 source, $2 mode, $3 owner: becomes $f_live by one rename, with a fresh modification time. $4 what was seen there, where a person may be writing: if it
# is something else by now, it is kept for good.
replace_file() {
  create_folder "${f_live%/*}" || return 1
  if [ "$f_store" = pmxcfs ]; then
    with_cfs_lock "$f_path" replace_pmxcfs_file "$1" "$f_live"
    return
  fi
  set_temp_paths
  copy_with_access "$2" "$3" "$1" "$back_temporary" && sync "$back_temporary" && check_no_concurrent_write "$f_live" || return 1
  if [ -n "${4-}" ]; then
    swap_into_place "$back_temporary" "$f_live" "$off_temporary" && preserve_displaced_file "$4"
  else
    mv -fT "$back_temporary" "$f_live"
  fi && sync "${f_live%/*}"
}
lay_over=
# A file that has to last before.
lay_after=

# $1 path. Of a file that others write too, right before it is replaced: whether it is still the one that the new one was made of, lay_over.
check_no_concurrent_write() {
  [ -z "$lay_over" ] || has_hash "$1" "$lay_over" || {
    overtaken=yes
    printf 'somebody else wrote it at the same moment\n' >&2
    return 1
  }
}

# $1 source, $2 where: the same on pmxcfs, which decides mode and owner, and refuses any other.
replace_pmxcfs_file() {
  set_pmxcfs_temp_path "$2"
  check_pmxcfs_mounted && { [ -z "$lay_after" ] || sync "$lay_after"; } && tee "$lay_temporary" <"$1" >/dev/null && check_no_concurrent_write "$2" && mv -fT "$lay_temporary" "$2" && cmp -s "$1" "$2"
}

# $1 path on pmxcfs: sets lay_temporary. Another host may write the same file at this moment.
set_pmxcfs_temp_path() {
  read_boot_id
  lay_temporary=${1%/*}/.quorate-${G##*/}-$f_index-$boot_word~
}

# Folders that had to be made are written down, so that a revert leaves none behind.
create_folder() {
  [ ! -d "$1" ] || return 0
  create_folder "${1%/*}" || return 1
  append_journal "folder ${1#"$R"}" && (umask 022 && mkdir "$1") && sync "${1%/*}"
}

# $1 what was seen in f_live last. What a revert took the place of is that, or what the step had put there, or somebody has saved it since.
preserve_displaced_file() {
  [ -e "$off_temporary" ] || return 0
  hash_file "$off_temporary" || return 1
  case $content in
  "$1" | "$f_hash" | "$old_hash") ;;
  *) archive_file "$off_temporary" "${G##*/}-$f_index-displaced" "$f_path" || return 1 ;;
  esac
  rm -f "$off_temporary"
}

# $1 index: what a person saved in the moment of the step, in was_temporary. A revert brings it back, and once the step is confirmed it is kept for good.
save_concurrent_edit() {
  cp -pT "$was_temporary" "$G/old/$1.edited.tmp" && commit_temp_files "$G/old/$1.edited"
}

# $1 file, $2 name, $3 the path it stood at. Kept for good: nobody else has these bytes. Sets kept_as to the name, which is another one where other bytes
# are kept under it already.
archive_file() {
  kept_as=$2 kept_count=1
  while [ -e "$S/adopted/$kept_as" ]; do
    ! cmp -s "$1" "$S/adopted/$kept_as" || return 0
    kept_count=$((kept_count + 1))
    kept_as=$2-$kept_count
  done
  mkdir -p "$S/adopted" && printf '%s\t%s\n' "$kept_as" "$3" >>"$S/adopted/list" && write_atomically "$S/adopted/$kept_as" <"$1" && sync "$S/adopted/list" "$S"
}
