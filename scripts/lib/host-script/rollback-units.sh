# Undoes the actions of a step.

# $1 unit. Sets was_active and was_enabled to its state before the step, and was_saved if that was recorded. Without a record, the unit counts as active and
# enabled if any of the step's files existed before.
read_saved_unit_state() {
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

# $1 … a function and its first arguments. Calls it for every action of the plan, with the action's argument vector appended. act_name is the action's name in
# the journal.
for_each_action() {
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

# $1 the action's name. If the step has a file with a serial number, every action counts as started, because every host must move on to the agreed number.
was_action_started() {
  [ "$interrupted_in" = units ] || journal_has "$1 begin" || [ -e "$G/serial" ]
}

# $1 stop_new_unit or rerun_action, $2 caller, then the action. An action that was undone successfully is skipped in later attempts. While files are stuck it
# still runs once, because other hosts may be waiting for the part that is restored. It runs again later if it ran with files missing, or if its unit failed to
# stop.
undo_action_once() {
  was_action_started "$act_name" || return 0
  if [ "$1:$2" = rerun_action:guard ] && [ "$3" != systemctl ] && plan_has rerun; then
    has_deferred=yes
    return 0
  fi
  undo_phase=$1 undo_by=$2
  case $1:$stuck_files in
  stop_new_unit:*) undo_mark="$act_name stopped" ;;
  rerun_action:) undo_mark="$act_name told again" ;;
  *) undo_mark="$act_name told again, with files missing" ;;
  esac
  if journal_has "$act_name told again"; then return 0; fi
  if journal_has "$undo_mark" && { [ "$1" = rerun_action ] || ! was_rerun_early; }; then return 0; fi
  shift 2
  errors_before_undo=$action_errors
  if [ "$undo_phase" = rerun_action ] && [ "$undo_by" != guard ] && has_ended_attempts "$@"; then
    add_rollback_error "$* (the host or the rollback stopped twice while it ran)"
  else
    "$undo_phase" "$undo_by" "$@"
  fi
  [ -n "$stuck_files" ] || [ "$action_errors" = "$errors_before_undo" ] || classify_failed_action "$@"
  [ "$undo_phase" != rerun_action ] || [ "$undo_by" = guard ] || [ -n "$stuck_files" ] || run_replaced_commands
  if [ -n "$stuck_files" ] || { [ "$action_errors" = "$errors_before_undo" ] && ! has_line "$act_name" "$unstopped"; }; then
    append_journal "$undo_mark"
  else
    unstopped=$unstopped$act_name$NL
  fi
}

# $1 … an action. Counts the attempts at a new command, because one that reboots the host would otherwise do so after every boot.
has_ended_attempts() {
  [ -z "$stuck_files" ] && plan_has rerun && is_new_action && ! is_vital_action "$@" && ! needs_retry "$@" || return 1
  [ "$(grep -cxF "$act_name tried" "$G/journal")" -lt 2 ] || return 0
  append_journal "$act_name tried"
  return 1
}

# Runs the commands of the deployed commit that the action act_name has replaced.
run_replaced_commands() {
  errors_before_action=$errors_before_undo errors_before_undo=$action_errors
  read_plan
  for replaced_line in $plan; do
    case $replaced_line in "replaced$TAB$act_name$TAB"*) with_fields "${replaced_line#*"$TAB"*"$TAB"}" run_rollback_command ;; esac
  done
  unset IFS
  [ "$action_errors" = "$errors_before_undo" ] || report_last_error old
  errors_before_undo=$errors_before_action
}

was_rerun_early() { journal_has "$act_name told again, with files missing"; }

undo_actions_before_files() {
  unhide_sshd_files
  for_each_action undo_action_once stop_new_unit "$1"
}

undo_actions_after_files() {
  for_each_action undo_action_once rerun_action "$1"
  [ "$1" = guard ] || [ -n "$stuck_files" ] || clean_up_new_items
}

# Runs the commands that remove a new item, once. Nothing else knows what its other commands have started.
clean_up_new_items() {
  plan_has "cleanup$TAB*" && ! journal_has 'cleaned up' || return 0
  append_journal 'cleaned up'
  errors_before_undo=$action_errors
  read_plan
  for cleanup_line in $plan; do
    case $cleanup_line in "cleanup$TAB"*) with_fields "${cleanup_line#*"$TAB"}" run_cleanup_command ;; esac
  done
  unset IFS
  [ "$action_errors" = "$errors_before_undo" ] || report_last_error new
}

# $1 the name of the item's first command, then the command to run.
run_cleanup_command() {
  was_action_started "$1" || return 0
  shift
  run_rollback_command "$@"
}

# $1 caller, then the action. Stops units that were not running before the step while their new files are still in place, because they may need those to stop.
# Also stops units that the step stopped before its files changed, because they may have been started since.
stop_new_unit() {
  [ "$2" = systemctl ] && [ $# -eq 4 ] || return 0
  read_saved_unit_state "$4"
  case $3 in
  stop) case $act_name in first*) stop_unit "$4" ;; *) ! was_rerun_early || stop_unit "$4" ;; esac ;;
  start | restart | reload) [ "$was_active" = active ] || [ "$1" = guard ] || stop_unit "$4" ;;
  enable) [ "$was_enabled" = enabled ] || disable_unit "$4" ;;
  esac
  case $1:$3:$was_active:$was_enabled in
  guard:enable:inactive:disabled | guard:*start:inactive:disabled) cancel_start_job "$4" ;;
  esac
}

# systemctl fails for a unit that does not exist, which is as stopped and disabled as it can be.
stop_unit() { try_rollback_command systemctl stop "$1" || ! may_be_running "$1" || add_command_error systemctl stop "$1"; }
disable_unit() { try_rollback_command systemctl disable "$1" || ! unit_is enabled "$1" || add_command_error systemctl disable "$1"; }

