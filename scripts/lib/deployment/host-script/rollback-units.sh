# Undoes the actions of a step.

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

# $1 unit that was neither active nor enabled before the step. systemd queued its start before the guard ran, and disabling a unit leaves that job in the queue.
# A unit that systemd does not know has no job.
cancel_start() { systemctl --no-block stop "$1" >/dev/null 2>&1 </dev/null 7>&- || :; }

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

# After the actions of a rollback: systemctl may exit 0 although the unit has died since. Adds what differs to `trouble`.
compare_units() {
  compared=$NL
  each_act compare_unit
}

# $1 … an action of the plan.
compare_unit() {
  [ "$1" = systemctl ] && [ $# -eq 3 ] && was_told "$act_name" || return 0
  was "$3"
  [ -n "$was_saved" ] || return 0
  case $2:$was_enabled:$was_active in
  enable:enabled:* | disable:enabled:*) restore_unit "$3" enabled yes enable ;;
  enable:* | disable:*) restore_unit "$3" enabled no disable ;;
  start:*:active | stop:*:active | restart:*:active | reload:*:active) restore_unit "$3" active yes start ;;
  start:* | restart:* | reload:*) restore_unit "$3" active no stop ;;
  esac
}

# $1 unit, $2 active or enabled, $3 yes or no: whether it was so before the step, $4 the systemctl command that restores that.
restore_unit() {
  ! is_line "$1 $2" "$compared" || return 0
  compared=$compared$1\ $2$NL
  ! is_unit_restored "$@" || return 0
  again systemctl "$4" "$1"
  ! is_unit_restored "$@" || return 0
  if [ "$3" = yes ]; then unit_fault="it was $2 before the step, and is not now"; else unit_fault="it is $2, and was not before the step"; fi
  trouble="$trouble systemctl $4 $1 ($unit_fault)"
}

is_unit_restored() {
  if unit_is "$2" "$1"; then [ "$3" = yes ]; else [ "$3" = no ]; fi
}
