# Runs the actions of a step.

# Before the files change. Once a unit's file is gone, systemd no longer runs its ExecStop, and marks a timer or socket as failed.
stop_removed_units() {
  plan_has "file$TAB*${TAB}remove$TAB/etc/systemd/system/*" || return 0
  follows_command=
  run_unit_actions act is_early_action
}

# $1 … an action. A user's unit keeps its place behind a command, which may need the unit, unless quorate has added the action.
is_early_action() {
  [ "$1" = systemctl ] || follows_command=yes
  case "$# $1 ${2-}" in '3 systemctl stop' | '3 systemctl disable') ;; *) return 1 ;; esac
  case $follows_command:$3 in :* | *:quorate-*) ;; *) plan_has "stops$TAB$3" || return 1 ;; esac
  is_unit_file_removed "$3" || is_unit_file_removed "${3%%@*}@.${3##*.}" || return 1
  early_actions="$early_actions $number "
}
early_actions=

is_unit_file_removed() { plan_has "file$TAB*${TAB}remove$TAB/etc/systemd/system/$1$TAB*"; }

is_remaining_action() {
  case $early_actions in *" $number "*) return 1 ;; esac
}

# $1 act or first: which lines of the plan to run. $2 a function that selects among them.
run_unit_actions() {
  action_kind=$1 action_filter=${2-is_remaining_action}
  number=0
  read_plan
  for line in $plan; do
    IFS=$TAB
    # shellcheck disable=SC2086
    set -- $line
    unset IFS
    [ "$1" = "$action_kind" ] || continue
    shift
    if "$action_filter" "$@"; then run_action "$@"; fi
    number=$((number + 1))
  done
}

# $1 … the action with this `number`.
run_action() {
  [ -e "$G/armed" ] || refuse overtaken 'the step has already been rolled back'
  append_journal "$action_kind $number begin" || refuse state 'cannot write the journal'
  # An action must end before the rollback timer fires, because the two could undo each other.
  read_deadline "${G##*/}"
  left=$((deadline_left - 3))
  [ "$left" -gt 0 ] || refuse late 'no time is left before the rollback timer fires'
  is_guest_off=no is_optional=
  if plan_has "optional$TAB$action_kind $number$TAB*" && { [ "$1" = systemctl ] || ! is_vital_action "$@"; }; then
    is_optional=yes
    # If it hangs, the rest of the step needs the time that the deployer has added to the timer for that.
    left=$((left - 15 * timeout_factor > left / 3 ? left - 15 * timeout_factor : left / 3 + 1))
    if plan_has "optional$TAB$action_kind $number${TAB}retired" && ! is_sshd_load "$@" && find_opposite_verb "$@"; then
      set -- systemctl "$opposite_verb" "$3"
      record skipped "$number"
    fi
  fi
  if is_sshd_load "$@"; then
    choose_sshd_verb "$2" "$3" || fail_action "sshd -t rejects the new configuration: $(print_excerpt "$T/sshd")"
    if [ -n "$sshd_verb" ]; then set -- systemctl "$sshd_verb" "$3"; else set -- true; fi
  elif [ -z "$is_optional" ] && is_load_of_down_unit "$@"; then
    # systemd neither reloads such a unit, nor starts one that has reached its start limit.
    systemctl reset-failed "$3" >/dev/null 2>&1 </dev/null
    [ "$2" != reload ] || set -- systemctl restart "$3"
  fi
  if is_guest_reboot "$@"; then
    needs_lease=no
    ! plan_has "renew$TAB$3" || needs_lease=yes
    restart_guest "$left" "$3" "${5:-60}" "$needs_lease" </dev/null >"$T/out" 2>"$T/err" && report_pve_warnings "$3" "$T/out" "$T/err"
  elif is_pve_program "$1"; then
    with_usual_umask timeout -k 1 "$left" "$@" </dev/null >"$T/out" 2>"$T/err" && report_pve_warnings - "$T/out" "$T/err"
  else
    QUORATE_STEP=${G##*/} timeout -k 1 "$left" "$@" </dev/null >"$T/out" 2>"$T/err"
  fi
  action_exit=$?
  [ "$action_exit" -eq 0 ] || ! is_unit_already_gone "$@" || action_exit=0
  [ "$is_guest_off" = no ] || record off "$3"
  output=
  [ ! -s "$T/err" ] || output=$(head -c 4096 "$T/err" | base64 -w0)
  record told "$number" "$action_exit" "$output"
  if [ "$action_exit" -ne 0 ] && [ -n "$is_optional" ] && find_opposite_verb "$@"; then
    # The unit did not run with these files before either.
    record skipped "$number"
    action_exit=0
  fi
  if [ "$action_exit" -ne 0 ] && [ -n "$is_optional" ] && ! has_unit_rejected_files "$@"; then
    [ "$action_exit" -ne 124 ] || print_too_slow "$left" >"$T/err"
    [ -s "$T/err" ] || echo "exited with $action_exit" >"$T/err"
    output="$* ($(print_excerpt "$T/err"))"
    record tolerated "$number" "$(printf '%s' "$output" | base64 -w0)"
    action_exit=0
  fi
  ! has_action_timed_out || fail_action "$* exited with $action_exit, because it did not finish in the $left s that remained on the rollback timer" slow
  [ "$action_exit" -eq 0 ] || fail_action "$* exited with $action_exit$([ ! -s "$T/err" ] || printf ': ')$(print_excerpt "$T/err")"
  append_journal "$action_kind $number done" || refuse state 'cannot write the journal'
}

# $1 … an action. Whether it starts or reloads a unit that should have been running before the step, and is still down.
is_load_of_down_unit() {
  case "$# $1 ${2-}" in '3 systemctl start' | '3 systemctl restart' | '3 systemctl reload') ;; *) return 1 ;; esac
  [ -f "$G/units" ] && ! plan_has "undoes$TAB*" || return 1
  while IFS= read -r saved_unit; do
    case $saved_unit in
    "$3 inactive enabled") unit_is active "$3" || return 0 ;;
    "$3 inactive disabled") ! unit_is failed "$3" || return 0 ;;
    esac
  done <"$G/units"
  return 1
}

