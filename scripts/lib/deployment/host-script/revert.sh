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

# $1 generation that is reverting: what its last try could not do, and whether there will be another.
show_trouble() {
  trouble_was=$(sed -n 's/^stuck *//p' "$S/generations/$1/journal" 2>/dev/null | tail -n 1)
  [ -n "$trouble_was" ] || return 0
  if grep -qx 'given up' "$S/generations/$1/journal"; then trouble_next=given-up; else trouble_next=again; fi
  record trouble "$1" "$(printf '%s' "$trouble_was" | base64 -w0)" "$trouble_next"
}

# Whether a deployer has come in after a try that did not succeed.
was_reached() { sed -n '/^stuck/,$p' "$G/journal" | grep -qx 'reverting by deployer'; }

# $1 unit: sets was_active and was_enabled, and was_saved if they were recorded. Where that is not written down, or lost, units whose files were there before were at work.
was() {
  was_active=
  [ ! -f "$G/units" ] || while IFS=' ' read -r was_unit was_a was_e; do
    if [ "$was_unit" = "$1" ]; then was_active=$was_a was_enabled=$was_e; fi
  done <"$G/units"
  was_saved=$was_active
  [ -z "$was_active" ] || return 0
  was_active=inactive was_enabled=disabled
  find_plan
  if grep -q "^file\(${TAB}[^$TAB]*\)\{7\}${TAB}[0-9a-f]\{64\}$TAB" "$plan_file"; then was_active=active was_enabled=enabled; fi
}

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

# Whether f_live is what this step makes of it, and was something else before.
is_brought() {
  case $f_op in
  put) [ "$f_hash" != "$f_expect" ] && holds "$f_live" "$f_hash" ;;
  remove) [ "$f_expect" != absent ] && holds "$f_live" absent ;;
  *) false ;;
  esac
}

# $1 … a function and its first words: called with the argument vector of every act behind them. act_name is what the journal calls the act.
each_act() {
  act_number=0 first_number=0
  read_plan
  for line in $plan; do
    case $line in
    act"$TAB"*)
      act_name="act $act_number"
      act_number=$((act_number + 1))
      ;;
    first"$TAB"*)
      act_name="first $first_number"
      first_number=$((first_number + 1))
      ;;
    *) continue ;;
    esac
    with_fields "${line#*"$TAB"}" "$@"
  done
  unset IFS
}

# With a number that may only rise, every host goes on to the agreed one, also where nothing was told yet.
was_told() {
  [ "$is_cut" = units ] || noted "$1 begin" || [ -e "$G/serial" ]
}

# However often a revert is tried, a unit that did what it was told is left alone. While files are stuck it is told once all the same, for what
# is back already may be what the others wait for. Whoever then began with files missing, or did not stop when it had to, is told once more.
undo_once() {
  was_told "$act_name" || return 0
  if [ "$1:$2" = tell_again:guard ] && [ "$3" != systemctl ] && is_planned rerun; then
    has_deferred=yes
    return 0
  fi
  undo_phase=$1 undo_by=$2
  case $1:$stuck in
  stop_what_was_not_there:*) undo_mark="$act_name stopped" ;;
  tell_again:) undo_mark="$act_name told again" ;;
  *) undo_mark="$act_name told again, with files missing" ;;
  esac
  if noted "$act_name told again"; then return 0; fi
  if noted "$undo_mark" && { [ "$1" = tell_again ] || ! was_told_early; }; then return 0; fi
  shift 2
  undo_trouble=$trouble
  "$undo_phase" "$undo_by" "$@"
  if [ -n "$stuck" ] || { [ "$trouble" = "$undo_trouble" ] && ! is_line "$act_name" "$unstopped"; }; then
    note "$undo_mark"
  else
    unstopped=$unstopped$act_name$NL
  fi
}

was_told_early() { noted "$act_name told again, with files missing"; }

