# Copies and moves data. A folder itself stays, because it may be a mount point or contain one, and only its entries travel.

# $1 copy_entries or move_entries, $2 from, $3 to. Leaves out what the record spares below `place`. Does nothing if there is nothing to take.
transfer() {
  [ -e "$R$2" ] || [ -L "$R$2" ] || return 0
  require_plain_path "$R${2%/*}" && require_plain_path "$R${3%/*}" || return 1
  if ! is_folder "$R$2"; then
    is_lab_file || { mkdir -p "$R${3%/*}" && "$1" -T "$R$2" "$R$3"; }
    return
  fi
  # A database refuses to initialize a mount point that is not empty.
  case $3 in "$2"/*) [ -n "$(find "$R$2" -mindepth 1 -print -quit)" ] || return 0 ;; esac
  transfer_folder "$1" "$R$2" "$R$3" "$(print_fields spare "$record" | print_below "$place" && echo "$store_name")"
}

# $1 to $3 as above, $4 the relative paths to leave out.
transfer_folder() (
  { is_folder "$3" || { [ ! -L "$3" ] && mkdir -p "$3"; }; } && cd "$2" || exit 1
  spared=$(printf '%s\n' "$4" | grep -v /)
  parents=$(printf '%s\n' "$4" | sed -n 's|/.*||p' | sort -u | while IFS= read -r each; do
    has_line "$each" "$spared" || ! is_folder "./$each" || printf '%s\n' "$each"
  done)
  # A name that does not exist passes a failure of find on.
  { find . -mindepth 1 -maxdepth 1 -printf '%f\0' || printf 'unreadable/folder\0'; } | LC_ALL=C grep -azvxF -e "$spared" -e "$parents" | "$1" -t "$3" -- || exit 1
  IFS=$NL
  for parent in $parents; do transfer_folder "$1" "$2/$parent" "$3/$parent" "$(printf '%s\n' "$4" | print_below "$parent")" || exit 1; done
  # The step's rollback has restored the owner and mode of a folder that the step has changed.
  has_line "managed$TAB${3#"$R"}" "$record" || { { [ -n "$R" ] || chown --reference="$2" "$3"; } && chmod --reference="$2" "$3"; }
)

# With -t, the names come from standard input.
copy_entries() { run_with_entries "$1" cp -a --reflink=auto "$@"; }
move_entries() { run_with_entries "$1" mv --backup=numbered "$@"; }
run_with_entries() {
  if [ "$1" = -t ]; then shift && xargs -0 -r "$@"; else shift && "$@"; fi
}

# $1 a folder. Prints those paths on standard input that are below it, relative to it.
print_below() { folder=$1/ awk 'index($0, ENVIRON["folder"]) == 1 { print substr($0, length(ENVIRON["folder"]) + 1) }'; }

# Whether `place` is a single file that the record spares.
is_lab_file() { ! is_folder "$R$place" && has_line "spare$TAB$place" "$record"; }

is_folder() { [ -d "$1" ] && [ ! -L "$1" ]; }

# A container that can write above its data could send root's changes elsewhere.
require_plain_path() {
  case ${1#"$R"} in "$default_store" | "$default_store"/* | '') return 0 ;; esac
  [ "$(print_real_path "${1#"$R"}")" = "${1#"$R"}" ] || { echo "${1#"$R"} leads through a symbolic link" >&2 && return 1; }
}
