# Describes what an update would copy, and whether it may.

# Copies of data on another file system are in a folder with this name at its top.
default_store=/var/lib/quorate-copies store_name=.quorate-copies
max_unlisted_kib=10485760 max_reserve_kib=2097152

# $1 the application's name, $2 the lines of data-request.ts. Prints the "image" lines. If an image changes, or $3 is "always", it also prints "update", the "next" lines, those of
# choose_data other than "chosen", and these:
#   data SELECTOR KIB FILES PATH STORE CONTAINER    what is copied, and where to; "absent" instead of "data" if it does not exist yet
#   anonymous SERVICE TARGET VOLUME CONTAINER       each anonymous volume, whether it is copied or not
#   space STORE NEEDED_KIB FREE_KIB RESERVE_KIB     for each file system
#   hold size, hold space
describe_data() (
  export LC_ALL=C
  request=$2
  host_containers=$(list_host_containers "$1") || exit 1
  images=$(print_data_images "$1")
  [ -z "$images" ] || printf '%s\n' "$images"
  changes=$(print_image_changes "$images")
  [ -n "$changes${3-}" ] || exit 0

  choice=$(choose_data) || exit 1
  choice=$(printf '%s\n' "$choice" | sort)
  printf 'update\n%s\n' "$changes"
  printf '%s\n' "$choice" | grep -v -e "^chosen$TAB" -e "^default$TAB"
  items=$(print_fields chosen "$choice" | while IFS=$TAB read -r selector place point container; do measure_item; done)
  [ -z "$items" ] || printf '%s\n' "$items"
  print_anonymous_volumes
  print_holds
)

# $1 the first field, $2 lines. Prints their other fields.
print_fields() { printf '%s\n' "$2" | sed -n "s/^$1$TAB//p"; }

print_anonymous_volumes() {
  print_fields "mount${TAB}volume" "$host_containers" | awk -F '\t' -v 'OFS=\t' 'length($1) == 64 && $1 !~ /[^0-9a-f]/ { print "anonymous", $2, $3, $1, $4 }'
}

measure_item() {
  store=$default_store
  [ "$point" = "$(print_fields default "$choice")" ] || store=${point%/}/$store_name
  move_store_to_data

  if [ ! -e "$R$place" ]; then
    printf 'absent\t%s\t0\t0\t%s\t%s\t%s\n' "$selector" "$place" "$store" "$container"
  elif [ -d "$R$place" ] || { [ -f "$R$place" ] && [ "$place" != "$point" ]; }; then
    printf 'data\t%s\t%s\t%s\t%s\t%s\n' "$selector" "$(print_size)" "$place" "$store" "$container"
  elif [ -f "$R$place" ]; then
    printf 'unsaved\toutside\t%s\n' "$selector"
  fi
}

# Changes `store` if `place` is on another device. A Btrfs subvolume need not be a mount point.
move_store_to_data() {
  folder=$(print_existing_folder "$R$place")
  if [ "$(stat -c %d "$folder")" != "$(stat -c %d "$(print_existing_folder "$R$store")")" ]; then
    store=$(stat -c %m "$folder") && store=${store#"$R"} && store=${store%/}/$store_name
  fi
}

print_existing_folder() { if [ -d "$1/" ]; then printf '%s\n' "$1/"; else print_existing_folder "${1%/*}"; fi; }

# Prints the allocated KiB and the number of files of `place`. A file with several hard links counts once.
print_size() (
  set -- "$R$place" -xdev -ignore_readdir_race
  [ ! -d "$R$place" ] || set -- "$@" -mindepth 1
  IFS=$NL
  for spared in $({ print_fields spare "$choice" && printf '%s\n' "$place/$store_name"; } | while IFS= read -r each; do
    case $each in "$place"/*) printf '%s\n' "$R$each" ;; esac
  done | sed 's/[][*?\\]/\\&/g'); do set -- "$@" -path "$spared" -prune -o; done
  find "$@" -printf '%k %n %y %i\n' | awk '$2 == 1 || $3 == "d" || !seen[$4]++ { kib += $1 } END { printf "%.0f\t%d\n", kib, NR }'
)

# Needs `items`. A tenth of a file system must stay free, up to max_reserve_kib.
print_holds() {
  needs=$(print_fields data "$items" | awk -F '\t' '{ kib[$5] += $2 } END { for (store in kib) printf "%.0f\t%s\n", kib[store], store }' | sort -k 2)
  total=0 is_short=
  while IFS=$TAB read -r needed store && [ -n "$needed" ]; do
    room=$(df -Pk "$(print_existing_folder "$R$store")" | sed -En '2s/.* ([0-9]+) +[0-9]+ +(-?[0-9]+) +[0-9-]+%? .*/\1 \2/p')
    [ -n "$room" ] || exit 1
    reserve=$((${room% *} / 10 < max_reserve_kib ? ${room% *} / 10 : max_reserve_kib)) total=$((total + needed))
    printf 'space\t%s\t%s\t%s\t%s\n' "$store" "$needed" "${room#* }" "$reserve"
    [ "$needed" -eq 0 ] || [ $((${room#* } - needed)) -ge "$reserve" ] || is_short=yes
  done <<NEEDS
$needs
NEEDS
  [ "$total" -le "$max_unlisted_kib" ] || [ -n "$(print_requested saves)" ] || printf 'hold\tsize\n'
  [ -z "$is_short" ] || printf 'hold\tspace\n'
}
