# A step is taken back.

# $1 generation, by the deployer.
verb_revert() {
  trap '' HUP PIPE
  check_fence
  choose "$1"
  revert "$1" deployer
}

# $1 generation, by its own timer: nobody may be watching, and no fence is asked.
# systemd starts it again where it fails, for as long as there is something to take back.
verb_timer() {
  patient=yes
  refused_exit=0
  choose "$1"
  state_of "$1"
  case $state in armed | prepared | reverting) refused_exit=3 ;; esac
  revert "$1" timer
  [ -z "$is_last_try" ] || {
    record end
    exit 4
  }
}

# $1 generation, $2 by whom. Can be broken off anywhere and begun again. What a deployer begins and does not end the timer ends: it runs until all is back.
revert() {
  scratch
  lock_revert
  if [ "$2" = deployer ] && [ -e "$G/prepared" ]; then outlive_deployer "$1"; fi
  lock
  if [ -e "$G/armed" ]; then turn armed reverting || refuse state "generation $1 cannot be taken back"; fi
  if [ "$2" = deployer ] && [ -e "$G/prepared" ]; then turn prepared reverting || refuse state "generation $1 cannot be taken back"; fi
  state_of "$1"
  case $state in
  reverting) ;;
  prepared)
    unlock
    trouble=
    hold "$2"
    record held
    return 0
    ;;
  reverted)
    unlock
    show_left
    record reverted already
    return 0
    ;;
  *) refuse overtaken "generation $1 is $state" ;;
  esac
  begin_rollback "$2"
  begin_state_rollback
  [ "$2" != guard ] || find_files_read main
  later=
  if [ "$2" = guard ] && is_lockstep && grep -q ' begin$' "$G/journal"; then later=yes; fi
  [ -n "$later" ] || acts_before "$2"
  lock
  restore_files "$2" disk
  unlock
  # A quorum may hang on the copies, and a pmxcfs that hangs is waited for: so they come first.
  restore_copies "$2"
  restore_pmxcfs "$2"
  ! units_changed || systemctl daemon-reload </dev/null >/dev/null 2>&1
  reboot_if_read "$1"
  [ -n "$later" ] || acts_after "$2"
  [ "$2" = guard ] || [ -n "$stuck$trouble" ] || compare_units
  restore_state
  [ -n "$stuck" ] || own_what_is_back || stuck=' /var/lib/quorate/files'
  if [ -n "$later" ]; then
    start_later "$1"
    return 0
  fi
  if [ -n "$stuck$trouble$differences" ]; then
    if [ -n "$stuck" ]; then stuck_are=files; elif [ -n "$trouble" ]; then stuck_are=units; else stuck_are=state; fi
    [ -z "$differences" ] || trouble="$trouble${trouble:+;} $differences"
    note "stuck$stuck$trouble"
    try_again "$1" "$2"
    record stuck "$(printf '%s' "$stuck$trouble" | base64 -w0)" "$stuck_are" "$again_pause"
    return 0
  fi
  if [ -n "$has_deferred" ]; then
    rerun_after_boot "$1"
    return 0
  fi
  turn reverting reverted || refuse state "generation $1 cannot be closed"
  [ "$2" != deployer ] || stop_timer "$1"
  show_left
  record reverted "$2"
}

# $1 by whom, with the lock, which it releases.
begin_rollback() {
  end_journal_line
  note "reverting by $1"
  unlock
  ask_what_is_there
  stuck='' trouble='' has_deferred='' unstopped=$NL
}

# $1 generation, prepared. Its timer may have fired already, and has only stopped the units then.
outlive_deployer() {
  timer_of "$1"
  [ "$deadline_left" -gt 0 ] || start_timer "$1" "$quick_pause" "-begun-$own_pid" '' || note 'no timer for what a deployer begins'
}

# $1 generation, $2 by whom. Nobody may be watching: once more in a while, for files without end. All files back, and every other unit told, what still
# does not want to be told is given up after some minutes, but only where somebody has come in since: the host may need just that to be reached. Sets
# again_pause: the seconds between two tries, 0 where there is none any more.
try_again() {
  again_pause=$quick_pause
  if [ -z "$stuck" ] && [ "$(grep -c '^stuck' "$G/journal")" -ge "$quick_tries" ]; then
    again_pause=$slow_pause
    if was_reached; then
      again_pause=0
      noted 'given up' || tell_journal "$1 is taken back but for this, which fails each time and is not tried again:$trouble. All files are as before. Fix it, then run quorate deploy; a restart of this host ends it too."
      note 'given up'
      return 0
    fi
  fi
  again_until=0 again_boot=
  [ ! -f "$G/again" ] || IFS=' ' read -r again_until again_boot <"$G/again"
  boot_id
  uptime_seconds
  # Another try is on its way already.
  if [ "$again_boot" = "$boot_word" ] && is_number "$again_until" && [ "$again_until" -gt "$up_seconds" ]; then return 0; fi
  # Counted from before systemd is told: it may answer when the next try has begun, which must not take its own mark for another one's.
  again_until=$((up_seconds + again_pause))
  if start_timer "$1" "$again_pause" "-again-$own_pid" "$2"; then
    durable_line "$G/again" "$again_until $boot_word" || note 'the time of the next try cannot be written down'
  else
    note 'no timer for another try'
    is_last_try=yes
    [ "$2" = timer ] || again_pause=0
  fi
}
quick_pause=10 quick_tries=30 slow_pause=300 is_last_try=

# $1 a sentence, for whoever looks on this host why something does not run: journalctl -t quorate. Simulated hosts have no journal of their own.
tell_journal() { [ -n "$R" ] || printf '%s\n' "$1" | systemd-cat -t quorate -p err 2>/dev/null; }

# Whether a deployer has come in after a try that did not succeed.
was_reached() { sed -n '/^stuck/,$p' "$G/journal" | grep -qx 'reverting by deployer'; }

# A journal that does not say how putting the new files in place ended was cut off, by a kill, or by a disk that has lost a part of it. Then what is in
# place tells what was begun. Sets is_cut: "files" for these, and "units" where some are in place, so that every unit counts as told.
ask_what_is_there() {
  is_cut=
  if [ ! -e "$G/units" ] || noted activated || noted stopped; then return 0; fi
  is_cut=files
  if noted 'units may have been told' || { is_planned "first$TAB*" && ! noted begun; }; then is_cut=units; fi
  read_plan
  for line in $plan; do
    if [ "$is_cut" = units ] || ! file_line "$line"; then continue; fi
    # pmxcfs may hang.
    if [ "$f_store" = disk ] && is_brought; then
      is_cut=units
      note 'units may have been told'
    fi
  done
}

# Files that a revert could not take our entries out of, and those that it had no whole copy of.
show_left() {
  [ ! -f "$G/journal" ] || while IFS=' ' read -r left_word left_path; do
    case $left_word in left | lost) record "$left_word" "$left_path" ;; esac
  done <"$G/journal"
}
