# Saves the data before a step changes an image. The host script names the step in QUORATE_STEP.

# Sets `survey`, which is empty unless this is an update. Must run before the record "last" changes.
survey_update() {
  survey=
  [ -n "${QUORATE_STEP-}" ] || return 0
  prune_copies
  survey=$(describe_data "$app" "$(cat "$definition")") || fail 'cannot find out what data the containers have'
  printf '%s\n' "$survey" | grep "^image$TAB" | write_record images || exit 1
  has_line update "$survey" || survey=
  [ -z "$survey" ] || survey=$survey$NL$(print_lab_paths)
}

# $1 lines with paths in the project's folder.
print_spared_files() {
  lab_folder=$(print_real_path "$path")
  printf '%s\n' "$1" | while IFS= read -r file; do [ -z "$file" ] || printf 'spare\t%s\n' "$lab_folder/$file"; done
}

# The step and its rollback write these. The lab's other files are data, because the new version may rewrite them too.
print_step_files() {
  print_spared_files "$(awk -F '\t' '$1 == "file" && $3 != "keep" { print $4 }' "$generations/$QUORATE_STEP/plan" | print_below "$path")"
}

# The step and its rollback also set the owner and mode of the folders that it changes.
print_lab_paths() {
  print_step_files
  print_spared_files "$(print_values compose "$definition")"
  print_values folder "$definition" | grep -vxF -e "$(print_values folder "$state/last")" | while read -r folder _; do
    printf 'managed\t%s\n' "$(print_real_path "$folder")"
  done
}

# The deployer has asked before, but the data may have grown since.
refuse_if_held() {
  case $(print_fields hold "$survey") in
  '') return 0 ;;
  size*) reason='the data exceeds 10 GiB, and the application has no "save" list' ;;
  *) reason='a copy of the data would leave too little free space' ;;
  esac
  : >"$state/rejected"
  fail "$reason, so no container was stopped"
}

save_data() {
  [ -n "$survey" ] || return 0
  create_copy "$survey${NL}step$TAB$QUORATE_STEP"
  printf '%s\n' "$app $copy" >>"$generations/$QUORATE_STEP/copies" && sync "$generations/$QUORATE_STEP/copies" "$generations/$QUORATE_STEP" || exit 1
  [ -z "$(print_fields data "$record")" ] || stop_containers "$project" "$earlier"
  if ! output=$({ for_each_item save_item && for_each_store sync -f; } 2>&1); then
    delete_copy
    fail "cannot copy the data, which is unchanged: $(printf '%s\n' "$output" | head -n 1)"
  fi
  set_phase saved
  for_each_store reserve_space
}

# The containers can reach a copy that is inside the data, so a rollback compares it.
save_item() {
  transfer copy_entries "$place" "$saved" || return 1
  case $store in "$place"/*) [ ! -d "$R$saved" ] || add_to_record "contents$TAB$number$TAB$(print_contents "$saved")" ;; esac
}

# $1 … projects. Compose knows the order from the containers' labels, but leaves out those of "docker compose run".
stop_containers() {
  for each in $(printf '%s\n' "$@" | sort -u); do
    run_docker compose --project-name "$each" stop >/dev/null 2>&1
    running_ids=$(run_docker ps --quiet --no-trunc --filter "label=com.docker.compose.project=$each") || exit 1
    # shellcheck disable=SC2086
    [ -z "$running_ids" ] || run_docker stop $running_ids >/dev/null || exit 1
  done
}

# An image that has moved its VOLUME starts with an empty one, and looks healthy.
refuse_abandoned_volumes() { [ -z "$survey" ] || for_each_item refuse_abandoned_volume; }

refuse_abandoned_volume() {
  [ "$container" != - ] && [ "$file_count" -gt 0 ] || return 0
  volume=${place%/_data}
  mounts=$(print_mounts "$container" 2>/dev/null | sed -En 's/^volume ([0-9a-f]{64})$/\1/p')
  ! has_line "${volume##*/}" "$mounts" || return 0
  for each in $mounts; do
    case $record in *"/$each/"*) ;; *) fail "the new image does not use the anonymous volume at ${selector#mount:}, which has data, but an empty one; give the data a named volume" ;; esac
  done
}
