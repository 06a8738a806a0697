# A step is taken back.

# $1 generation, by the deployer.
verb_revert() {
  trap '' HUP PIPE
  check_fence
  select_generation "$1"
  roll_back "$1" deployer
}

# $1 generation, by its own timer: nobody may be watching, and no fence is asked.
# systemd starts it again where it fails, for as long as there is something to take back.
verb_timer() {
  patient=yes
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

# $1 generation, $2 by whom. Can be broken off anywhere and begun again. What a deployer begins and does not end the timer ends: it runs until all is back.
roll_back() {
  ensure_temp_dir
  lock_rollback
  if [ "$2" = deployer ] && [ -e "$G/prepared" ]; then ensure_rollback_timer "$1"; fi
  lock
  if [ -e "$G/armed" ]; then change_state armed reverting || refuse state "generation $1 cannot be taken back"; fi
  if [ "$2" = deployer ] && [ -e "$G/prepared" ]; then change_state prepared reverting || refuse state "generation $1 cannot be taken back"; fi
  read_generation_state "$1"
  case $state in
  reverting) ;;
  prepared)
    unlock
    trouble=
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
  unlock
  # A quorum may hang on the copies, and a pmxcfs that hangs is waited for: so they come first.
  restore_local_copies "$2"
  restore_pmxcfs_files "$2"
  ! plan_has_unit_files || systemctl daemon-reload </dev/null >/dev/null 2>&1
  reboot_if_files_were_read "$1"
  [ -n "$later" ] || undo_actions_after_files "$2"
  [ "$2" = guard ] || [ -n "$stuck$trouble" ] || compare_units
  restore_state
  [ -n "$stuck" ] || adopt_restored_serials || stuck=' /var/lib/quorate/files'
  if [ -n "$later" ]; then
    defer_unit_start "$1"
    return 0
  fi
  if [ -n "$stuck$trouble$differences" ]; then
    if [ -n "$stuck" ]; then stuck_are=files; elif [ -n "$trouble" ]; then stuck_are=units; else stuck_are=state; fi
    [ -z "$differences" ] || trouble="$trouble${trouble:+;} $differences"
    append_journal "stuck$stuck$trouble"
    schedule_retry "$1" "$2"
    record stuck "$(printf '%s' "$stuck$trouble" | base64 -w0)" "$stuck_are" "$again_pause"
    return 0
  fi
  if [ -n "$has_deferred" ]; then
    rerun_after_boot "$1"
    return 0
  fi
  change_state reverting reverted || refuse state "generation $1 cannot be closed"
  [ "$2" != deployer ] || stop_rollback_timer "$1"
  show_unrestored_files
  record reverted "$2"
}

# $1 by whom, with the lock, which it releases.
begin_rollback() {
  end_journal_line
  append_journal "reverting by $1"
  unlock
  detect_interrupted_activation
  stuck='' trouble='' has_deferred='' unstopped=$NL
}

# $1 generation, prepared. Its timer may have fired already, and has only stopped the units then.
ensure_rollback_timer() {
  read_deadline "$1"
  [ "$deadline_left" -gt 0 ] || start_rollback_timer "$1" "$quick_pause" "-begun-$own_pid" '' || append_journal 'no timer for what a deployer begins'
}

# $1 generation, $2 by whom. Nobody may be watching: once more in a while, for files without end. All files back, and every other unit told, what still
# does not want to be told is given up after some minutes, but only where somebody has come in since: the host may need just that to be reached. Sets
# again_pause: the seconds between two tries, 0 where there is none any more.
schedule_retry() {
  again_pause=$quick_pause
  if [ -z "$stuck" ] && [ "$(grep -c '^stuck' "$G/journal")" -ge "$quick_tries" ]; then
    again_pause=$slow_pause
    if has_deployer_reconnected; then
      again_pause=0
      journal_has 'given up' || log_to_journald "$1 is taken back but for this, which fails each time and is not tried again:$trouble. All files are as before. Fix it, then run quorate deploy; a restart of this host ends it too."
      append_journal 'given up'
      return 0
    fi
  fi
  again_until=0 again_boot=
  [ ! -f "$G/again" ] || IFS=' ' read -r again_until again_boot <"$G/again"
  read_boot_id
  read_uptime
  # Another try is on its way already.
  if [ "$again_boot" = "$boot_word" ] && is_number "$again_until" && [ "$again_until" -gt "$up_seconds" ]; then return 0; fi
  # Counted from before systemd is told: it may answer when the next try has begun, which must not take its own mark for another one's.
  again_until=$((up_seconds + again_pause))
  if start_rollback_timer "$1" "$again_pause" "-again-$own_pid" "$2"; then
    write_line_atomically "$G/again" "$again_until $boot_word" || append_journal 'the time of the next try cannot be written down'
  else
    append_journal 'no timer for another try'
    is_last_try=yes
    [ "$2" = timer ] || again_pause=0
  fi
}
quick_pause=10 quick_tries=30 slow_pause=300 is_last_try=

# $1 a sentence, for whoever looks on this host why something does not run: journalctl -t quorate. Simulated hosts have no journal of their own.
log_to_journald() { [ -n "$R" ] || printf '%s\n' "$1" | systemd-cat -t quorate -p err 2>/dev/null; }

# Whether a deployer has come in after a try that did not succeed.
has_deployer_reconnected() { sed -n '/^stuck/,$p' "$G/journal" | grep -qx 'reverting by deployer'; }

# A journal that does not say how putting the new files in place ended was cut off, by a kill, or by a disk that has lost a part of it. Then what is in
# place tells what was begun. Sets is_cut: "files" for these, and "units" where some are in place, so that every unit counts as told.
detect_interrupted_activation() {
  is_cut=
  if [ ! -e "$G/units" ] || journal_has activated || journal_has stopped; then return 0; fi
  is_cut=files
  if journal_has 'units may have been told' || { plan_has "first$TAB*" && ! journal_has begun; }; then is_cut=units; fi
  read_plan
  for line in $plan; do
    if [ "$is_cut" = units ] || ! parse_file_line "$line"; then continue; fi
    # pmxcfs may hang.
    if [ "$f_store" = disk ] && is_file_applied; then
      is_cut=units
      append_journal 'units may have been told'
    fi
  done
}

# Files that a revert could not take our entries out of, and those that it had no whole copy of.
show_unrestored_files() {
  [ ! -f "$G/journal" ] || while IFS=' ' read -r left_word left_path; do
    case $left_word in left | lost) record "$left_word" "$left_path" ;; esac
  done <"$G/journal"
}
