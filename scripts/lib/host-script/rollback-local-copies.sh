# Rolls back files that pmxcfs copies to each node's disk, such as corosync.conf. The daemon reads that local copy.
#
# While pmxcfs is writable, the old content is written there, with the serial number that all hosts received before they were armed. The host that wrote the new
# content does that, or any other host after a grace period. If pmxcfs is read-only, perhaps because the change cost the quorum, every host restores its local
# copy and reloads its daemon. The rollback then keeps checking pmxcfs, which must not come back with the new content.
#
# A file's content is "old" (before the step), "new" (from the step), "back" (the old content with the agreed serial number) or "other".

# $1 caller.
restore_local_copies() {
  copies_by=$1
  copies_grace=5
  ! plan_has_pmxcfs_files || copies_grace=0
  read_plan
  for line in $plan; do
    if ! parse_file_line "$line" || [ "$f_op" != copy ]; then continue; fi
    restore_local_copy || stuck_files="$stuck_files $f_path"
  done
  [ "$copies_by" = guard ] || ! journal_has 'copies to tell' || run_requested_reloads
}

# Restores the current "copy" line of the plan. Fails if another attempt is needed.
restore_local_copy() {
  read_old_file_status
  repair_rollback_file
  hash_file "$G/old/$f_index.back" && [ -n "$content" ] || return 1
  back_hash=$content
  copies_round=0
  if [ "$copies_by" = guard ]; then
    # A daemon that starts with the highest serial number can join, whichever number the others have by now. A later attempt checks pmxcfs.
    replace_local_copy "$G/old/$f_index.back"
    return 1
  fi
  while :; do
    copies_round=$((copies_round + 1))
    shared='unknown ro'
    ! run_in_background 20 print_pmxcfs_file_state || shared=$background_output
    hash_file "$f_live" || return 1
    copy_content=$content
    case $content in "$old_hash") copy=old ;; "$back_hash") copy=back ;; *) copy=new ;; esac
    case $copy:$shared in
    # The new content was never written, or has not arrived here. In the second case pmxcfs will deliver what the other hosts restore.
    old:old*) return 0 ;;
    # The boot guard raised the local number, but pmxcfs never had the new content.
    *:'old rw')
      [ "$copy" = back ] || request_daemon_reload || return 1
      replace_local_copy "$G/old/$f_index"
      return
      ;;
    back:back*)
      append_journal "copy $f_index shared"
      return
      ;;
    # pmxcfs updates the local copy in a moment, and reloads the daemon.
    *:back*)
      if [ "$copies_round" -gt 5 ]; then
        roll_back_local_copy && append_journal "copy $f_index shared"
        return
      fi
      ;;
    # A later change by another writer stays.
    back:other*) return 1 ;;
    *:other*) return 0 ;;
    *:'new rw')
      if [ "$copies_round" -gt 12 ]; then
        roll_back_local_copy
        return 1
      fi
      if [ "$copies_round" -gt "$copies_grace" ]; then
        run_in_background 30 write_rollback_to_pmxcfs
        continue
      fi
      ;;
    *:'new ro' | new:*)
      roll_back_local_copy
      return 1
      ;;
    *) return 1 ;;
    esac
    sleep 1
  done
}

# The .back file was prepared at staging. If it is corrupt by now, it is rebuilt from an intact copy of the old content.
repair_rollback_file() {
  find_file_by_hash "$old_file" "$old_hash" || return 0
  print_with_serial "$found" "$f_prefix" "$f_serial" | cmp -s - "$old_file.back" ||
    { print_with_serial "$found" "$f_prefix" "$f_serial" >"$old_file.back.tmp" && mv -fT "$old_file.back.tmp" "$old_file.back"; }
}

