# Activation: moves the staged files into place and runs the step's actions.

# $1 generation. Runs the "first" actions, which precede the file changes on all hosts.
verb_begin() {
  trap '' HUP PIPE
  select_generation_in_state "$1" armed
  ensure_temp_dir
  save_running_state
  activating=yes
  run_unit_actions first
  append_journal begun || refuse state 'cannot write the journal'
  record begun
}

# $1 generation. Writes the files, then runs the actions. Each is recorded in the journal before it starts.
verb_activate() {
  # An action may cut this SSH connection, and the activation must still finish.
  trap '' HUP PIPE
  select_generation_in_state "$1" armed
  ensure_temp_dir
  ! plan_has "first$TAB*" || journal_has begun || refuse state "generation $1 was not started"
  save_running_state
  save_sshd_state
  append_journal activating || refuse state 'cannot write the journal'
  activating=yes
  stop_removed_units
  apply_folders
  read_plan
  for line in $plan; do
    parse_file_line "$line" || continue
    case $f_op:$f_store in
    keep:* | copy:*) continue ;;
    put:disk)
      [ -n "$is_locked" ] || lock
      write_temp_file || refuse failed "$f_path cannot be written: $(print_excerpt "$T/err")"
      continue
      ;;
    *:disk)
      install_temp_files
      [ -n "$is_locked" ] || lock
      ;;
    *)
      install_temp_files
      unlock
      lock_pmxcfs $((30 * timeout_factor)) || refuse busy "another write to /etc/pve did not finish within $((30 * timeout_factor)) s"
      ;;
    esac
    [ "$f_store" = disk ] || require_cfs_lock "$f_path"
    [ "$f_op:$f_path" != put:/etc/pve/storage.cfg ] || create_ceph_keys "$G/new/$f_index" 2>"$T/err" ||
      refuse failed "cannot create the key file of a Ceph storage: $(print_excerpt "$T/err")"
    apply_file || {
      [ "$f_store:$has_concurrent_write" != pmxcfs:yes ] || refuse_changed "$f_live"
      refuse failed "$f_path cannot be written: $(print_excerpt "$T/err")"
    }
    [ "$f_path" != /etc/pve/storage.cfg ] || remove_undone_ceph_keys 2>"$T/err" ||
      refuse failed "the key file of a Ceph storage cannot be removed: $(print_excerpt "$T/err")"
    release_cfs_lock
    unlock_pmxcfs
    record wrote "$f_path"
  done
  install_temp_files
  unlock
  ! plan_has_unit_files || systemctl daemon-reload </dev/null >"$T/err" 2>&1 || refuse failed "systemctl daemon-reload: $(print_excerpt "$T/err")"
  create_required_folders
  undo_confirmed_state undo-first
  run_unit_actions act
  forget_removed_units
  undo_confirmed_state undo
  save_changed_state
  append_journal activated || refuse state 'cannot write the journal'
  record activated
}

save_running_state() {
  save_unit_states || refuse state 'cannot record which units are active'
  save_booted_states || refuse state 'cannot write /run/quorate-next-boot (is /run full?)'
  save_state || refuse state "cannot save the running state for a rollback: $(print_excerpt "$T/err")"
}

# Creates folders that units need and no package provides. A rollback keeps them, because it runs the same units.
create_required_folders() {
  read_plan
  for line in $plan; do
    [ "${line%%"$TAB"*}" = made ] || continue
    (umask 022 && mkdir -p "$R${line#*"$TAB"}") 2>"$T/err" || refuse failed "cannot create a folder: $(print_excerpt "$T/err")"
  done
  unset IFS
}

# Files on disk are installed as a batch, which keeps the time between the old and the new state short. This function writes each to a temporary file next to
# its target. install_temp_files then syncs once, checks for concurrent changes and renames them all. If a rollback finds the temporary file, the target was
# never replaced and is left alone.
write_temp_file() {
  set_temp_paths
  { journal_file_begin && create_folder "${f_live%/*}" && remove_empty_folder "$f_live" && copy_with_access "$f_mode" "$f_owner" "$G/new/$f_index" "$new_temp"; } 2>"$T/err" || return 1
  expect_hash "$new_temp" "$f_hash"
  if [ "$f_expect" != absent ]; then
    expect_hash "$f_live" "$f_expect"
    expect_hash "$replaced_temp" "$f_expect" replaced
  fi
  temp_files=$temp_files$new_temp$TAB$f_expect$TAB$f_live$NL
}
temp_files=

