# Decides what a rollback does about an action that fails. An open step blocks every deployment, including the one that would repair the host, so there are three cases:
#
#   reported  It is tried once, and goes into the journal. This is the rule for commands, which may need a file that the rollback has removed.
#   retried   It stays in action_errors until may_close_rollback gives up: a unit that is not as it was, an application whose data has not returned, or a command that used to work in an "essential" step.
#   vital     It also sets has_vital_error, and is retried until it works: SSH access, the network and corosync.

# $1 … the action act_name, whose error follows errors_before_undo in action_errors.
classify_failed_action() {
  if is_vital_action "$@"; then
    # A new action that has never worked may be the mistake itself.
    if ! is_new_action || journal_has "$act_name done" || needs_retry "$@"; then has_vital_error=yes; fi
  elif ! needs_retry "$@"; then
    if is_new_action; then report_last_error new; else report_last_error old; fi
  fi
}

# Whether the deployed commit does not have the action act_name.
is_new_action() { plan_has "new$TAB$act_name"; }

# $1 … the action. A unit that refused it in the step too, as a masked one does, and still runs, has never read the new files.
needs_retry() {
  if [ "$1" = systemctl ] && [ $# -eq 3 ]; then
    [ "$undo_phase" = stop_new_unit ] || journal_has "$act_name done" || ! unit_is active "$3"
  else
    case $1:${undo_exit-} in quorate-app:75 | quorate-app:124 | quorate-app:137 | quorate-app:143) return 0 ;; esac
    is_guest_reboot "$@" || { plan_has essential && ! is_new_action; }
  fi
}

# $1 new, or old if it used to work. Moves what follows errors_before_undo from action_errors to the journal.
report_last_error() {
  report_failure "$1" "${action_errors#"$errors_before_undo"}" && action_errors=$errors_before_undo
}

# $1 new or old, $2 what failed.
report_failure() {
  append_journal "failed $1 ${2# }" || return 1
  log_to_journald "${G##*/} is rolled back, but this failed and will not be retried: ${2# }" || :
}

# $1 caller. Whether the step is closed although something is not as it was. An essential step waits for a deployer, whose login shows that the host is reachable.
may_close_rollback() {
  [ -z "$stuck_files$has_vital_error$has_deferred" ] || return 1
  [ -z "$is_final_call" ] || return 0
  [ "$1" = timer ] && ! plan_has essential && has_used_quick_tries
}
is_final_call=

has_used_quick_tries() { [ "$(grep -c '^stuck' "$G/journal")" -ge "$quick_tries" ]; }
quick_tries=30

# $1 a message for an administrator on this host, who reads it with "journalctl -t quorate". Simulated hosts have no journald.
log_to_journald() { [ -n "$R" ] || printf '%s\n' "$1" | systemd-cat -t quorate -p err 2>/dev/null 7>&-; }