# $1 … an action in the rollback of confirmed steps. Sets opposite_verb if those steps found its unit stopped or disabled.
find_opposite_verb() {
  case "$# $1 ${2-}" in
  '3 systemctl enable') opposite_verb=disable ;;
  '3 systemctl start' | '3 systemctl restart' | '3 systemctl reload') opposite_verb=stop ;;
  *) return 1 ;;
  esac
  case $opposite_verb:$(print_undone_units | awk -v "unit=$3" '$1 == unit { print $2, $3; exit }') in stop:inactive* | disable:*disabled) ;; *) return 1 ;; esac
}

print_undone_units() {
  sed -n "s/^undoes$TAB//p" "$plan_file" | while IFS= read -r undone_name; do cat "$S/generations/$undone_name/units" 2>/dev/null; done
}

# $1 … an action that failed. Whether a running unit could not load the files, rather than systemd refusing the action itself.
has_unit_rejected_files() {
  case "$# $1 ${2-}" in '3 systemctl restart' | '3 systemctl reload') ;; *) return 1 ;; esac
  grep -qxF -e "$3 active enabled" -e "$3 active disabled" "$G/units" && ! grep -q -e ' not found' -e ' is masked' -e ' not applicable' "$T/err"
}

# An action that ignores SIGTERM ends with 137, but so does one that runs out of memory.
has_action_timed_out() {
  [ "$action_exit" -eq 124 ] || { [ "$action_exit" -eq 137 ] && read_deadline "${G##*/}" && [ "$deadline_left" -le 3 ]; }
}

# $1 … an action that failed. Steps that were merged are rolled back one by one, and the first turns off the units of all. systemd then no longer knows a unit
# whose file a later one removes.
is_unit_already_gone() {
  case "$1 ${2-}" in 'systemctl stop' | 'systemctl disable') ;; *) return 1 ;; esac
  grep -q "^undoes$TAB" "$G/plan" && grep -q -e ' not loaded' -e ' does not exist' "$T/err"
}

# $1 what failed, $2 the refusal code if it is not "failed". The action may have changed the running state before it failed.
fail_action() {
  save_changed_state
  refuse "${2-failed}" "$1"
}
