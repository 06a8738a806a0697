# The copies that updates make. /var/lib/quorate-copies/NAME/ID/record has the lines of describe_data, and "step", "time", "managed", "contents",
# "manual", "failed-in" and "failed-size". One empty file beside it is the state, which a rename changes, so that a full disk cannot prevent that:
#   is-copying    the copy is incomplete, and may be deleted
#   is-saved      the copy is complete, and the new images may have run
#   is-undoing    the step was rolled back, and the containers are being replaced
#   is-clearing   the data is being moved to failed/
#   is-returning  the copy is being moved to its place
#   is-undone     what remains is a failed attempt
# The data itself is in STORE/NAME/ID/copy/ and STORE/NAME/ID/failed/.

list_copies() { find "$R$default_store/$app" -mindepth 1 -maxdepth 1 -type d -name '[0-9]*-[0-9]*' -printf '%f\n' 2>/dev/null | sort; }

# $1 ID. Sets `copy`, `copy_folder`, `record` and `phase`.
select_copy() {
  copy=$1 copy_folder=$R$default_store/$app/$1
  record=$(cat "$copy_folder/record" 2>/dev/null)
  for phase in saved undoing clearing returning undone copying; do [ ! -e "$copy_folder/is-$phase" ] || return 0; done
  phase=unknown
}

set_phase() {
  mv -T "$copy_folder/is-$phase" "$copy_folder/is-$1" && sync "$copy_folder" || exit 1
  phase=$1
}

# $1 the record's lines. Selects the new copy.
create_copy() {
  copy=$(date -u +%Y%m%d-%H%M%S)
  while [ -e "$R$default_store/$app/$copy" ]; do copy=$copy-2; done
  copy_folder=$R$default_store/$app/$copy
  if ! { mkdir -p "$copy_folder" && : >"$copy_folder/is-copying" && printf '%s\ntime\t%s\n' "$1" "$(date +%s)" >"$copy_folder/record" && sync -f "$copy_folder"; }; then
    rm -rf "$copy_folder"
    fail "cannot write to $default_store"
  fi
  select_copy "$copy"
}

# $1 lines, which are added once.
add_to_record() {
  ! has_line "$1" "$record" || return 0
  printf '%s\n%s\n' "$record" "$1" >"$copy_folder/record.new" && sync "$copy_folder/record.new" && mv "$copy_folder/record.new" "$copy_folder/record" || return 1
  record=$record$NL$1
}

# $1 a folder. Prints the number of its files and their size.
print_contents() { find "$R$1" ! -type d -printf '%s\n' 2>/dev/null | awk '{ bytes += $1 } END { printf "%d %.0f\n", NR, bytes }'; }

# $1 … a command. Runs it for each piece of data, with `place`, `saved`, `failed` and the other fields of its line. Ends at the first failure.
for_each_item() {
  number=0
  while IFS=$TAB read -r item_kind selector _ file_count place store container; do
    case $item_kind in data | absent) ;; *) continue ;; esac
    number=$((number + 1)) item=${place%/_data}
    item=$number-${item##*/}
    saved=$store/$app/$copy/copy/$item failed=$store/$app/$copy/failed/$item
    "$@" || return 1
  done <<RECORD
$record
RECORD
}

# $1 … a command. Runs it with the folder of each store that exists.
for_each_store() {
  { echo "$default_store" && for_each_item print_store; } | sort -u | while IFS= read -r store; do [ ! -d "$R$store" ] || "$@" "$R$store" || exit 1; done
}
print_store() { printf '%s\n' "$store"; }

# The record goes last, so that a later call finishes an interrupted one.
delete_copy() {
  for_each_store refuse_if_mounted || exit 1
  [ "$phase" = copying ] || set_phase copying
  for_each_store delete_from_store && rm -rf "$copy_folder" && remove_if_unused "$R$default_store" || exit 1
}

# rm would also enter a bind mount of the same file system.
refuse_if_mounted() {
  mounted=$(print_mount_points | cut -f 3 | print_below "${1#"$R"}/$app/$copy" | head -n 1)
  [ -z "$mounted" ] || fail "$copy stays until you unmount ${1#"$R"}/$app/$copy/$mounted"
}

delete_from_store() {
  require_plain_path "$1/$app" && rm -rf --one-file-system "$1/$app/$copy/copy" "$1/$app/$copy/failed" || return 1
  [ "$1" = "$R$default_store" ] || { rmdir "$1/$app/$copy" 2>/dev/null; remove_if_unused "$1"; }
}

# $1 a store.
remove_if_unused() { rmdir "$1/$app" "$1" 2>/dev/null || :; }

# $1 a store. If the new version fills the disk, this file makes room for the rollback. That includes the blocks that only root may use, because the old version
# may run as another user. Some file systems cannot allocate space in advance. The host script deletes the file when it confirms the step.
reserve_space() {
  release_space "$1" && printf '%s\n' "$1/.reserve" >>"$generations/$QUORATE_STEP/reserves" || return 0
  reserve_kib=$(stat -f -c '%f %a %S' "$1" | awk '{ wanted = 131072 + ($1 - $2) * $3 / 1024; most = $2 * $3 / 4096; printf "%.0f", wanted < most ? wanted : most }')
  if [ -n "$R" ]; then : >"$1/.reserve"; else fallocate -l "${reserve_kib}KiB" "$1/.reserve" 2>/dev/null || release_space "$1"; fi
}
release_space() { rm -f "$1/.reserve"; }
