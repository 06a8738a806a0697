# Updates the stored state of the host without a step.

# $1 a staged generation that changes no file. Finalizes it at once.
verb_record() {
  check_fence
  select_generation "$1"
  { ! plan_has "file$TAB*${TAB}put$TAB/*" && ! plan_has_removals; } || refuse input 'only files that are already up to date can be recorded without a step'
  if ! change_state staged confirmed; then
    read_generation_state "$1"
    refuse state "generation $1 is $state"
  fi
  finalize_generation
}

# Input: failed TEXT, in base64. Stores the deployer's note about a failed step. No step depends on it, and verb_prune removes it after the next successful run.
# With $1 "left-out", it is the note about the applications that are left out, which stays until it is stored without input.
verb_failed() {
  check_fence
  failed_file=$S/failed
  [ "${1-}" != left-out ] || failed_file=$S/left-out
  IFS=$TAB read -r _ failed_words || :
  if [ -z "$failed_words" ]; then rm -f "$failed_file"; else printf '%s' "$failed_words" | base64 -d | write_atomically "$failed_file"; fi ||
    refuse state 'cannot write to /var/lib/quorate'
  record kept
}
