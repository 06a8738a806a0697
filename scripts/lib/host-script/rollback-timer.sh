# The timer that rolls a step back unless it is confirmed.

# $1 generation, $2 seconds until the rollback. The timer starts before the state changes, because it does nothing unless the generation is armed.
verb_arm() {
  select_generation_in_state "$1" staged
  install_guard "$G/host.sh" || refuse state 'cannot install the boot guard that rolls the step back after a reboot'
  read_boot_id
  read_uptime
  write_line_atomically "$G/deadline" "$((up_seconds + $2)) $boot_id $2" || refuse state 'cannot write the deadline'
  start_rollback_timer "$1" "$2" '' '' || refuse timer "systemd failed to start the timer: $(print_excerpt "$T/err")"
  change_state staged armed || refuse state "generation $1 cannot be armed"
  record armed "$2"
}

# $1 generation, $2 seconds, $3 a suffix that makes the unit's name unique, $4 "guard" if the timer must not wait for the rest of the boot.
start_rollback_timer() {
  early=
  [ "$4" != guard ] || early=$early_boot_options
  start_transient_timer "quorate-revert-$1$3" "$2" "$early $restart_options" "$S/generations/$1/host.sh" timer "$1"
}
early_boot_options='--timer-property=DefaultDependencies=no --property=DefaultDependencies=no'
restart_options='--property=Restart=on-failure --property=RestartSec=10'

# $1 unit, $2 seconds, $3 options for systemd-run, then the path of this script and its arguments. AccuracySec would default to a minute.
start_transient_timer() {
  ensure_temp_dir
  transient_unit=$1 transient_seconds=$2 transient_options=$3
  shift 3
  # The condition ends the restarts of a failing unit once the script is gone. Word splitting is intended.
  # shellcheck disable=SC2086
  systemd-run --quiet --collect "--unit=$transient_unit" "--on-active=$transient_seconds" --timer-property=AccuracySec=100ms $transient_options \
    "--property=ConditionPathExists=$1" /bin/sh "$@" >"$T/err" 2>&1 </dev/null 5>&- &&
    systemctl is-active "$transient_unit.timer" >/dev/null 2>&1 5>&-
}

stop_rollback_timer() {
  systemctl stop "quorate-revert-$1.timer" >/dev/null 2>&1 </dev/null
}
