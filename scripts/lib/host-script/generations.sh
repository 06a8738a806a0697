# A generation is a folder with the new files of one step on this host, and everything needed to roll that step back.

# Sets `generations` to their names, in order.
list_generations() {
  generations=
  set +f
  for each in "$S"/generations/*; do
    [ ! -d "$each" ] || generations="$generations ${each##*/}"
  done
  set -f
}

# $1 generation. Sets `state`. Two markers exist only if a backup was restored over the folder, and then the safer state wins. The marker may be renamed during
# the search to a name that was already tried, so reverting and armed are tried twice.
read_generation_state() {
  for state in reverting armed prepared confirmed staged reverted 'done' reverting armed; do
    [ ! -e "$S/generations/$1/$state" ] || return 0
  done
  state=open
}

# $1 generation. Sets deadline_left to the seconds until its rollback timer fires. That is 0 if there is no timer any more, as after a reboot, when the boot
# guard takes over.
read_deadline() {
  deadline_left=0
  if [ -f "$S/generations/$1/deadline" ]; then
    IFS=' ' read -r deadline_until deadline_boot _ <"$S/generations/$1/deadline"
    read_boot_id
    read_uptime
    [ "$deadline_boot" != "$boot_id" ] || ! is_number "$deadline_until" || deadline_left=$((deadline_until - up_seconds))
  fi
  [ "$deadline_left" -gt 0 ] || deadline_left=0
}

# Sets `longest` to the maximum deadline_left of all armed or prepared generations.
find_longest_timer() {
  longest=0
  list_generations
  for each in $generations; do
    read_generation_state "$each"
    case $state in armed | prepared) ;; *) continue ;; esac
    read_deadline "$each"
    [ "$deadline_left" -le "$longest" ] || longest=$deadline_left
  done
}

# $1 generation. Sets G.
select_generation() {
  case $1 in *[!a-z0-9-]* | '') refuse input 'invalid generation name' ;; esac
  G=$S/generations/$1
  [ -d "$G" ] || refuse state "generation $1 does not exist"
}

# $1 generation, $2 its required state. Checks the fence and sets G.
select_generation_in_state() {
  check_fence
  select_generation "$1"
  read_generation_state "$1"
  [ "$state" = "$2" ] || refuse state "generation $1 is $state"
}

# $1 old state, $2 new state. Of two competing transitions only one succeeds, because the rename is atomic.
change_state() {
  mv -T "$G/$1" "$G/$2" 2>/dev/null && sync "$G"
}

# Sets rollback_limit to the seconds that an action gets in the rollback of G: at least as many as the whole step had.
read_rollback_limit() {
  rollback_limit=$((60 * timeout_factor)) step_seconds=
  [ ! -f "$G/deadline" ] || IFS=' ' read -r _ _ step_seconds <"$G/deadline"
  if is_number "$step_seconds" && [ "$step_seconds" -gt "$rollback_limit" ]; then rollback_limit=$step_seconds; fi
}

# Only one process at a time rolls a generation back. Otherwise one could still run a unit action after the other has reported completion. Two are likely,
# because the deployer starts its rollback as soon as the timer's has restored SSH access. No process that outlives the rollback may inherit this lock.
lock_rollback() {
  exec 7>"$G/lock"
  read_rollback_limit
  if [ -n "$waits_forever" ]; then flock 7; else flock -w "$rollback_limit" 7; fi || refuse busy "a rollback is already running and did not finish within $rollback_limit s"
}
unlock_rollback() { exec 7>&-; }