# Installs the files that write_temp_file has written since the last call.
install_temp_files() {
  [ -n "$temp_files" ] || return 0
  set -- "$G/journal"
  IFS=$NL
  for line in $temp_files; do set -- "$@" "${line%%"$TAB"*}"; done
  sync "$@" 2>"$T/err" || refuse failed "cannot sync the new files to disk: $(print_excerpt "$T/err")"
  [ ! -s "$T/expected" ] || changed=$(sha256sum --check --quiet --strict "$T/expected" 2>/dev/null) || refuse_changed "${changed%%: FAILED*}"
  set --
  for line in $temp_files; do
    install_target=${line##*"$TAB"}
    install_source=${line%%"$TAB"*}
    if [ -L "$install_target" ]; then refuse_changed "$install_target"; fi
    case $line in *"${TAB}absent$TAB"*) ;; *) set -- "$@" "$install_source" "${install_source%?}-was~" "$install_target" ;; esac
  done
  [ $# -eq 0 ] || exchange_files "$@" 2>"$T/err" || refuse failed "cannot move the new files into place: $(print_excerpt "$T/err")"
  set --
  for line in $temp_files; do
    install_target=${line##*"$TAB"}
    install_source=${line%%"$TAB"*}
    if [ -L "$install_target" ]; then refuse_changed "$install_target"; fi
    case $line in *"${TAB}absent$TAB"*) [ ! -e "$install_target" ] || refuse_changed "$install_target" ;; esac
    swap_into_place "$install_source" "$install_target" "${install_source%?}-was~" 2>"$T/err" ||
      refuse failed "${install_target#"$R"} cannot be written: $(print_excerpt "$T/err")"
    record wrote "${install_target#"$R"}"
    [ "${1-}" = "${install_target%/*}" ] || set -- "${install_target%/*}" "$@"
  done
  unset IFS
  sync "$@" 2>"$T/err" || refuse failed "cannot sync the new files to disk: $(print_excerpt "$T/err")"
  check_replaced_files
  : >"$T/expected"
  temp_files=
}

# Checks the files that were just replaced, because a user may have saved one between the last comparison and the rename.
check_replaced_files() {
  [ -s "$T/replaced" ] || return 0
  replaced=$(sha256sum --check --quiet --strict "$T/replaced" 2>/dev/null) || [ -n "$replaced" ] || refuse failed 'cannot check the replaced files for concurrent edits'
  set --
  saved_f_path=$f_path
  IFS=$NL
  for line in $temp_files; do
    f_path=${line##*"$TAB$R"}
    line=${line%%"$TAB"*}
    replaced_temp=${line%?}-was~
    line=${line##*-}
    set -- "$@" "$replaced_temp"
    case $NL$replaced in *"$NL$replaced_temp: FAILED"*) ;; *) continue ;; esac
    [ -e "$replaced_temp" ] || continue
    save_concurrent_edit "${line%?}" 2>"$T/err" || refuse failed "cannot preserve a concurrent edit of $f_path: $(print_excerpt "$T/err")"
    # The new version of a co-managed file was derived from its earlier content, so it is out of date.
    ! is_co_managed || refuse_changed "$R$f_path"
  done
  unset IFS
  f_path=$saved_f_path
  rm -f "$@" "$T/replaced"
}

# $1 the live file that has changed, or empty if sha256sum itself failed.
refuse_changed() {
  [ -n "$1" ] || refuse failed 'cannot check the current files for concurrent edits'
  refuse_concurrent_write "${1#"$R"}" staged
}

# Writes or removes the current file of the plan atomically.
apply_file() {
  : >"$T/err"
  has_concurrent_write=
  [ "$f_store" = disk ] || check_pmxcfs_mounted 2>"$T/err" || return 1
  if is_guest_config "$f_path"; then
    update_guest
    return
  fi
  has_hash "$f_live" "$f_expect" || refuse_changed "$f_live"
  journal_file_begin || return 1
  expected_live_hash='' sync_first=$G/journal
  # pmxcfs has no hard links to keep the replaced file, so the file is checked again right before the rename.
  if is_co_managed || [ "$f_store:$f_prefix" = pmxcfs:- ]; then expected_live_hash=$f_expect; fi
  if [ "$f_op" = remove ]; then
    [ "$f_expect" = absent ] || { sync "$G/journal" && check_no_concurrent_write "$f_live" && remove_file; } 2>"$T/err" || fail_unwritten || return 1
    [ ! -d "${f_live%/*}" ] || sync "${f_live%/*}" || return 1
  else
    replace_file "$G/new/$f_index" "$f_mode" "$f_owner" 2>"$T/err" || fail_unwritten || return 1
  fi
}

# A user may be saving the file right now, so it is renamed first and checked afterwards.
remove_file() {
  if [ "$f_store" = pmxcfs ]; then
    rm -f "$f_live"
    return
  fi
  set_temp_paths
  mv -fT "$f_live" "$replaced_temp" || return 1
  has_hash "$replaced_temp" "$f_expect" || { save_concurrent_edit "$f_index" && ! is_co_managed; } || {
    printf 'the file was edited at the same time\n' >&2
    return 1
  }
  rm -f "$replaced_temp"
}

# Always fails. After a concurrent write it records that the file was not changed, so that a rollback leaves the file alone.
fail_unwritten() {
  [ -z "$has_concurrent_write" ] || append_journal "free of ours $f_index"
  return 1
}