# Prints the content of the file on pmxcfs (old, back, new, other or unknown), and whether pmxcfs is writable (rw or ro).
print_pmxcfs_file_state() {
  shared_path=$R$f_from
  if ! check_pmxcfs_mounted || ! hash_file "$shared_path" || [ ! -f "$shared_path" ]; then
    printf 'unknown ro'
    return
  fi
  case $content in
  "$old_hash") shared_is=old ;;
  "$back_hash") shared_is=back ;;
  "$f_hash") shared_is=new ;;
  *)
    shared_is=other
    read_serial "$shared_path" "$f_prefix"
    # If the step restored content that only another host has saved, its hash is unknown here. It is recognised by its serial number.
    if [ "$f_hash" = - ] && [ "$serial_found" = $((f_serial - 1)) ]; then shared_is=new; fi
    ;;
  esac
  read_boot_id
  shared_try=${shared_path%/*}/.quorate-try-$boot_id-$own_pid~
  if tee "$shared_try" </dev/null >/dev/null && rm -f "$shared_try"; then printf '%s rw' "$shared_is"; else printf '%s ro' "$shared_is"; fi
}

write_rollback_to_pmxcfs() {
  ! lock_pmxcfs 2 || with_cfs_lock "$f_from" replace_pmxcfs_file "$G/old/$f_index.back" "$R$f_from"
  unlock_pmxcfs
}

# Writes the old content with the agreed serial number, on this host only. Unknown content is archived first.
roll_back_local_copy() {
  case $copy in
  back) return 0 ;;
  new)
    if [ "$f_hash" != - ] && [ "$copy_content" != "$f_hash" ] && [ -f "$f_live" ]; then
      archive_file "$f_live" "${G##*/}-$f_index-displaced" "$f_path" || return 1
    fi
    request_daemon_reload || return 1
    ;;
  esac
  replace_local_copy "$G/old/$f_index.back"
}

# $1 source file.
replace_local_copy() {
  lock
  replace_file "$1" "$old_mode" "$old_owner"
  replace_exit=$?
  unlock
  return "$replace_exit"
}

# The daemon may have read the file that is about to be replaced. The request goes into the journal first, so that it survives an interruption.
request_daemon_reload() { append_journal 'copies to tell'; }

# Reloads once per request, however often the rest of the rollback is retried.
run_requested_reloads() {
  reloads_due=$(grep -cxF 'copies to tell' "$G/journal")
  [ "$reloads_due" -gt "$(grep -cxF 'copies told' "$G/journal")" ] || return 0
  errors_before_reload=$action_errors
  read_plan
  for line in $plan; do
    case $line in copied"$TAB"*) with_fields "${line#*"$TAB"}" reload_daemon ;; esac
  done
  unset IFS
  if [ "$action_errors" != "$errors_before_reload" ]; then
    has_vital_error=yes
    return 0
  fi
  while [ "$(grep -cxF 'copies told' "$G/journal")" -lt "$reloads_due" ]; do append_journal 'copies told' || return 0; done
}

# $1 … the command of a "copied" line of the plan.
reload_daemon() {
  if [ "$1" = systemctl ] && [ $# -eq 3 ]; then systemctl reset-failed "$3" >/dev/null 2>&1 </dev/null; fi
  run_rollback_command "$@"
}

# Updates the hashes of managed files that were restored with a higher serial number, so that they are not reported as drift.
adopt_restored_serials() {
  find_state_file files
  [ -f "$state_file" ] || return 0
  lock
  read_plan
  for line in $plan; do
    parse_file_line "$line" || continue
    if [ "$f_prefix" = - ] || [ ! -f "$G/old/$f_index.back" ]; then continue; fi
    own_path=$f_path
    if [ "$f_op" = copy ]; then
      journal_has "copy $f_index shared" || continue
      own_path=$f_from
    fi
    # The list goes through a separate file, so that a partial one never replaces the real one.
    if ! print_managed_files_after_rollback >"$G/files" || ! write_atomically "$S/files" <"$G/files"; then
      unlock
      return 1
    fi
    state_file=$S/files
    [ ! -f "$S/deployed" ] || back_up_state_files
  done
  unlock
}

# Prints the list of managed files, with the hash of the .back file for own_path.
print_managed_files_after_rollback() {
  read_old_file_status
  hash_file "$G/old/$f_index.back" || return 1
  back_hash=$content
  while IFS=$TAB read -r path mode owner store render filled; do
    if [ "$path" = "$own_path" ] && [ "$filled" = "$old_hash" ]; then filled=$back_hash; fi
    printf '%s\t%s\t%s\t%s\t%s\t%s\n' "$path" "$mode" "$owner" "$store" "$render" "$filled" || return 1
  done <"$state_file"
}
