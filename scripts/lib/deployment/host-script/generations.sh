# Generations: what one step brings to this host, and all that it takes to bring back what was there.

# Sets `generations` to their names, in order.
list_generations() {
  generations=
  set +f
  for each in "$S"/generations/*; do
    [ ! -d "$each" ] || generations="$generations ${each##*/}"
  done
  set -f
}

# $1 generation: sets `state`. Two markers can only be there where a restored backup was laid over the folder; then the more careful one counts.
# It may be turned while it is looked for, from what comes later here to what came before: so those are looked for once more.
read_generation_state() {
  for state in reverting armed prepared confirmed staged reverted 'done' reverting armed; do
    [ ! -e "$S/generations/$1/$state" ] || return 0
  done
  state=open
}

# $1 generation: sets deadline_left, the seconds until its own timer must have fired; 0 where there is none any more (another boot: the
# guard has taken its place).
read_deadline() {
  deadline_left=0
  if [ -f "$S/generations/$1/deadline" ]; then
    IFS=' ' read -r deadline_until deadline_boot _ <"$S/generations/$1/deadline"
    read_boot_id
    read_uptime
    [ "$deadline_boot" != "$boot_word" ] || ! is_number "$deadline_until" || deadline_left=$((deadline_until - up_seconds))
  fi
  [ "$deadline_left" -gt 0 ] || deadline_left=0
}

# Sets `longest`.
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

# $1 generation: sets G.
select_generation() {
  case $1 in *[!a-z0-9-]* | '') refuse input 'not the name of a generation' ;; esac
  G=$S/generations/$1
  [ -d "$G" ] || refuse state "there is no generation $1 here"
}

# $1 generation, $2 the state that it has to be in: sets G, for whoever has the lease.
select_generation_in_state() {
  check_fence
  select_generation "$1"
  read_generation_state "$1"
  [ "$state" = "$2" ] || refuse state "generation $1 is $state"
}

# $1 from, $2 to. The rename is what decides.
change_state() {
  mv -T "$G/$1" "$G/$2" 2>/dev/null && sync "$G"
}

# Of all that would take one generation back one does at a time: two at once could tell a unit while the other one says that all is over. As soon
# as the timer's has fixed the way in, the deployer's comes. Nothing that outlives the revert may inherit it.
lock_rollback() {
  exec 7>"$G/lock"
  if [ -n "$patient" ]; then flock 7; else flock -w 60 7; fi || refuse busy 'it is being taken back already, and that has not ended for 60 s'
}
unlock_rollback() { exec 7>&-; }
