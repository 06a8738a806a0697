# The journal of a generation: what was begun and what was done, so that a rollback knows what to undo.

# $1 … the words of a line. The line is synced to disk.
append_journal() {
  printf '%s\n' "$*" >>"$G/journal" && sync "$G/journal"
}

# A full disk may have left a partial line, which must not run into the next one.
end_journal_line() {
  [ ! -s "$G/journal" ] || [ -z "$(tail -c 1 "$G/journal")" ] || printf '\n' >>"$G/journal"
}

# $1 a whole line, or the start of one if $2 is "*".
journal_has() {
  [ ! -f "$G/journal" ] || while IFS= read -r journal_line || [ -n "$journal_line" ]; do
    # shellcheck disable=SC2254
    case $journal_line in "$1"${2-}) return 0 ;; esac
  done <"$G/journal"
  return 1
}
