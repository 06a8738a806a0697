# Restores the files of a step.

# $1 caller, $2 store: disk or pmxcfs.
restore_files() {
  restore_by=$1 restore_store=$2 restored=$NL
  [ "$2" != disk ] || restore_files_in_batch
  read_plan
  for line in $plan; do
    parse_file_line "$line" || continue
    if [ "$f_store" != "$restore_store" ] || has_line "$f_index" "$restored"; then continue; fi
    restore_file "$restore_by" || stuck_files="$stuck_files $f_path"
  done
  [ "$restore_store" = disk ] || [ "$restore_by" = guard ] || remove_created_ceph_keys "$G" || stuck_files="$stuck_files /etc/pve/priv/ceph"
  remove_created_folders "$restore_store"
}

# The fast path for files that are still as the step left them. It works like activation: write temporary files, sync once, check the live files again, and
# rename. Adds their indexes to `restored`. Anything unusual is left to restore_file, which can also resume from any point of this function.
restore_files_in_batch() {
  [ -z "$interrupted_in" ] || return 0
  journal=$NL$(cat "$G/journal")$NL
  batch_lines='' rollback_temps='' sums=''
  read_plan
  for line in $plan; do
    if ! parse_file_line "$line" || ! is_untouched_since_step; then continue; fi
    batch_lines=$batch_lines$line$NL
    [ "$f_op" = remove ] || sums="$sums$f_hash  $f_live$NL"
    [ "$old_hash" != absent ] || continue
    rollback_temps=$rollback_temps$rollback_temp$NL sums="$sums$old_hash  $rollback_temp$NL"
    # A nearly full disk may still have room for one file at a time.
    copy_with_access "$old_mode" "$old_owner" "$old_file" "$rollback_temp" 2>/dev/null || {
      with_lines "$rollback_temps" rm -f
      return 0
    }
  done
  if [ -z "$batch_lines" ] || ! with_lines "$rollback_temps" sync 2>/dev/null || ! find_hash_mismatches "$sums"; then return 0; fi
  swap_args='' IFS=$NL
  for line in $batch_lines; do
    parse_file_line "$line"
    set_temp_paths
    if [ "$f_expect" = absent ] || has_hash_mismatch "$f_live" || has_hash_mismatch "$rollback_temp"; then continue; fi
    swap_args=$swap_args$rollback_temp$NL$displaced_temp$NL$f_live$NL
  done
  with_lines "$swap_args" exchange_files 2>/dev/null || return 0
  placed='' folders=$NL sums=''
  IFS=$NL
  for line in $batch_lines; do
    parse_file_line "$line"
    set_temp_paths
    if has_hash_mismatch "$f_live" || has_hash_mismatch "$rollback_temp"; then continue; fi
    if [ "$f_expect" = absent ]; then mv -fT "$f_live" "$displaced_temp"; else swap_into_place "$rollback_temp" "$f_live" "$displaced_temp"; fi 2>/dev/null || continue
    placed=$placed$line$NL
    has_line "${f_live%/*}" "$folders" || folders=$folders${f_live%/*}$NL
    [ "$f_op" = remove ] || sums="$sums$f_hash  $displaced_temp$NL"
  done
  unset IFS
  folders=${folders#"$NL"}
  with_lines "$folders" sync 2>/dev/null || stuck_files="$stuck_files $(with_lines "$folders" echo)"
  # A user may have saved a file between the last check and the rename.
  find_hash_mismatches "$sums" || return 0
  displaced_temps='' IFS=$NL
  for line in $placed; do
    parse_file_line "$line"
    set_temp_paths
    has_hash_mismatch "$displaced_temp" || restored=$restored$f_index$NL displaced_temps=$displaced_temps$displaced_temp$NL
  done
  unset IFS
  with_lines "$displaced_temps" rm -f
}

# Whether f_live looks as the step left it, and no earlier rollback attempt has touched it. The caller checks its hash.
is_untouched_since_step() {
  case $f_op:$f_store:$f_prefix:$f_expect in
  remove:*:absent) return 1 ;;
  put:disk:-:*) [ -f "$f_live" ] ;;
  remove:disk:-:*) [ ! -e "$f_live" ] && [ -d "${f_live%/*}" ] ;;
  *) return 1 ;;
  esac && [ ! -L "$f_live" ] && has_line "file $f_index begin" "$journal" && ! is_co_managed || return 1
  set_temp_paths
  for temp_path in "$new_temp" "$rollback_temp" "$replaced_temp" "$displaced_temp" "$G/old/$f_index.edited"; do
    [ ! -e "$temp_path" ] || return 1
  done
  read_old_file_status
}

# $1 lines "HASH  FILE". Sets `mismatches` to what sha256sum reports. Fails if sha256sum itself fails.
find_hash_mismatches() {
  mismatches=
  [ -z "$1" ] || mismatches=$(printf '%s' "$1" | sha256sum --check --quiet --strict 2>/dev/null) || [ -n "$mismatches" ]
}
has_hash_mismatch() {
  # Some versions of sha256sum escape such a name.
  case $1 in *\\*) [ -z "$mismatches" ] || return 0 ;; esac
  case $NL$mismatches in *"$NL$1: FAILED"*) ;; *) return 1 ;; esac
}

# $1 caller. Runs in a subprocess, so that the rollback continues if pmxcfs hangs. After 10 s, plus 30 s per guest, the files count as stuck for this attempt.
restore_pmxcfs_files() {
  plan_has_pmxcfs_files || return 0
  # At boot this does not access pmxcfs, and only lists the files as stuck.
  if [ "$1" = guard ]; then
    restore_files guard pmxcfs
    return
  fi
  if run_in_background $((100 + 300 * $(count_planned_guests))) restore_pmxcfs_files_locked "$1"; then stuck_files=$stuck_files$background_output; else stuck_files="$stuck_files /etc/pve (it does not answer)"; fi
}

# $1 caller. Prints the paths that could not be restored.
restore_pmxcfs_files_locked() {
  stuck_files=
  if lock_pmxcfs 5; then restore_files "$1" pmxcfs; else stuck_files=' /etc/pve (another write has not finished)'; fi
  unlock_pmxcfs
  printf '%s' "$stuck_files"
}

# $1 caller. Restores the current file of the plan, if the step had started to write it. Content that is neither the old nor the new one is archived.
restore_file() {
  case $f_op in keep | copy) return 0 ;; esac
  journal_has "file $f_index begin" || [ -e "$G/serial" ] || { [ -n "$interrupted_in" ] && is_file_applied; } || return 0
  # pmxcfs is not mounted yet at boot, so a later attempt restores this file.
  [ "$1" != guard ] || [ "$f_store" != pmxcfs ] || return 1
  # Without the mount, a file that the step has added would wrongly look removed.
  [ "$f_store" = disk ] || check_pmxcfs_mounted || return 1
  if is_guest_config "$f_path"; then
    restore_guest
    return
  fi
  hash_file "$f_live" || return 1
  live_hash=$content
  set_temp_paths
  [ "$f_store" != disk ] || undo_half_exchange || return 1
  # The temporary file was never renamed, so the step did not change the live file. A file with a serial number must still get the agreed number on every host.
  if [ "$f_store" = disk ] && [ -e "$new_temp" ] && [ "$live_hash" != "$f_hash" ] && [ "$f_prefix" = - ]; then
    rm -f "$new_temp" "$rollback_temp" "$replaced_temp"
    return
  fi
  { find_rollback_source && preserve_displaced_file "$live_hash"; } || return 1
  [ "$f_store" = disk ] || set_pmxcfs_temp_path "$f_live"
  rm -f "$new_temp" "$rollback_temp"
  if [ "$live_hash" = "$old_hash" ] && [ "$f_prefix" = - ]; then
    if [ "$f_store" = pmxcfs ] || [ "$live_hash" = absent ]; then return 0; fi
    if read_access "$f_live" && [ "$access" = "$old_mode $old_owner" ]; then return 0; fi
  elif [ "$live_hash" != "$f_hash" ] && [ "$f_op:$live_hash" != remove:absent ] && is_co_managed; then
    restore_co_managed_file
    return
  elif [ "$live_hash" != "$f_hash" ] && journal_has "free of ours $f_index"; then
    return 0
  elif [ "$live_hash" != absent ] && [ "$live_hash" != "$f_hash" ] && [ "$f_prefix" = - ]; then
    cp "$f_live" "$G/old/$f_index.displaced" && archive_file "$f_live" "${G##*/}-$f_index-displaced" "$f_path" || return 1
  fi
  if [ "$old_hash" = absent ]; then
    [ "$live_hash" = absent ] || { remove_added_file && sync "${f_live%/*}"; }
    return
  fi
  # Without an intact copy of the old content, the new file stays and is reported.
  if ! find_file_by_hash "$old_file" "$old_hash"; then
    journal_has "lost $f_path" || append_journal "lost $f_path"
    return 0
  fi
  old_file=$found
  if [ "$f_prefix" = - ]; then
    expected_live_hash=
    ! is_co_managed || expected_live_hash=$live_hash
    replace_file "$old_file" "$old_mode" "$old_owner" "$live_hash"
    return
  fi
  # A serial number must never decrease, so the old content gets the next number, which all hosts received before they were armed.
  print_with_serial "$old_file" "$f_prefix" "$f_serial" >"$G/old/$f_index.back" || return 1
  read_serial "$f_live" "$f_prefix"
  [ "$serial_found" = "$f_serial" ] || replace_file "$G/old/$f_index.back" "$old_mode" "$old_owner" "$live_hash"
}

