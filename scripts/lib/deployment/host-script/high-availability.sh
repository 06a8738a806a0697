# HA, disarmed for a step.

# While it is disarmed nothing is recovered and no node is fenced, so that it is armed again hangs on nobody: before it is disarmed every
# manager has a note, which lasts, and a timer of its own. Whoever has the note arms it again for as long as it takes, after a reboot too, and
# drops the note only where HA is seen armed. Without a note it was disarmed by somebody else, and is theirs to arm.

# Whoever tells HA something holds it, and its ha-manager inherits it: one that hangs is not overtaken by what was told later.
lock_ha() {
  exec 5>"$S/lock.ha"
  if [ -n "$patient" ]; then flock 5; else flock -w 45 5; fi || refuse busy 'another process tells HA something, and has not ended for 45 s'
}
unlock_ha() { exec 5>&-; }

# $1 timer, or one that writes: note, disarm, arm, drop, or forget where nobody was told to disarm; $2 the step. $3 seconds: of note, until
# this host arms HA again by itself; of disarm, how much of that has to be left. Input of note: script, base64 of this script.
verb_ha() {
  if [ "$1" = timer ]; then
    rearm_ha_until_done "$2"
    return
  fi
  check_fence
  case $2 in *[!a-z0-9-]* | '') refuse input 'not the name of a step' ;; esac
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

# A timer without note does nothing, so it comes first.
schedule_ha_rearm() {
  # Not by "read", which takes so long a line byte by byte.
  ha_script=${input#*script"$TAB"}
  ha_script=${ha_script%%"$NL"*}
  require_ha_armed
  can_disarm || refuse ha 'pve-ha-manager is older than 5.1.3, and cannot disarm HA'
  { printf '%s' "$ha_script" | base64 -d >"$T/host.sh" && install_guard "$T/host.sh"; } ||
    refuse state 'cannot install the guard that arms HA again after a reboot'
  # HA is armed: a note that is left says nothing any more.
  ! read_rearm_marker || stop_ha_timer "$ha_step"
  start_transient_timer "quorate-arm-$1" "$2" "$keep_trying" "$S/host.sh" timer-ha "$1" || refuse timer "systemd does not start the timer: $(print_excerpt "$T/err")"
  read_boot_id
  read_uptime
  write_line_atomically "$S/ha" "$1 $((up_seconds + $2)) $boot_word" || refuse state 'cannot write the note that HA is to be armed again'
  record noted "$2"
}

require_ha_armed() {
  read_ha_state
  [ "$ha_is" = armed ] || refuse ha "HA is $ha_is"
  [ "$ha_quorate" = yes ] || refuse ha 'this node has no quorum'
}

disarm_ha() {
  { read_rearm_marker && [ "$ha_step" = "$1" ]; } || refuse state "there is no note here that HA is to be armed again after $1"
  [ "$ha_left" -ge "$2" ] || refuse late "HA is armed again here in $ha_left s, and $2 s are needed"
  require_ha_armed
  # What failed may have been told all the same.
  if send_crm_command disarm-ha freeze; then record told; else record failed "$(print_excerpt "$T/err" | base64 -w0)"; fi
}

# $1 …: what the manager is told. It is a command in a queue on pmxcfs, which the master reads in order.
send_crm_command() {
  run_pve 20 ha-manager crm-command "$@" >/dev/null 2>"$T/err" </dev/null
}

# Where the note is gone it was told, and seen to be armed.
arm_ha() {
  if read_rearm_marker && [ "$ha_step" = "$1" ]; then
    send_crm_command arm-ha || refuse ha "ha-manager does not arm: $(print_excerpt "$T/err")"
  fi
  record told
}

finish_ha_rearm() {
  is_ha_restored || refuse ha "HA is $ha_is, quorate $ha_quorate"
  cancel_ha_rearm "$1"
}

cancel_ha_rearm() {
  if read_rearm_marker && [ "$ha_step" = "$1" ]; then remove_rearm_marker; fi || refuse state 'cannot remove the note'
  record dropped
}

is_ha_restored() {
  read_ha_state
  case $ha_is:$ha_quorate in armed:yes | idle:yes | none:yes) ;; *) return 1 ;; esac
}

remove_rearm_marker() {
  rm -f "$S/ha" && sync "$S" && stop_ha_timer "$ha_step"
}

stop_ha_timer() {
  systemctl stop "quorate-arm-$1.timer" >/dev/null 2>&1 </dev/null 5>&-
  return 0
}

# $1 step. For as long as it takes; where this process itself is killed, systemd starts it again.
rearm_ha_until_done() {
  patient=yes
  ensure_temp_dir
  until try_rearm_ha "$1"; do sleep 10; done
  record armed "$1"
}

# What is told anew does no harm: the master ignores it where HA is armed.
try_rearm_ha() {
  lock_ha
  again_ended=0
  if read_rearm_marker && [ "$ha_step" = "$1" ]; then
    send_crm_command arm-ha && is_ha_restored && remove_rearm_marker || again_ended=1
  fi
  unlock_ha
  return "$again_ended"
}