acts_before() { each_act undo_once stop_what_was_not_there "$1"; }
acts_after() { each_act undo_once tell_again "$1"; }

# Units that were not running before stop while their files are still there; they may need them to stop. So do those that were stopped before
# their files changed, and may have been started since.
stop_what_was_not_there() {
  [ "$2" = systemctl ] && [ $# -eq 4 ] || return 0
  was "$4"
  case $3 in
  stop) case $act_name in first*) undo systemctl stop "$4" ;; *) ! was_told_early || undo systemctl stop "$4" ;; esac ;;
  start | restart | reload) [ "$was_active" = active ] || [ "$1" = guard ] || undo systemctl stop "$4" ;;
  enable) [ "$was_enabled" = enabled ] || undo systemctl disable "$4" ;;
  esac
  case $1:$3:$was_active:$was_enabled in
  guard:enable:inactive:disabled | guard:*start:inactive:disabled) cancel_start "$4" ;;
  esac
}

# Exactly those that were told are told again, now that the old files are back.
tell_again() {
  tell_by=$1
  shift
  if [ "$1" = systemctl ] && [ $# -eq 3 ]; then
    was "$3"
    case $tell_by:$2 in
    # systemd queued this boot's jobs while the unit was disabled or its file was missing.
    guard:disable) [ "$was_enabled" != enabled ] || { undo systemctl enable "$3" && undo systemctl --no-block start "$3"; } ;;
    guard:stop) [ "$was_active:$was_saved" != active:active ] || undo systemctl --no-block start "$3" ;;
    guard:*) ;;
    *:disable) [ "$was_enabled" != enabled ] || undo systemctl enable "$3" ;;
    *:start | *:stop | *:restart | *:reload)
      [ "$was_active" = active ] || return 0
      # A unit that died often lately is not started again unless this is forgotten.
      systemctl reset-failed "$3" >/dev/null 2>&1 </dev/null
      case $2 in
      reload) again systemctl reload "$3" || undo systemctl restart "$3" ;;
      restart) undo systemctl restart "$3" ;;
      *) undo systemctl start "$3" ;;
      esac
      ;;
    esac
  elif [ "$tell_by" != guard ]; then
    undo "$@"
  fi
}

again() {
  if is_restart "$@"; then restart_back "$3" >/dev/null 2>"$T/err" 7>&-; else timeout -k 2 60 "$@" >/dev/null 2>"$T/err" </dev/null 7>&-; fi
}

undo() {
  if again "$@"; then
    record undid "$*"
  else
    undo_why="$* ($(excerpt "$T/err"))"
    note "could not: $*"
    trouble="$trouble $undo_why"
    record trouble "$(printf '%s' "$undo_why" | base64 -w0)"
  fi
}

# $1 by whom, $2 the store.
restore_files() {
  restore_by=$1 restore_store=$2 restored=$NL
  [ "$2" != disk ] || restore_together
  read_plan
  for line in $plan; do
    file_line "$line" || continue
    if [ "$f_store" != "$restore_store" ] || is_line "$f_index" "$restored"; then continue; fi
    restore_file "$restore_by" || stuck="$stuck $f_path"
  done
  remove_folders "$restore_store"
}

