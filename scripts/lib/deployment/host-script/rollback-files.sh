# Restores the files of a step.

# $1 by whom, $2 the store.
restore_files() {
  restore_by=$1 restore_store=$2 restored=$NL
  [ "$2" != disk ] || restore_files_in_batch
  read_plan
  for line in $plan; do
    parse_file_line "$line" || continue
    if [ "$f_store" != "$restore_store" ] || has_line "$f_index" "$restored"; then continue; fi
    restore_file "$restore_by" || stuck="$stuck $f_path"
  done
  remove_created_folders "$restore_store"
}

# Files that are as the step left them go back as they came: each is laid beside its place, the disk is waited for once, what is in place is looked at once more,
# and all are renamed. Sets `restored` to their numbers. Wherever anything is odd the file is left to restore_file, which also goes on from any point of this.
restore_files_in_batch() {
  [ -z "$is_cut" ] || return 0
  journal=$NL$(cat "$G/journal")$NL
  going='' backs='' sums=''
  read_plan
  for line in $plan; do
    if ! parse_file_line "$line" || ! is_untouched_since_step; then continue; fi
    going=$going$line$NL
    [ "$f_op" = remove ] || sums="$sums$f_hash  $f_live$NL"
    [ "$old_hash" != absent ] || continue
    backs=$backs$back_temporary$NL sums="$sums$old_hash  $back_temporary$NL"
    # On a full disk there may still be room for one at a time.
    copy_with_access "$old_mode" "$old_owner" "$old_file" "$back_temporary" 2>/dev/null || {
      with_lines "$backs" rm -f
      return 0
    }
  done
  if [ -z "$going" ] || ! with_lines "$backs" sync 2>/dev/null || ! find_hash_mismatches "$sums"; then return 0; fi
  threes='' IFS=$NL
  for line in $going; do
    parse_file_line "$line"
    set_temp_paths
    if [ "$f_expect" = absent ] || has_hash_mismatch "$f_live" || has_hash_mismatch "$back_temporary"; then continue; fi
    threes=$threes$back_temporary$NL$off_temporary$NL$f_live$NL
  done
  with_lines "$threes" exchange_files 2>/dev/null || return 0
  placed='' folders=$NL sums=''
  IFS=$NL
  for line in $going; do
    parse_file_line "$line"
    set_temp_paths
    if has_hash_mismatch "$f_live" || has_hash_mismatch "$back_temporary"; then continue; fi
    if [ "$f_expect" = absent ]; then mv -fT "$f_live" "$off_temporary"; else swap_into_place "$back_temporary" "$f_live" "$off_temporary"; fi 2>/dev/null || continue
    placed=$placed$line$NL
    has_line "${f_live%/*}" "$folders" || folders=$folders${f_live%/*}$NL
    [ "$f_op" = remove ] || sums="$sums$f_hash  $off_temporary$NL"
  done
  unset IFS
  folders=${folders#"$NL"}
  with_lines "$folders" sync 2>/dev/null || stuck="$stuck $(with_lines "$folders" echo)"
  # Between the last look and the rename a person may have saved one.
  find_hash_mismatches "$sums" || return 0
  offs='' IFS=$NL
  for line in $placed; do
    parse_file_line "$line"
    set_temp_paths
    has_hash_mismatch "$off_temporary" || restored=$restored$f_index$NL offs=$offs$off_temporary$NL
  done
  unset IFS
  with_lines "$offs" rm -f
}

# Whether nobody has touched f_live since the step put it there, or removed it, and no other try to take it back has begun.
is_untouched_since_step() {
  case $f_op:$f_store:$f_prefix:$f_expect in
  remove:*:absent) return 1 ;;
  put:disk:-:*) [ -f "$f_live" ] ;;
  remove:disk:-:*) [ ! -e "$f_live" ] && [ -d "${f_live%/*}" ] ;;
  *) return 1 ;;
  esac && [ ! -L "$f_live" ] && has_line "file $f_index begin" "$journal" && ! is_co_managed || return 1
  set_temp_paths
  for beside in "$lay_temporary" "$back_temporary" "$was_temporary" "$off_temporary" "$G/old/$f_index.edited"; do
    [ ! -e "$beside" ] || return 1
  done
  read_old_file_status
}

# $1 lines "SUM  FILE": sets odd to what sha256sum says of those that do not hold it. Fails where it comes to no end.
find_hash_mismatches() {
  odd=
  [ -z "$1" ] || odd=$(printf '%s' "$1" | sha256sum --check --quiet --strict 2>/dev/null) || [ -n "$odd" ]
}
has_hash_mismatch() {
  case $NL$odd in *"$NL$1: FAILED"*) ;; *) return 1 ;; esac
}

# $1 by whom. A process apart: where pmxcfs hangs, all the rest goes on, and what is not back after 10 s counts as stuck for this time.
restore_pmxcfs_files() {
  plan_has_pmxcfs_files || return 0
  # Nothing of pmxcfs is touched at boot.
  if [ "$1" = guard ]; then
    restore_files guard pmxcfs
    return
  fi
  if run_in_background $((100 + 300 * $(count_planned_guests))) restore_pmxcfs_files_locked "$1"; then stuck=$stuck$apart_said; else stuck="$stuck /etc/pve (it does not answer)"; fi
}

# $1 by whom; prints what is stuck.
restore_pmxcfs_files_locked() {
  stuck=
  if lock_pmxcfs 5; then restore_files "$1" pmxcfs; else stuck=' /etc/pve (another write has not ended)'; fi
  unlock_pmxcfs
  printf '%s' "$stuck"
}

# $1 by whom. Only what was begun; bytes that are neither the old nor the new ones are kept aside.
restore_file() {
  case $f_op in keep | copy) return 0 ;; esac
  journal_has "file $f_index begin" || [ -e "$G/serial" ] || { [ -n "$is_cut" ] && is_file_applied; } || return 0
  # At boot pmxcfs is not mounted yet; the next run finishes what waits for it.
  [ "$1" != guard ] || [ "$f_store" != pmxcfs ] || return 1
  # A file that the step has added is not gone because nobody sees it.
  [ "$f_store" = disk ] || check_pmxcfs_mounted || return 1
  if is_guest_config "$f_path"; then
    restore_guest
    return
  fi
  hash_file "$f_live" || return 1
  is=$content
  set_temp_paths
  [ "$f_store" != disk ] || undo_half_exchange || return 1
  # Laid, and never renamed: what is there is not ours. With a number that may only rise, every host goes on all the same.
  if [ "$f_store" = disk ] && [ -e "$lay_temporary" ] && [ "$is" != "$f_hash" ] && [ "$f_prefix" = - ]; then
    rm -f "$lay_temporary" "$back_temporary" "$was_temporary"
    return
  fi
  { find_rollback_source && preserve_displaced_file "$is"; } || return 1
  [ "$f_store" = disk ] || set_pmxcfs_temp_path "$f_live"
  rm -f "$lay_temporary" "$back_temporary"
  if [ "$is" = "$old_hash" ] && [ "$f_prefix" = - ]; then
    if [ "$f_store" = pmxcfs ] || [ "$is" = absent ]; then return 0; fi
    if read_access "$f_live" && [ "$access" = "$old_mode $old_owner" ]; then return 0; fi
  elif [ "$is" != "$f_hash" ] && [ "$f_op:$is" != remove:absent ] && is_co_managed; then
    restore_co_managed_file
    return
  elif [ "$is" != "$f_hash" ] && journal_has "free of ours $f_index"; then
    return 0
  elif [ "$is" != absent ] && [ "$is" != "$f_hash" ] && [ "$f_prefix" = - ]; then
    cp "$f_live" "$G/old/$f_index.displaced" && archive_file "$f_live" "${G##*/}-$f_index-displaced" "$f_path" || return 1
  fi
  if [ "$old_hash" = absent ]; then
    [ "$is" = absent ] || { remove_added_file && sync "${f_live%/*}"; }
    return
  fi
  # Nothing goes back that is not what was saved: the new file stays, and is named.
  if ! find_file_by_hash "$old_file" "$old_hash"; then
    journal_has "lost $f_path" || append_journal "lost $f_path"
    return 0
  fi
  old_file=$found
  if [ "$f_prefix" = - ]; then
    lay_over=
    ! is_co_managed || lay_over=$is
    replace_file "$old_file" "$old_mode" "$old_owner" "$is"
    return
  fi
  # A number that may only rise: the old content goes back under the next one, which all hosts were told when they were armed.
  print_with_serial "$old_file" "$f_prefix" "$f_serial" >"$G/old/$f_index.back" || return 1
  read_serial "$f_live" "$f_prefix"
  [ "$serial_found" = "$f_serial" ] || replace_file "$G/old/$f_index.back" "$old_mode" "$old_owner" "$is"
}

