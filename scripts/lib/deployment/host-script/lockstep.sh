# Steps whose hosts change in turn.

# $1 generation. Its units are stopped, and nothing else: whoever is in charge is about to go back to what was before.
verb_hold() {
  check_fence
  choose "$1"
  scratch
  state_of "$1"
  case $state in
  armed | prepared) ;;
  *) refuse overtaken "generation $1 is $state" ;;
  esac
  trouble=
  hold deployer
  [ -z "$trouble" ] || refuse failed "$trouble"
  record held
}

# $1 by whom. The units that were told something are stopped; at boot they are not started, however far that is.
hold() {
  hold_by=$1
  note "held by $1"
  each_act hold_unit
}

# $1 … what was told.
hold_unit() {
  noted "$act_name begin" || return 0
  case $1:${2-}:$# in systemctl:stop:3 | systemctl:start:3 | systemctl:restart:3 | systemctl:reload:3) ;; *) return 0 ;; esac
  # Of a unit that waits for its turn at boot the job is replaced.
  if [ "$hold_by" = guard ]; then undo systemctl --no-block stop "$3"; else undo systemctl stop "$3"; fi
}

# Units that were held are told again what they are told in this generation. Sets trouble.
let_go() {
  trouble=
  noted 'held by ' '*' && grep '^held by \|^let go$' "$G/journal" | tail -n 1 | grep -q '^held' || return 0
  read_plan
  for line in $plan; do
    case $line in act"$TAB"*) with_fields "${line#*"$TAB"}" undo ;; esac
  done
  unset IFS
  [ -z "$trouble" ] && note 'let go'
}
