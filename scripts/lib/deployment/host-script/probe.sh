# Probes, and the checkers of the daemons.

# $1 seconds for each. Input: run ARGUMENT …  They do not wait for each other, so a slow one does not use up the others' time.
verb_probe() {
  ensure_temp_dir
  number=0
  batch=
  while IFS= read -r line; do
    case $line in run"$TAB"?*) ;; *) refuse input 'probe knows run' ;; esac
    batch=$batch$line$NL
    number=$((number + 1))
    # Eight at a time.
    [ $((number % 8)) -ne 0 ] || run_batch "$1"
  done
  [ -z "$batch" ] || run_batch "$1"
  show_probe_results
}

# $1 seconds. One time limit for all of them, as each that is set takes two programs.
run_batch() {
  timeout -k 2 "$1" /bin/sh -c "$side_by_side" sh "$T" $(((number - 1) / 8 * 8)) <<BATCH
${batch%"$NL"}
BATCH
  batch_ended=$?
  batch=
  # Killed, with one that did not heed the limit: of that one nothing was written down.
  [ "$batch_ended" -eq 137 ] || return 0
  late=$(((number - 1) / 8 * 8))
  while [ "$late" -lt "$number" ]; do
    [ -s "$T/$late.exit" ] || printf '124\n' >"$T/$late.exit"
    late=$((late + 1))
  done
}

# $1 folder for the answers, $2 the first one's number. The signal of the time limit goes to this shell and to all that it started. The shells
# outlive it, and tell how each command ended; where one goes on all the same, everything that is left is killed 2 s later. Commands are
# programs, by "exec": what the shell has under the same name is never meant. timeout(1) signals this shell and then its whole group, so two waits may
# be cut short.
# shellcheck disable=SC2016
side_by_side='
late=
trap "late=124" TERM
set -f
T=$1 number=$2
while IFS= read -r line; do
  IFS="	"
  set -- $line
  unset IFS
  shift
  {
    trap "late=124" TERM
    (exec "$@") </dev/null >"$T/$number.out" 2>"$T/$number.err"
    ended=$?
    printf "%s\n" "${late:-$ended}" >"$T/$number.exit"
  } &
  number=$((number + 1))
done
wait
[ -z "$late" ] || { wait; wait; }'

# How each ended, with the lengths of what it said, and all that was said, in one piece, up to 64 KiB of each. How one ended is missing where
# nothing could be written down: then what it said may be missing too.
show_probe_results() {
  set --
  spoke=' ' said_length=65536
  index=0
  while [ "$index" -lt "$number" ]; do
    ended=
    [ ! -f "$T/$index.exit" ] || IFS= read -r ended <"$T/$index.exit"
    case $ended in '' | *[!0-9]*) refuse scratch 'how a command ended cannot be written down: is /run full?' ;; esac
    # Most commands say nothing on one of the two.
    for said in "$index.out" "$index.err"; do
      if [ -s "$T/$said" ]; then
        set -- "$@" "$T/$said"
        spoke="$spoke$said "
      fi
    done
    index=$((index + 1))
  done
  : >"$T/lengths"
  [ $# -eq 0 ] || wc -c -- "$@" >"$T/lengths" || refuse scratch 'what a command said cannot be read any more'
  index=0
  while [ "$index" -lt "$number" ]; do
    IFS= read -r ended <"$T/$index.exit"
    read_next_length "$index.out"
    out_length=$length
    read_next_length "$index.err"
    record ran "$index" "$ended" "$out_length" "$length"
    index=$((index + 1))
  done <"$T/lengths"
  if [ $# -eq 1 ] && [ "$said_length" -lt 65536 ]; then
    record said "$(base64 -w0 <"$1")"
    return
  fi
  [ $# -eq 0 ] || record said "$(head -q -c 65536 -- "$@" | base64 -w0)"
}

# $1 name, in the order of the list on standard input: sets `length`.
read_next_length() {
  length=0
  case $spoke in *" $1 "*) read -r length _ && said_length=$length ;; esac
  [ "$length" -le 65536 ] || length=65536
}