# Files that are as the step left them go back as they came: each is laid beside its place, the disk is waited for once, what is in place is looked at once more,
# and all are renamed. Sets `restored` to their numbers. Wherever anything is odd the file is left to restore_file, which also goes on from any point of this.
restore_together() {
  [ -z "$is_cut" ] || return 0
  journal=$NL$(cat "$G/journal")$NL
  going='' backs='' sums=''
  read_plan
  for line in $plan; do
    if ! file_line "$line" || ! is_as_left; then continue; fi
    going=$going$line$NL
    [ "$f_op" = remove ] || sums="$sums$f_hash  $f_live$NL"
    [ "$old_hash" != absent ] || continue
    backs=$backs$back_temporary$NL sums="$sums$old_hash  $back_temporary$NL"
    # On a full disk there may still be room for one at a time.
    copy_with "$old_mode" "$old_owner" "$old_file" "$back_temporary" 2>/dev/null || {
      with_lines "$backs" rm -f
      return 0
    }
  done
  if [ -z "$going" ] || ! with_lines "$backs" sync 2>/dev/null || ! find_odd "$sums"; then return 0; fi
  threes='' IFS=$NL
  for line in $going; do
    file_line "$line"
    name_beside
    if [ "$f_expect" = absent ] || is_odd_file "$f_live" || is_odd_file "$back_temporary"; then continue; fi
    threes=$threes$back_temporary$NL$off_temporary$NL$f_live$NL
  done
  with_lines "$threes" exchange 2>/dev/null || return 0
  placed='' folders=$NL sums=''
  IFS=$NL
  for line in $going; do
    file_line "$line"
    name_beside
    if is_odd_file "$f_live" || is_odd_file "$back_temporary"; then continue; fi
    if [ "$f_expect" = absent ]; then mv -fT "$f_live" "$off_temporary"; else take_place "$back_temporary" "$f_live" "$off_temporary"; fi 2>/dev/null || continue
    placed=$placed$line$NL
    is_line "${f_live%/*}" "$folders" || folders=$folders${f_live%/*}$NL
    [ "$f_op" = remove ] || sums="$sums$f_hash  $off_temporary$NL"
  done
  unset IFS
  folders=${folders#"$NL"}
  with_lines "$folders" sync 2>/dev/null || stuck="$stuck $(with_lines "$folders" echo)"
  # Between the last look and the rename a person may have saved one.
  find_odd "$sums" || return 0
  offs='' IFS=$NL
  for line in $placed; do
    file_line "$line"
    name_beside
    is_odd_file "$off_temporary" || restored=$restored$f_index$NL offs=$offs$off_temporary$NL
  done
  unset IFS
  with_lines "$offs" rm -f
}

# Whether nobody has touched f_live since the step put it there, or removed it, and no other try to take it back has begun.
is_as_left() {
  case $f_op:$f_store:$f_prefix:$f_expect in
  remove:*:absent) return 1 ;;
  put:disk:-:*) [ -f "$f_live" ] ;;
  remove:disk:-:*) [ ! -e "$f_live" ] && [ -d "${f_live%/*}" ] ;;
  *) return 1 ;;
  esac && [ ! -L "$f_live" ] && is_line "file $f_index begin" "$journal" && ! is_among || return 1
  name_beside
  for beside in "$lay_temporary" "$back_temporary" "$was_temporary" "$off_temporary" "$G/old/$f_index.edited"; do
    [ ! -e "$beside" ] || return 1
  done
  read_old
}

# $1 lines, then a command, which gets them as its last words. Without lines it is not called.
with_lines() {
  lines=$1
  shift
  IFS=$NL
  # shellcheck disable=SC2086
  set -- "$@" $lines
  unset IFS
  [ -z "$lines" ] || "$@"
}

# $1 lines "SUM  FILE": sets odd to what sha256sum says of those that do not hold it. Fails where it comes to no end.
find_odd() {
  odd=
  [ -z "$1" ] || odd=$(printf '%s' "$1" | sha256sum --check --quiet --strict 2>/dev/null) || [ -n "$odd" ]
}
is_odd_file() {
  case $NL$odd in *"$NL$1: FAILED"*) ;; *) return 1 ;; esac
}

# $1 by whom. A process apart: where pmxcfs hangs, all the rest goes on, and what is not back after 10 s counts as stuck for this time.
restore_pmxcfs() {
  is_shared_planned || return 0
  # Nothing of pmxcfs is touched at boot.
  if [ "$1" = guard ]; then
    restore_files guard pmxcfs
    return
  fi
  if apart $((100 + 300 * $(planned_guests))) restore_pmxcfs_apart "$1"; then stuck=$stuck$apart_said; else stuck="$stuck /etc/pve (it does not answer)"; fi
}

# $1 by whom; prints what is stuck.
restore_pmxcfs_apart() {
  stuck=
  if lock_pmxcfs 5; then restore_files "$1" pmxcfs; else stuck=' /etc/pve (another write has not ended)'; fi
  unlock_pmxcfs
  printf '%s' "$stuck"
}

# $1 tenths of a second, then a function and its words: carried out by a process of its own, for what is asked of pmxcfs may hang for
# minutes. Sets apart_said to what it printed; fails where that is not there in time.
apart() {
  apart_number=$((apart_number + 1))
  apart_file=$G/pmxcfs.$own_pid.$apart_number
  apart_tries=$1
  shift
  rm -f "$apart_file"
  {
    unlock_revert
    trap - EXIT
    "$@" >"$apart_file.tmp" 2>/dev/null
    mv -fT "$apart_file.tmp" "$apart_file"
  } </dev/null >/dev/null 2>&1 &
  until [ -e "$apart_file" ]; do
    [ "$apart_tries" -gt 0 ] || return 1
    apart_tries=$((apart_tries - 1))
    sleep 0.1
  done
  apart_said=$(cat "$apart_file")
  rm -f "$apart_file"
}
apart_number=0

# $1 by whom. Only what was begun; bytes that are neither the old nor the new ones are kept aside.
restore_file() {
  case $f_op in keep | copy) return 0 ;; esac
  noted "file $f_index begin" || [ -e "$G/serial" ] || { [ -n "$is_cut" ] && is_brought; } || return 0
  # At boot pmxcfs is not mounted yet; the next run finishes what waits for it.
  [ "$1" != guard ] || [ "$f_store" != pmxcfs ] || return 1
  # A file that the step has added is not gone because nobody sees it.
  [ "$f_store" = disk ] || pmxcfs_there || return 1
  if is_guest "$f_path"; then
    restore_guest
    return
  fi
  content_of "$f_live" || return 1
  is=$content
  name_beside
  [ "$f_store" != disk ] || undo_half_exchange || return 1
  # Laid, and never renamed: what is there is not ours. With a number that may only rise, every host goes on all the same.
  if [ "$f_store" = disk ] && [ -e "$lay_temporary" ] && [ "$is" != "$f_hash" ] && [ "$f_prefix" = - ]; then
    rm -f "$lay_temporary" "$back_temporary" "$was_temporary"
    return
  fi
  { find_old && look_at_taken_off "$is"; } || return 1
  [ "$f_store" = disk ] || temporary_shared "$f_live"
  rm -f "$lay_temporary" "$back_temporary"
  if [ "$is" = "$old_hash" ] && [ "$f_prefix" = - ]; then
    if [ "$f_store" = pmxcfs ] || [ "$is" = absent ]; then return 0; fi
    if access_of "$f_live" && [ "$access" = "$old_mode $old_owner" ]; then return 0; fi
  elif [ "$is" != "$f_hash" ] && [ "$f_op:$is" != remove:absent ] && is_among; then
    restore_among
    return
  elif [ "$is" != "$f_hash" ] && noted "free of ours $f_index"; then
    return 0
  elif [ "$is" != absent ] && [ "$is" != "$f_hash" ] && [ "$f_prefix" = - ]; then
    cp "$f_live" "$G/old/$f_index.displaced" && keep_for_good "$f_live" "${G##*/}-$f_index-displaced" "$f_path" || return 1
  fi
  if [ "$old_hash" = absent ]; then
    [ "$is" = absent ] || { take_off && sync "${f_live%/*}"; }
    return
  fi
  # Nothing goes back that is not what was saved: the new file stays, and is named.
  if ! find_bytes "$old_file" "$old_hash"; then
    noted "lost $f_path" || note "lost $f_path"
    return 0
  fi
  old_file=$found
  if [ "$f_prefix" = - ]; then
    lay_over=
    ! is_among || lay_over=$is
    lay "$old_file" "$old_mode" "$old_owner" "$is"
    return
  fi
  # A number that may only rise: the old content goes back under the next one, which all hosts were told when they were armed.
  with_serial "$old_file" "$f_prefix" "$f_serial" >"$G/old/$f_index.back" || return 1
  serial_in "$f_live" "$f_prefix"
  [ "$serial_found" = "$f_serial" ] || lay "$G/old/$f_index.back" "$old_mode" "$old_owner" "$is"
}

