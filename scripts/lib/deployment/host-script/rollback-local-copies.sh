# Copies of what is on pmxcfs.

# $1 by whom. A host's own copy of a file that all share is what its daemon lives by. While pmxcfs can be written, the old content goes back
# there, under the number that all were told when they were armed: by the host that wrote the new one, or by any other where that one does
# not. Where it cannot, for the change itself may have cost the quorum, every host puts its own copy back, and tells its daemon. Then pmxcfs
# is looked at again for as long as it takes: it must not come back with the new content.
restore_local_copies() {
  copies_by=$1
  copies_grace=5
  ! plan_has_pmxcfs_files || copies_grace=0
  read_plan
  for line in $plan; do
    if ! parse_file_line "$line" || [ "$f_op" != copy ]; then continue; fi
    restore_local_copy || stuck="$stuck $f_path"
  done
  [ "$copies_by" = guard ] || ! journal_has 'copies to tell' || run_requested_reloads
}

# One copy of the plan. Fails where it has to be looked at again.
restore_local_copy() {
  read_old_file_status
  repair_rollback_file
  hash_file "$G/old/$f_index.back" && [ -n "$content" ] || return 1
  back_hash=$content
  copies_round=0
  if [ "$copies_by" = guard ]; then
    # Whatever number the others have by now, a daemon that starts with the highest is let in. What pmxcfs holds is seen later.
    replace_local_copy "$G/old/$f_index.back"
    return 1
  fi
  while :; do
    copies_round=$((copies_round + 1))
    shared='unknown ro'
    ! run_in_background 20 print_pmxcfs_file_state || shared=$apart_said
    hash_file "$f_live" || return 1
    copy_content=$content
    case $content in "$old_hash") copy=old ;; "$back_hash") copy=back ;; *) copy=new ;; esac
    case $copy:$shared in
    # Never put in place, or not yet seen here: then pmxcfs will bring what the others put back.
    old:old*) return 0 ;;
    # Raised by the guard, and nothing was ever shared.
    *:'old rw')
      [ "$copy" = back ] || request_daemon_reload || return 1
      replace_local_copy "$G/old/$f_index"
      return
      ;;
    back:back*)
      append_journal "copy $f_index shared"
      return
      ;;
    # pmxcfs follows within a moment, and reloads.
    *:back*)
      if [ "$copies_round" -gt 5 ]; then
        roll_back_local_copy && append_journal "copy $f_index shared"
        return
      fi
      ;;
    # What somebody else wrote there since is theirs.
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

# What a revert lays was made when the step was staged. Where it is damaged by now it is made anew, as long as its source is whole.
repair_rollback_file() {
  find_file_by_hash "$old_file" "$old_hash" || return 0
  print_with_serial "$found" "$f_prefix" "$f_serial" | cmp -s - "$old_file.back" ||
    { print_with_serial "$found" "$f_prefix" "$f_serial" >"$old_file.back.tmp" && mv -fT "$old_file.back.tmp" "$old_file.back"; }
}

# Prints what the shared file is, old, back, new or other, and whether it can be written, rw or ro.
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
    # Where bytes that another host keeps went back, they are known by their number only.
    if [ "$f_hash" = - ] && [ "$serial_found" = $((f_serial - 1)) ]; then shared_is=new; fi
    ;;
  esac
  read_boot_id
  shared_try=${shared_path%/*}/.quorate-try-$boot_word-$own_pid~
  if tee "$shared_try" </dev/null >/dev/null && rm -f "$shared_try"; then printf '%s rw' "$shared_is"; else printf '%s ro' "$shared_is"; fi
}

write_rollback_to_pmxcfs() {
  ! lock_pmxcfs 2 || with_cfs_lock "$f_from" replace_pmxcfs_file "$G/old/$f_index.back" "$R$f_from"
  unlock_pmxcfs
}

# The old content under the agreed number, on this host alone. Bytes that are nobody's are kept aside.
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

# $1 source.
replace_local_copy() {
  lock
  replace_file "$1" "$old_mode" "$old_owner"
  lay_ended=$?
  unlock
  return "$lay_ended"
}

# A daemon may have read what is replaced now. Written down first: whoever goes on from here tells it.
request_daemon_reload() { append_journal 'copies to tell'; }

# Once for each time that something was replaced, however often the rest is tried.
run_requested_reloads() {
  copied_due=$(grep -cxF 'copies to tell' "$G/journal")
  [ "$copied_due" -gt "$(grep -cxF 'copies told' "$G/journal")" ] || return 0
  copied_trouble=$trouble
  read_plan
  for line in $plan; do
    case $line in copied"$TAB"*) with_fields "${line#*"$TAB"}" reload_daemon ;; esac
  done
  unset IFS
  [ "$trouble" = "$copied_trouble" ] || return 0
  while [ "$(grep -cxF 'copies told' "$G/journal")" -lt "$copied_due" ]; do append_journal 'copies told' || return 0; done
}

# $1 … what is told where a copy was put back.
reload_daemon() {
  if [ "$1" = systemctl ] && [ $# -eq 3 ]; then systemctl reset-failed "$3" >/dev/null 2>&1 </dev/null; fi
  run_rollback_command "$@"
}

# What went back under the next number is ours as the bytes before it were, and nobody's edit.
adopt_restored_serials() {
  find_state_file files
  [ -f "$known_at" ] || return 0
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
    # By a file of its own: of a table that could not be written whole nothing may come into the real one.
    if ! print_managed_files_after_rollback >"$G/files" || ! write_atomically "$S/files" <"$G/files"; then
      unlock
      return 1
    fi
    known_at=$S/files
    [ ! -f "$S/deployed" ] || back_up_state_files
  done
  unlock
}

# The table of managed files with the number that is back.
print_managed_files_after_rollback() {
  read_old_file_status
  hash_file "$G/old/$f_index.back" || return 1
  back_hash=$content
  while IFS=$TAB read -r path mode owner store render filled; do
    if [ "$path" = "$own_path" ] && [ "$filled" = "$old_hash" ]; then filled=$back_hash; fi
    printf '%s\t%s\t%s\t%s\t%s\t%s\n' "$path" "$mode" "$owner" "$store" "$render" "$filled" || return 1
  done <"$known_at"
}
