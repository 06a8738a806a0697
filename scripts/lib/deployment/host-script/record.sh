# What is written down without a step.

# $1 generation, staged, that changes nothing on disk: written down at once.
verb_record() {
  check_fence
  choose "$1"
  { ! is_planned "file$TAB*${TAB}put$TAB/*" && ! is_removing; } || refuse input 'only what is already up to date can be written down without a step'
  if ! turn staged confirmed; then
    state_of "$1"
    refuse state "generation $1 is $state"
  fi
  settle
}

# Input: failed, base64. What the deployer wants to find here after a step that failed. No step depends on it, and it goes with the next one that does not.
verb_failed() {
  check_fence
  IFS=$TAB read -r _ failed_words
  printf '%s' "$failed_words" | base64 -d | durable "$S/failed" || refuse state 'cannot write in /var/lib/quorate'
  record kept
}