# Sets old_file, old_hash, old_mode and old_owner: what f_live was before the step, or what a person saved there in the moment of it.
find_old() {
  read_old
  if [ -e "$was_temporary" ]; then
    { holds "$was_temporary" "$old_hash" || keep_edit "$f_index"; } && rm -f "$was_temporary" || return 1
  fi
  [ -e "$old_file.edited" ] || return 0
  old_file=$old_file.edited
  { content_of "$old_file" && access_of "$old_file"; } || return 1
  old_hash=$content old_mode=${access% *} old_owner=${access#* }
}

# Sets old_hash, old_mode and old_owner to what f_live was when it was staged. The plan has the first of them, too; where the others are lost, those of
# the new file have to do.
read_old() {
  old_file=$G/old/$f_index
  old_hash=$f_expect old_mode='' old_owner=''
  { IFS=' ' read -r _ old_mode old_owner <"$old_file.is" && [ -n "$old_owner" ]; } 2>/dev/null || old_mode=$f_mode old_owner=$f_owner
}

# $1 file, $2 the content that it should have: sets found to it, or, where it is damaged, to any other that is kept here with these bytes. Fails where
# nobody has them.
find_bytes() {
  found=$1
  ! holds "$found" "$2" || return 0
  set +f
  found=$(sha256sum -- "$S"/generations/*/old/* "$S"/generations/*/new/* "$S"/adopted/* 2>/dev/null | grep "^$2  " | head -n 1)
  set -f
  found=${found#*  }
  [ -n "$found" ]
}

# What a revert removes, it moves first, for the same reason.
take_off() {
  if [ "$f_store" = pmxcfs ]; then under_shared_lock "$f_path" rm -f "$f_live"; else mv -fT "$f_live" "$off_temporary" && look_at_taken_off "$is"; fi
}

# $1 what was seen in f_live last. What a revert took the place of is that, or what the step had put there, or somebody has saved it since.
look_at_taken_off() {
  [ -e "$off_temporary" ] || return 0
  content_of "$off_temporary" || return 1
  case $content in
  "$1" | "$f_hash" | "$old_hash") ;;
  *) keep_for_good "$off_temporary" "${G##*/}-$f_index-displaced" "$f_path" || return 1 ;;
  esac
  rm -f "$off_temporary"
}

# Somebody else has written in it since, and that stays. What we changed is changed back where it can be told from theirs, by the lines around it;
# else the file is left as it is, which is said, and the next run finds our entries changed. What they took out as well is no conflict (-E).
restore_among() {
  if noted "free of ours $f_index" || noted "left $f_path"; then return 0; fi
  if [ "$old_hash" = absent ]; then found=/dev/null; else find_bytes "$old_file" "$old_hash"; fi
  if [ -n "$found" ] && holds "$G/new/$f_index" "$f_hash" && diff3 -mE "$f_live" "$G/new/$f_index" "$found" >"$G/old/$f_index.among" 2>/dev/null; then
    lay_over=$is
    lay "$G/old/$f_index.among" "$f_mode" "$f_owner" "$is" && note "free of ours $f_index"
  else
    note "left $f_path"
  fi
}

# Files that a revert could not take our entries out of, and those that it had no whole copy of.
show_left() {
  [ ! -f "$G/journal" ] || while IFS=' ' read -r left_word left_path; do
    case $left_word in left | lost) record "$left_word" "$left_path" ;; esac
  done <"$G/journal"
}