# $1 unit that was neither active nor enabled before the step. systemd queued its start before the guard ran, and disabling a unit leaves that job in the queue.
# A unit that systemd does not know has no job.
cancel_start_job() { systemctl --no-block stop "$1" >/dev/null 2>&1 </dev/null 7>&- || :; }

# $1 caller, then the action. Repeats or reverses an action that the step had started, now that the old files are back.
rerun_action() {
  rerun_by=$1
  shift
  if [ "$1" = systemctl ] && [ $# -eq 3 ]; then
    read_saved_unit_state "$3"
    case $rerun_by:$2 in
    # systemd queued this boot's jobs while the unit was disabled or its file was missing.
    guard:disable) [ "$was_enabled" != enabled ] || { run_rollback_command systemctl enable "$3" && run_rollback_command systemctl --no-block start "$3"; } ;;
    guard:stop) [ "$was_active:$was_saved" != active:active ] || run_rollback_command systemctl --no-block start "$3" ;;
    guard:*) ;;
    *:disable) [ "$was_enabled" != enabled ] || run_rollback_command systemctl enable "$3" ;;
    *:*-restart) [ "$was_active" != active ] || run_rollback_command "$@" ;;
    *:start | *:stop | *:restart | *:reload)
      [ "$was_active" = active ] || return 0
      # This resets the start limit, which would block a unit that has failed repeatedly.
      systemctl reset-failed "$3" >/dev/null 2>&1 </dev/null
      if is_sshd_load "$@"; then
        undo_sshd_load "$2" "$3"
        return
      fi
      case $2 in
      reload) try_rollback_command systemctl reload "$3" || run_rollback_command systemctl restart "$3" ;;
      restart) run_rollback_command systemctl restart "$3" ;;
      *) run_rollback_command systemctl start "$3" ;;
      esac
      ;;
    esac
  elif [ "$rerun_by" != guard ]; then
    run_rollback_command "$@"
  fi
}

# $1 … a command. Leaves its errors in $T/err.
try_rollback_command() {
  if is_guest_reboot "$@"; then
    undo_guest_restart "$3" "${5:-60}" >/dev/null 2>"$T/err" 7>&-
    return
  fi
  read_rollback_limit
  if is_pve_program "$1"; then set -- with_usual_umask timeout -k 2 "$rollback_limit" "$@"; else set -- timeout -k 2 "$rollback_limit" "$@"; fi
  # quorate-app returns an application's data only to its old files.
  if [ -z "${stuck_files-}" ]; then undo_kind=complete; else undo_kind=partial; fi
  QUORATE_UNDO=$undo_kind "$@" >/dev/null 2>"$T/err" </dev/null 7>&-
  undo_exit=$?
  [ "$undo_exit" -ne 124 ] || print_too_slow "$rollback_limit" >"$T/err"
  return "$undo_exit"
}

# $1 … a command. Reports the result, and adds a failure to action_errors.
run_rollback_command() {
  if try_rollback_command "$@"; then record undid "$*"; else add_command_error "$@"; fi
}

# $1 … the command that try_rollback_command has just run.
add_command_error() {
  append_journal "could not: $*"
  [ -s "$T/err" ] || echo "exited with ${undo_exit-1}" >"$T/err"
  add_rollback_error "$* ($(print_excerpt "$T/err"))"
}

add_rollback_error() {
  action_errors="$action_errors $1"
  record trouble "$(printf '%s' "$1" | base64 -w0)"
}

# After the actions of a rollback: systemctl may exit 0 although the unit has died since. Adds what differs to action_errors.
compare_units() {
  compared=$NL has_started_unit=
  for_each_action compare_unit
}

# $1 … an action of the plan.
compare_unit() {
  [ "$1" = systemctl ] && [ $# -eq 3 ] || return 0
  read_saved_unit_state "$3"
  [ -n "$was_saved" ] || return 0
  if ! was_action_started "$act_name"; then
    # A unit that an earlier action started may have started this one as a dependency.
    case $has_started_unit:$2:$was_active in yes:*start:inactive) restore_unit "$3" active no stop ;; esac
    return 0
  fi
  case $2 in start | restart) has_started_unit=yes ;; esac
  case $2:$was_enabled:$was_active in
  enable:enabled:* | disable:enabled:*) restore_unit "$3" enabled yes enable ;;
  enable:* | disable:*) restore_unit "$3" enabled no disable ;;
  start:*:active | stop:*:active | restart:*:active | reload:*:active) restore_unit "$3" active yes start ;;
  start:* | restart:* | reload:*) restore_unit "$3" active no stop ;;
  esac
}

# $1 unit, $2 active or enabled, $3 yes or no: whether it was so before the step, $4 the systemctl command that restores that.
restore_unit() {
  ! has_line "$1 $2" "$compared" || return 0
  compared=$compared$1\ $2$NL
  case $action_errors in *" $1 ("*) return 0 ;; esac
  ! is_unit_restored "$@" || return 0
  try_rollback_command systemctl "$4" "$1"
  ! is_unit_restored "$@" || return 0
  if [ "$3" = yes ]; then unit_fault="it was $2 before the step, but no longer is"; else unit_fault="it is $2, but was not before the step"; fi
  action_errors="$action_errors systemctl $4 $1 ($unit_fault)"
  if [ "$4" = start ] && is_vital_unit "$1"; then has_vital_error=yes; fi
}

is_unit_restored() {
  if unit_is "$2" "$1"; then [ "$3" = yes ]; else [ "$3" = no ]; fi
}
