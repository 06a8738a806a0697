# Runs probes: commands whose exit code and output the deployer evaluates.

# $1 timeout in seconds. Input: run ARGUMENT …, for each probe. Probes run in parallel, so a slow one does not use up the others' time.
verb_probe() {
  ensure_temp_dir
  number=0
  batch=
  while IFS= read -r line; do
    case $line in run"$TAB"?*) ;; *) refuse input 'the probe command accepts only run' ;; esac
    batch=$batch$line$NL
    number=$((number + 1))
    # Eight at a time.
    [ $((number % 8)) -ne 0 ] || run_batch "$1"
  done
  [ -z "$batch" ] || run_batch "$1"
  show_probe_results
}

# $1 timeout in seconds. The batch shares one timeout, because each timeout costs two processes.
run_batch() {
  timeout -k 2 "$1" /bin/sh -c "$parallel_script" sh "$T" $(((number - 1) / 8 * 8)) <<BATCH
${batch%"$NL"}
BATCH
  batch_exit=$?
  batch=
  # The batch was killed because a probe ignored SIGTERM. That probe has no exit code yet.
  [ "$batch_exit" -eq 137 ] || return 0
  late=$(((number - 1) / 8 * 8))
  while [ "$late" -lt "$number" ]; do
    [ -s "$T/$late.exit" ] || printf '124\n' >"$T/$late.exit"
    late=$((late + 1))
  done
}

# $1 folder for the results, $2 index of the first probe. On timeout, SIGTERM goes to this shell and all its children. The shells survive it and record how each
# command ended. If a command ignores it, everything left is killed 2 s later. "exec" makes sure that a command is a program and never a shell builtin.
# timeout(1) signals this shell and then its whole group, so two waits may be interrupted. See is_pve_program for the umask.
# shellcheck disable=SC2016
parallel_script='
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
    case ${1##*/} in pct | qm | qmrestore | vzdump | pve*) umask 022 ;; esac
    (exec "$@") </dev/null >"$T/$number.out" 2>"$T/$number.err"
    ended=$?
    printf "%s\n" "${late:-$ended}" >"$T/$number.exit"
  } &
  number=$((number + 1))
done
wait
[ -z "$late" ] || { wait; wait; }'

# Reports each probe's exit code and output lengths, and then all output in one record, up to 64 KiB per stream. A missing exit code is refused, because it
# means that writes failed and output may be missing too.
show_probe_results() {
  set --
  nonempty_outputs=' ' output_length=65536
  index=0
  while [ "$index" -lt "$number" ]; do
    ended=
    [ ! -f "$T/$index.exit" ] || IFS= read -r ended <"$T/$index.exit"
    case $ended in '' | *[!0-9]*) refuse scratch 'cannot record the exit code of a command (is /run full?)' ;; esac
    # Most commands leave one of the two streams empty.
    for output in "$index.out" "$index.err"; do
      if [ -s "$T/$output" ]; then
        set -- "$@" "$T/$output"
        nonempty_outputs="$nonempty_outputs$output "
      fi
    done
    index=$((index + 1))
  done
  : >"$T/lengths"
  [ $# -eq 0 ] || wc -c -- "$@" >"$T/lengths" || refuse scratch 'cannot read the output of a command'
  index=0
  while [ "$index" -lt "$number" ]; do
    IFS= read -r ended <"$T/$index.exit"
    read_next_length "$index.out"
    out_length=$length
    read_next_length "$index.err"
    record ran "$index" "$ended" "$out_length" "$length"
    index=$((index + 1))
  done <"$T/lengths"
  if [ $# -eq 1 ] && [ "$output_length" -lt 65536 ]; then
    record said "$(base64 -w0 <"$1")"
    return
  fi
  [ $# -eq 0 ] || record said "$(head -q -c 65536 -- "$@" | base64 -w0)"
}

# $1 name of an output file. Sets `length` from the next line of wc's output on standard input, or to 0 for an empty file.
read_next_length() {
  length=0
  case $nonempty_outputs in *" $1 "*) read -r length _ && output_length=$length ;; esac
  [ "$length" -le 65536 ] || length=65536
}
