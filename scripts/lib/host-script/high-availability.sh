# Disarms HA for a step, and re-arms it.

# While HA is disarmed, no guest is recovered and no node is fenced, so re-arming must not depend on the deployer. Before HA is disarmed, every manager gets a
# durable marker ($S/ha) and a timer. A node with the marker keeps trying to re-arm HA, also after a reboot, and removes the marker only when it sees HA armed.
# Without a marker, HA was disarmed by an administrator and is left alone.

# Held while a command is sent to HA. ha-manager inherits the lock, so a later command cannot overtake one that hangs.
lock_ha() {
  exec 5>"$S/lock.ha"
  if [ -n "$waits_forever" ]; then flock 5; else flock -w $((45 * timeout_factor)) 5; fi || refuse busy "another process is sending an HA command and did not finish within $((45 * timeout_factor)) s"
}
unlock_ha() { exec 5>&-; }

# $1 timer, note, disarm, arm, drop, or forget (if no disarm command was sent), $2 step. $3 is in seconds: for note, the time until this host re-arms HA; for
# disarm, how much of that time must be left. Input for note: script SCRIPT (this script in base64).
verb_ha() {
  if [ "$1" = timer ]; then
    rearm_ha_until_done "$2"
    return
  fi
  check_fence
  case $2 in *[!a-z0-9-]* | '') refuse input 'invalid step name' ;; esac
  ensure_state_dir
  ensure_temp_dir
  lock_ha
  case $1 in
  note) schedule_ha_rearm "$2" "$3" ;;
  disarm) disarm_ha "$2" "$3" ;;
  arm) arm_ha "$2" ;;
  drop) finish_ha_rearm "$2" ;;
  forget) cancel_ha_rearm "$2" ;;
  esac
  unlock_ha
}

# $1 step, $2 seconds. The timer is started before the marker is written, because a timer without a marker does nothing.
schedule_ha_rearm() {
  # "read" would take this long line byte by byte.
  ha_script=${input#*script"$TAB"}
  ha_script=${ha_script%%"$NL"*}
  require_ha_armed
  can_disarm || refuse ha 'pve-ha-manager is older than 5.1.3, and cannot disarm HA'
  { printf '%s' "$ha_script" | base64 -d >"$T/host.sh" && install_guard "$T/host.sh"; } ||
    refuse state 'cannot install the boot guard that rearms HA after a reboot'
  # HA is armed, so a leftover marker is obsolete.
  ! read_rearm_marker || stop_ha_timer "$ha_step"
  start_transient_timer "quorate-arm-$1" "$2" "$restart_options" "$S/host.sh" timer-ha "$1" || refuse timer "systemd failed to start the timer: $(print_excerpt "$T/err")"
  read_boot_id
  read_uptime
  write_line_atomically "$S/ha" "$1 $((up_seconds + $2)) $boot_id" || refuse state 'cannot write the marker for rearming HA'
  record noted "$2"
}

require_ha_armed() {
  read_ha_state
  [ -z "$ha_timeout" ] || refuse slow "$ha_timeout"
  [ "$ha_state" = armed ] || refuse ha "HA is $ha_state"
  [ "$ha_quorate" = yes ] || refuse ha 'this node has no quorum'
}

disarm_ha() {
  { read_rearm_marker && [ "$ha_step" = "$1" ]; } || refuse state "this node has no marker for rearming HA after $1"
  [ "$ha_left" -ge "$2" ] || refuse late "this node rearms HA in $ha_left s, but the step needs $2 s"
  require_ha_armed
  # A command that failed may still have been queued.
  if send_crm_command disarm-ha freeze; then record told; else record failed "$(print_excerpt "$T/err" | base64 -w0)"; fi
}

# $1 … the command. It goes into a queue on pmxcfs, which the master reads in order.
send_crm_command() {
  run_pve 20 ha-manager crm-command "$@" >/dev/null 2>"$T/err" </dev/null
}

# $1 step. If the marker is gone, HA was already seen armed.
arm_ha() {
  if read_rearm_marker && [ "$ha_step" = "$1" ]; then
    send_crm_command arm-ha || refuse ha "ha-manager failed to arm HA: $(print_excerpt "$T/err")"
  fi
  record told
}

finish_ha_rearm() {
  is_ha_restored || refuse ha "HA is $ha_state (${ha_timeout:-quorum: $ha_quorate})"
  cancel_ha_rearm "$1"
}

cancel_ha_rearm() {
  if read_rearm_marker && [ "$ha_step" = "$1" ]; then remove_rearm_marker; fi || refuse state 'cannot remove the marker for rearming HA'
  record dropped
}

# The status file answers while HA is still disarmed, and ha-manager confirms that this has ended.
is_ha_restored() {
  read_manager_status
  case $ha_published in
  disarm*) ha_state=$ha_published ha_quorate=yes ha_timeout= ;;
  *) read_ha_state_from_program ;;
  esac
  case $ha_state:$ha_quorate in armed:yes | idle:yes | none:yes) ;; *) return 1 ;; esac
}

remove_rearm_marker() {
  rm -f "$S/ha" && sync "$S" && stop_ha_timer "$ha_step"
}

stop_ha_timer() {
  systemctl stop "quorate-arm-$1.timer" >/dev/null 2>&1 </dev/null 5>&-
  return 0
}

# $1 step. If this process is killed, systemd restarts it.
rearm_ha_until_done() {
  waits_forever=yes
  ensure_temp_dir
  until try_rearm_ha "$1"; do sleep 10; done
  record armed "$1"
}

# $1 step. Repeating the command is harmless, because the master ignores it while HA is armed.
try_rearm_ha() {
  lock_ha
  rearm_exit=0
  if read_rearm_marker && [ "$ha_step" = "$1" ]; then
    send_crm_command arm-ha && is_ha_restored && remove_rearm_marker || rearm_exit=1
  fi
  unlock_ha
  return "$rearm_exit"
}
