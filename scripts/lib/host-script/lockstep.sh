# Lockstep steps, which several hosts confirm or roll back together. See "prepared" in base.sh.

# $1 generation. Only stops its units, because the deployer is about to roll the step back.
verb_hold() {
  check_fence
  select_generation "$1"
  ensure_temp_dir
  read_generation_state "$1"
  case $state in
  armed | prepared) ;;
  *) refuse overtaken "generation $1 is $state" ;;
  esac
  action_errors=
  hold_units deployer
  [ -z "$action_errors" ] || refuse failed "$action_errors"
  record held
}

# $1 caller: deployer, timer or guard. Stops the units whose actions have started. At boot it keeps them from starting, however far the boot has got.
hold_units() {
  hold_by=$1
  append_journal "held by $1"
  for_each_action hold_unit
}

# $1 … an action of the plan.
hold_unit() {
  journal_has "$act_name begin" || return 0
  case $1:${2-}:$# in systemctl:stop:3 | systemctl:start:3 | systemctl:restart:3 | systemctl:reload:3) ;; *) return 0 ;; esac
  # At boot, the stop job replaces the unit's queued start job.
  if [ "$hold_by" = guard ]; then run_rollback_command systemctl --no-block stop "$3"; else run_rollback_command systemctl stop "$3"; fi
}

# If the units were held, runs the actions of this generation again. Sets action_errors.
resume_held_units() {
  action_errors=
  journal_has 'held by ' '*' && grep '^held by \|^let go$' "$G/journal" | tail -n 1 | grep -q '^held' || return 0
  read_plan
  for line in $plan; do
    case $line in act"$TAB"*) with_fields "${line#*"$TAB"}" run_rollback_command ;; esac
  done
  unset IFS
  [ -z "$action_errors" ] && append_journal 'let go'
}