# Sets old_file, old_hash, old_mode and old_owner: what f_live was before the step, or what a person saved there in the moment of it.
find_rollback_source() {
  read_old_file_status
  if [ -e "$was_temporary" ]; then
    { has_hash "$was_temporary" "$old_hash" || save_concurrent_edit "$f_index"; } && rm -f "$was_temporary" || return 1
  fi
  [ -e "$old_file.edited" ] || return 0
  old_file=$old_file.edited
  { hash_file "$old_file" && read_access "$old_file"; } || return 1
  old_hash=$content old_mode=${access% *} old_owner=${access#* }
}

# Sets old_hash, old_mode and old_owner to what f_live was when it was staged. The plan has the first of them, too; where the others are lost, those of
# the new file have to do.
read_old_file_status() {
  old_file=$G/old/$f_index
  old_hash=$f_expect old_mode='' old_owner=''
  { IFS=' ' read -r _ old_mode old_owner <"$old_file.is" && [ -n "$old_owner" ]; } 2>/dev/null || old_mode=$f_mode old_owner=$f_owner
}

# What a revert removes, it moves first, for the same reason.
remove_added_file() {
  if [ "$f_store" = pmxcfs ]; then with_cfs_lock "$f_path" rm -f "$f_live"; else mv -fT "$f_live" "$off_temporary" && preserve_displaced_file "$is"; fi
}

# Somebody else has written in it since, and that stays. What we changed is changed back where it can be told from theirs, by the lines around it;
# else the file is left as it is, which is said, and the next run finds our entries changed. What they took out as well is no conflict (-E).
restore_co_managed_file() {
  if journal_has "free of ours $f_index" || journal_has "left $f_path"; then return 0; fi
  if [ "$old_hash" = absent ]; then found=/dev/null; else find_file_by_hash "$old_file" "$old_hash"; fi
  if [ -n "$found" ] && has_hash "$G/new/$f_index" "$f_hash" && diff3 -mE "$f_live" "$G/new/$f_index" "$found" >"$G/old/$f_index.among" 2>/dev/null; then
    lay_over=$is
    replace_file "$G/old/$f_index.among" "$f_mode" "$f_owner" "$is" && append_journal "free of ours $f_index"
  else
    append_journal "left $f_path"
  fi
}

# $1 store. Folders that were made for the step, where nothing else has come into them. The inner ones are later in the journal.
remove_created_folders() {
  [ -f "$G/journal" ] || return 0
  tac "$G/journal" | while IFS=' ' read -r journal_word journal_rest; do
    [ "$journal_word" = folder ] || continue
    case $1:$journal_rest in disk:/etc/pve/*) continue ;; pmxcfs:/etc/pve/* | disk:*) ;; *) continue ;; esac
    [ ! -d "$R$journal_rest" ] || rmdir "$R$journal_rest" 2>/dev/null
  done
  return 0
}

# Whether f_live is what this step makes of it, and was something else before.
is_file_applied() {
  case $f_op in
  put) [ "$f_hash" != "$f_expect" ] && has_hash "$f_live" "$f_hash" ;;
  remove) [ "$f_expect" != absent ] && has_hash "$f_live" absent ;;
  *) false ;;
  esac
}
