# The lab's files in a project's folder.

# Prints two hashes of what the current container has read from the lab, or nothing if it has read nothing. Compose notices a change of a service's definition,
# but not one of a mounted file, or of a config or secret that it has copied. A mount above the project's folder, such as "/", does not count.
# The second hash includes the files' times, because a step may have overwritten an edit that the container has read.
print_loaded_hash() {
  used=$(
    print_mounts "$id" | sed -n 's/^bind //p' | sort | while IFS= read -r source; do
      case $source/ in "$R$path"/*) describe_files_below "${source%/}" ;; esac
    done
    print_values "copies $service" "$definition"
    for variable in $(print_values "secrets $service" "$definition"); do grep "^$variable=" "$R$path/.env"; done
  )
  [ -z "$used" ] || echo "$(printf '%s' "$used" | sed 's/ time=.*//' | hash_input) $(printf '%s' "$used" | hash_input)"
}

# $1 a file or folder.
describe_files_below() {
  print_values file "$definition" | while IFS= read -r file; do
    case $R$path/$file/ in "$1"/*) printf '%s\0' "$R$path/$file" ;; esac
  done | xargs -0 -r sh -c 'sha256sum -- "$@"; stat -c "%a time=%.9Y" -- "$@"' sh 2>&1
}

# Writes the missing files of `initial`, and prints "seeded HASH PATH" for each. The application can only rewrite them if they have the owner of their folder.
write_initial_files() {
  print_values initial "$definition" | while IFS= read -r file; do
    source=$definitions/$app.initial/$file target=$R$path/$file
    # Docker creates a folder for a mounted file that is missing.
    [ -L "$target" ] || [ ! -d "$target" ] || rmdir --ignore-fail-on-non-empty "$target"
    if [ -e "$target" ] || [ -L "$target" ]; then continue; fi
    create_folder "${target%/*}" && rm -f "$target.quorate~" && cp --preserve=mode "$source" "$target.quorate~" &&
      inherit_owner "$target.quorate~" && sync "$target.quorate~" && mv -T "$target.quorate~" "$target" || exit 1
    printf 'seeded %s %s\n' "$(hash_file "$source")" "$file"
  done
}

# Whether the current container mounts one of the files in `seeded`, or a folder of the project above it.
mounts_seeded_file() {
  [ -n "$seeded" ] && print_mounts "$id" | sed -n 's/^bind //p' | while IFS= read -r source; do
    case $source/ in "$R$path"/*) ;; *) continue ;; esac
    printf '%s\n' "$seeded" | while read -r _ _ file; do
      case $R$path/$file/ in "${source%/}"/*) echo "$file" ;; esac
    done
  done | grep -q .
}

create_folder() { [ -d "$1" ] || { create_folder "${1%/*}" && mkdir -m 0755 "$1" && inherit_owner "$1"; }; }
inherit_owner() { [ -n "$R" ] || chown --no-dereference --reference="${1%/*}" "$1"; }
hash_file() { hash_input <"$1"; }
hash_input() { sha256sum | cut -d ' ' -f 1; }

# Takes back what the last "up" has left at paths that are no longer the lab's, so that a corrected commit can write them:
# - an initial file that nothing has changed
# - the empty folder that Docker creates at boot, if a container mounts a file that a rollback has removed
remove_undone_files() {
  last_path=$R$(print_values path "$state/last")
  initial=$(print_values initial "$definition")
  print_values seeded "$state/last" | while read -r hash file; do
    if has_line "$file" "$initial" || [ ! -f "$last_path/$file" ]; then continue; fi
    [ "$(hash_file "$last_path/$file")" != "$hash" ] || rm -f "$last_path/$file"
  done
  print_values file "$state/last" | while IFS= read -r file; do
    [ ! -d "$last_path/$file" ] || rmdir --ignore-fail-on-non-empty "$last_path/$file"
  done
}
