# The verbs with which an administrator lists, restores and deletes copies.

# $1 name, $2 ID. Puts a duplicate of a copy or of a failed attempt in place of the data, which becomes a failed attempt. The containers stay stopped.
verb_restore() {
  lock_app "$1"
  [ -f "$definition" ] || fail "$1 is not deployed on this host"
  finish_rollback
  select_kept_copy "$2"
  source_copy=$copy source_part=copy
  [ "$phase" = saved ] || source_part=failed
  images=$(print_copy_images) || exit 1
  [ -n "$(for_each_item print_source)" ] || fail "$2 has no data, so nothing has changed"
  present=$(describe_data "$app" "$(grep -vE '^(mounts|saves?) ' "$definition" && echo 'saves listed' && for_each_item print_item_request)" always) || exit 1
  for_each_item refuse_changed_place

  create_copy "$(
    printf '%s\n' manual "$images"
    printf '%s\n' "$record" | grep -E "^(data|absent|anonymous|spare|unsaved)$TAB"
    printf '%s\n' "$present" | grep "^spare$TAB"
    print_fields image "$present" | cut -f 1,3 | sed "s/^/next$TAB/"
    print_spared_files "$(print_values file "$definition")"
  )"
  if ! { for_each_item duplicate_item && for_each_store sync -f; }; then
    delete_copy
    fail "cannot duplicate $2, so nothing has changed"
  fi
  set_phase undoing
  (restore_data '') || fail "the data has not returned yet; run \"quorate-app up $app\" to finish that"
  echo "$app has the data of $2, and is stopped. The data that it had until now is kept as $copy."
  print_fields unsaved "$record" | cut -f 2- | sed 's/^[a-z]*:/This was not saved, and is unchanged: /'
  echo "To start it, run \"quorate deploy --apply --at COMMIT\" with the commit that has $(print_fields image "$images" | cut -f 3 | sort -u | paste -s -d ' ')."
  measure_failed_attempts
}

print_source() { [ ! -e "$R$store/$app/$source_copy/$source_part/$item" ] || echo "$item"; }

print_item_request() {
  case $selector in
  path:*) printf 'mounts bind\t%s\t-\t-\nsave %s\n' "$place" "$selector" ;;
  volume:*) printf 'mounts volume\t%s\t-\t-\nsave %s\n' "${selector#volume:}" "$selector" ;;
  esac
}

# Another project may have begun to use the data, or it may be on another file system by now.
refuse_changed_place() {
  [ "$item_kind" = absent ] || [ "$file_count" -eq 0 ] || is_lab_file || [ "$source_part" = failed ] || [ -n "$(print_source)" ] ||
    fail "nothing has changed, because $store/$app/$source_copy lacks the data of $place"
  [ "$container" != - ] || has_line "$place$TAB$store" "$(printf '%s\n' "$present" | grep -E "^(data|absent)$TAB" | cut -f 5,6)" ||
    fail "nothing has changed, because $place is now shared, or on another file system; its data is in $store/$app/$source_copy/$source_part/$item"
}

duplicate_item() { transfer copy_entries "$store/$app/$source_copy/$source_part/$item" "$saved"; }

# Prints the "image" lines for the data of the selected copy or failed attempt. Fails if the host lacks one of them.
print_copy_images() {
  printf '%s\n' "$record" | awk -F '\t' -v "phase=$phase" '
    $1 == "image" && !($2 in images) { images[$2] = $4 " " $3 }
    $1 == "next" && phase == "undone" { images[$2] = $3 " " $3 }
    END { for (service in images) print service, images[service] }' | while read -r service reference image; do
    image=$(print_image_id "$image" || print_image_id "$reference") || fail "nothing has changed, because $reference is missing; run \"docker pull $reference\" first"
    printf 'image\t%s\t%s\t%s\n' "$service" "$image" "$reference"
  done
}

# $1 name, $2 ID. Frees the space of a copy or of a failed attempt early.
verb_delete() {
  lock_app "$1"
  select_kept_copy "$2"
  delete_copy
  echo "$2 is deleted."
}

# $1 ID. Lists the others if there is none with that ID.
select_kept_copy() {
  if has_line "$1" "$(list_copies)" && [ -n "$1" ]; then
    select_copy "$1"
    if is_step_in armed || is_step_in reverting; then fail "$1 stays as it is, because its update is not confirmed yet"; fi
    case $phase in saved | undone) return 0 ;; esac
  fi
  fail "$app has no copy \"$1\"; \"quorate-app copies $app\" lists them"
}

# $1 name.
verb_copies() {
  select_app "$1"
  [ -n "$(list_copies)" ] || echo "$1 has no copies on this host."
  for each_copy in $(list_copies); do
    select_copy "$each_copy"
    case $phase in
    saved) describe_copy copy "$(print_fields image "$record" | cut -f 3)" copy ;;
    undone) describe_copy "$(has_line manual "$record" && echo 'live data, replaced by a restore,' || echo 'failed attempt')" "$(print_fields next "$record" | cut -f 2)" failed ;;
    *) echo "$copy  unfinished ($phase)" ;;
    esac
  done
}

# $1 what it is, $2 its images, $3 its folder in each store.
describe_copy() {
  echo "$copy  $1 of $(printf '%s\n' "$2" | sort -u | paste -s -d ' ')"
  for_each_store print_kept_folder "$3"
}
print_kept_folder() { [ ! -d "$2/$app/$copy/$1" ] || echo "  ${2#"$R"}/$app/$copy/$1"; }
