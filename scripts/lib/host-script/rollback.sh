# Rolls a step back. The "caller" that many functions take is deployer, timer or guard (the boot guard).

# $1 generation, $2 "final" if the deployer has logged in again and will not wait for further attempts.
verb_revert() {
  trap '' HUP PIPE
  check_fence
  select_generation "$1"
  [ "${2-}" != final ] || is_final_call=yes
  roll_back "$1" deployer
}

# $1 generation. Called by its rollback timer, unattended and without a fence check. systemd restarts it after a failure, so a refusal exits 0 once there is
# nothing left to roll back.
verb_timer() {
  waits_forever=yes
  refused_exit=0
  select_generation "$1"
  read_generation_state "$1"
  case $state in armed | prepared | reverting) refused_exit=3 ;; esac
  roll_back "$1" timer
  [ -z "$is_last_try" ] || {
    record end
    exit 4
  }
}

# $1 generation, $2 caller. It can be interrupted anywhere and run again. If the deployer does not finish it, the timer does. rollback-failures.sh says what is
# retried, and for how long.
roll_back() {
  ensure_temp_dir
  lock_rollback
  if [ "$2" = deployer ] && [ -e "$G/prepared" ]; then ensure_rollback_timer "$1"; fi
  lock
  if [ -e "$G/armed" ]; then change_state armed reverting || refuse state "generation $1 cannot be rolled back"; fi
  if [ "$2" = deployer ] && [ -e "$G/prepared" ]; then change_state prepared reverting || refuse state "generation $1 cannot be rolled back"; fi
  read_generation_state "$1"
  case $state in
  reverting) ;;
  prepared)
    unlock
    action_errors=
    hold_units "$2"
    record held
    return 0
    ;;
  reverted)
    unlock
    show_unrestored_files
    record reverted already
    return 0
    ;;
  *) refuse overtaken "generation $1 is $state" ;;
  esac
  begin_rollback "$2"
  begin_state_rollback
  [ "$2" != guard ] || find_files_read_at_boot main
  later=
  if [ "$2" = guard ] && is_lockstep && grep -q ' begin$' "$G/journal"; then later=yes; fi
  [ -n "$later" ] || undo_actions_before_files "$2"
  lock
  restore_files "$2" disk
  restore_folder_access
  unlock
  # The local copies come first, because the quorum may depend on them and the next call may have to wait for pmxcfs.
  restore_local_copies "$2"
  restore_pmxcfs_files "$2"
  ! plan_has_unit_files || systemctl daemon-reload </dev/null >/dev/null 2>&1
  reboot_if_files_were_read "$1"
  [ -n "$later" ] || undo_actions_after_files "$2"
  [ "$2" = guard ] || [ -n "$stuck_files$has_vital_error" ] || compare_units
  [ "$2" = guard ] || forget_removed_units
  restore_state
  [ -n "$stuck_files" ] || adopt_restored_serials || stuck_files=' /var/lib/quorate/files'
  if [ -n "$later" ]; then
    defer_unit_start "$1"
    return 0
  fi
  if [ -n "$stuck_files$action_errors$differences" ]; then
    if [ -n "$stuck_files" ]; then stuck_kind=files; elif [ -n "$action_errors" ]; then stuck_kind=units; else stuck_kind=state; fi
    [ -z "$differences" ] || action_errors="$action_errors${action_errors:+;} $differences"
    if ! may_close_rollback "$2" || ! report_failure old "$action_errors"; then
      append_journal "stuck$stuck_files$action_errors"
      schedule_retry "$1" "$2"
      record stuck "$(printf '%s' "$stuck_files$action_errors" | base64 -w0)" "$stuck_kind" "$retry_pause"
      return 0
    fi
  fi
  if [ -n "$has_deferred" ]; then
    rerun_after_boot "$1"
    return 0
  fi
  change_state reverting reverted || refuse state "generation $1 cannot be marked as finished"
  [ "$2" != deployer ] || stop_rollback_timer "$1"
  show_unrestored_files
  record reverted "$2"
}

# $1 caller. Needs the state lock, and releases it.
begin_rollback() {
  end_journal_line
  append_journal "reverting by $1"
  unlock
  detect_interrupted_activation
  stuck_files='' action_errors='' has_vital_error='' has_deferred='' unstopped=$NL
}

# $1 a prepared generation. Its timer may have fired already and only stopped the units. A new timer then finishes the rollback if the deployer is lost.
ensure_rollback_timer() {
  read_deadline "$1"
  [ "$deadline_left" -gt 0 ] || start_rollback_timer "$1" "$quick_pause" "-begun-$own_pid" '' || append_journal 'no timer for what a deployer begins'
}

# $1 generation, $2 caller. Schedules another attempt, because the host may be unattended. If only actions or the running state still fail, the retries slow down
# after some minutes. Sets retry_pause to the seconds between attempts, or to 0 if none could be scheduled.
schedule_retry() {
  retry_pause=$quick_pause
  if [ -z "$stuck_files" ] && has_used_quick_tries; then retry_pause=$slow_pause; fi
  retry_until=0 retry_boot=
  [ ! -f "$G/again" ] || IFS=' ' read -r retry_until retry_boot <"$G/again"
  read_boot_id
  read_uptime
  # Another attempt is already scheduled.
  if [ "$retry_boot" = "$boot_id" ] && is_number "$retry_until" && [ "$retry_until" -gt "$up_seconds" ]; then return 0; fi
  # The time is computed before systemd is called. systemd may answer after the next attempt has begun, which must not mistake its own entry for that of a later
  # attempt.
  retry_until=$((up_seconds + retry_pause))
  if start_rollback_timer "$1" "$retry_pause" "-again-$own_pid" "$2"; then
    write_line_atomically "$G/again" "$retry_until $boot_id" || append_journal 'the time of the next try cannot be written down'
  else
    append_journal 'no timer for another try'
    is_last_try=yes
    [ "$2" = timer ] || retry_pause=0
  fi
}
quick_pause=10 slow_pause=300 is_last_try=

# If the journal does not say how the activation ended, it was killed or a disk error truncated the journal. The live files then show how far it got. Sets
# interrupted_in to "files", or to "units" if any new file is in place, so that every action counts as started.
detect_interrupted_activation() {
  interrupted_in=
  if [ ! -e "$G/units" ] || journal_has activated || journal_has stopped; then return 0; fi
  interrupted_in=files
  if journal_has 'units may have been told' || { plan_has "first$TAB*" && ! journal_has begun; }; then interrupted_in=units; fi
  read_plan
  for line in $plan; do
    if [ "$interrupted_in" = units ] || ! parse_file_line "$line"; then continue; fi
    # Only files on disk are checked, because pmxcfs may hang.
    if [ "$f_store" = disk ] && is_file_applied; then
      interrupted_in=units
      append_journal 'units may have been told'
    fi
  done
}

# Reports co-managed files whose changes could not be undone ("left"), files without an intact old copy ("lost"), and what was given up ("failed").
show_unrestored_files() {
  [ ! -f "$G/journal" ] || while IFS=' ' read -r left_word left_path; do
    case $left_word in left | lost) record "$left_word" "$left_path" ;; esac
    case "$left_word $left_path" in 'failed new '?* | 'failed old '?*) record unrestored "${left_path%% *}" "$(printf '%s' "${left_path#* }" | base64 -w0)" ;; esac
  done <"$G/journal"
}
