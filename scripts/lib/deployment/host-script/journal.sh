# The journal of a generation: what was begun and what was done, so that a rollback knows what to undo.

append_journal() {
  printf '%s\n' "$*" >>"$G/journal" && sync "$G/journal"
}

# What a full disk has left of a line must not swallow the next one.
end_journal_line() {
  [ ! -s "$G/journal" ] || [ -z "$(tail -c 1 "$G/journal")" ] || printf '\n' >>"$G/journal"
}

# $1 a line of the journal; with $2 "*", how one begins.
journal_has() {
  [ ! -f "$G/journal" ] || while IFS= read -r noted_line || [ -n "$noted_line" ]; do
    # shellcheck disable=SC2254
    case $noted_line in "$1"${2-}) return 0 ;; esac
  done <"$G/journal"
  return 1
}
