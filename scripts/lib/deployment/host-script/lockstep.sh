# Steps whose hosts change in turn.

# $1 generation. Its units are stopped, and nothing else: whoever is in charge is about to go back to what was before.
verb_hold() {
  check_fence
  select_generation "$1"
  ensure_temp_dir
  read_generation_state "$1"
  case $state in
  armed | prepared) ;;
  *) refuse overtaken "generation $1 is $state" ;;
  esac
  trouble=
  hold_units deployer
  [ -z "$trouble" ] || refuse failed "$trouble"
  record held
}

# $1 by whom. The units that were told something are stopped; at boot they are not started, however far that is.
hold_units() {
  hold_by=$1
  append_journal "held by $1"
  for_each_action hold_unit
}

# $1 … what was told.
hold_unit() {
  journal_has "$act_name begin" || return 0
  case $1:${2-}:$# in systemctl:stop:3 | systemctl:start:3 | systemctl:restart:3 | systemctl:reload:3) ;; *) return 0 ;; esac
  # Of a unit that waits for its turn at boot the job is replaced.
  if [ "$hold_by" = guard ]; then run_rollback_command systemctl --no-block stop "$3"; else run_rollback_command systemctl stop "$3"; fi
}

# Units that were held are told again what they are told in this generation. Sets trouble.
resume_held_units() {
  trouble=
  journal_has 'held by ' '*' && grep '^held by \|^let go$' "$G/journal" | tail -n 1 | grep -q '^held' || return 0
  read_plan
  for line in $plan; do
    case $line in act"$TAB"*) with_fields "${line#*"$TAB"}" run_rollback_command ;; esac
  done
  unset IFS
  [ -z "$trouble" ] && append_journal 'let go'
}