# Sets old_file, old_hash, old_mode and old_owner to f_live's state before the step, or to what a user saved there during the step.
find_rollback_source() {
  read_old_file_status
  if [ -e "$replaced_temp" ]; then
    { has_hash "$replaced_temp" "$old_hash" || save_concurrent_edit "$f_index"; } && rm -f "$replaced_temp" || return 1
  fi
  [ -e "$old_file.edited" ] || return 0
  old_file=$old_file.edited
  { hash_file "$old_file" && read_access "$old_file"; } || return 1
  old_hash=$content old_mode=${access% *} old_owner=${access#* }
}

# Sets old_file, old_hash, old_mode and old_owner to f_live's state at staging. The hash comes from the plan. If the saved mode and owner are lost, those of the
# new file are used.
read_old_file_status() {
  old_file=$G/old/$f_index
  old_hash=$f_expect old_mode='' old_owner=''
  { IFS=' ' read -r _ old_mode old_owner <"$old_file.is" && [ -n "$old_owner" ]; } 2>/dev/null || old_mode=$f_mode old_owner=$f_owner
}

# A user may be saving the file right now, so it is renamed first and checked afterwards.
remove_added_file() {
  if [ "$f_store" = pmxcfs ]; then keep_backup_key "$f_live" && with_cfs_lock "$f_path" rm -f "$f_live"; else mv -fT "$f_live" "$displaced_temp" && preserve_displaced_file "$live_hash"; fi
}

# Another writer has changed the file since the step, and that change must stay. A three-way merge undoes only the step's change. On a conflict the file is left
# as it is and reported, and the next run sees drift. A change that both sides made is not a conflict (-E).
restore_co_managed_file() {
  if journal_has "free of ours $f_index" || journal_has "left $f_path"; then return 0; fi
  if [ "$old_hash" = absent ]; then found=/dev/null; else find_file_by_hash "$old_file" "$old_hash"; fi
  if [ -n "$found" ] && has_hash "$G/new/$f_index" "$f_hash" && diff3 -mE "$f_live" "$G/new/$f_index" "$found" >"$G/old/$f_index.among" 2>/dev/null; then
    expected_live_hash=$live_hash
    replace_file "$G/old/$f_index.among" "$f_mode" "$f_owner" "$live_hash" && append_journal "free of ours $f_index"
  else
    append_journal "left $f_path"
  fi
}

# $1 store. Removes the folders that the step created, if they are empty. The journal is read backwards, so subfolders go first.
remove_created_folders() {
  [ -f "$G/journal" ] || return 0
  tac "$G/journal" | while IFS=' ' read -r journal_word journal_rest; do
    [ "$journal_word" = folder ] || continue
    case $1:$journal_rest in disk:/etc/pve/*) continue ;; pmxcfs:/etc/pve/* | disk:*) ;; *) continue ;; esac
    [ ! -d "$R$journal_rest" ] || rmdir "$R$journal_rest" 2>/dev/null
  done
  return 0
}

# Whether f_live has the step's result, and that differs from its earlier state.
is_file_applied() {
  case $f_op in
  put) [ "$f_hash" != "$f_expect" ] && has_hash "$f_live" "$f_hash" ;;
  remove) [ "$f_expect" != absent ] && has_hash "$f_live" absent ;;
  *) false ;;
  esac
}
