# Returns the data of an update that was rolled back. It can be interrupted anywhere and run again, and it deletes nothing but an incomplete copy.

# The host script retries a rollback that exits with this.
try_again=75

# $1 "found" if a project without a definition returns to its own files. Sets `restored` to the ID of the copy that has returned, if any.
finish_rollback() {
  restored=
  for each_copy in $(list_copies); do
    select_copy "$each_copy"
    case $phase in
    copying) delete_copy && continue ;;
    saved) { is_step_in reverting || is_step_in reverted; } || continue ;;
    undone | unknown) continue ;;
    esac
    (restore_data "${1-}") || exit "$try_again"
    restored=$each_copy
  done
}

# $1 a state of the step that has made the copy. The names of steps start again if a host's state is lost, so the step must name the copy too.
is_step_in() {
  generation=$generations/$(print_fields step "$record")
  [ -e "$generation/$1" ] && grep -qsxF "$app $copy" "$generation/copies"
}

restore_data() {
  [ "$phase" != saved ] || set_phase undoing
  earlier=$(print_values project "$state/project")
  # Docker needs space to stop a container, but a running one would take it.
  (stop_containers "$project" "$earlier") 2>/dev/null
  for_each_store release_space
  stop_containers "$project" "$earlier"
  ! is_step_in reverting || [ "${QUORATE_UNDO-}" = complete ] || fail 'the containers are stopped, and the data returns once the old files are back'

  if [ "$phase" = undoing ]; then
    printf '%s\n' "$record" | grep "^image$TAB" | write_record images || exit 1
    for_each_item note_lost_copy || exit 1
    recreate_containers "$1"
    # At boot, Docker starts no container that has never run. The others must not come back after a power cut.
    docker_root=$(run_docker info --format '{{.DockerRootDir}}') && sync -f "$docker_root" || exit 1
    set_phase clearing
  fi
  if [ "$phase" = clearing ]; then
    for_each_item move_aside && for_each_store sync -f || exit 1
    set_phase returning
  fi
  for_each_item move_back && for_each_store sync -f || exit 1
  set_phase undone
  for_each_store remove_emptied_copy
}

# $1 as for finish_rollback. Compose hands the anonymous volumes on to the new containers.
recreate_containers() {
  if [ -f "$definition" ]; then
    if [ -n "$earlier" ] && [ "$earlier" != "$project" ]; then stop_project "$earlier"; fi
    echo "project $project" | write_record project || exit 1
    select_compose_files
    keep_images
    run_compose config --services
    services=$output
  elif [ "$1" = found ] && grep -qs '^running ' "$state/found"; then
    project=$earlier
    select_found_files
  else
    [ -z "$earlier" ] || stop_project "$earlier"
    return
  fi
  finish_recreations
  for_each_container retire_unless_wanted
  reattach_anonymous_volumes
  # shellcheck disable=SC2086
  create_service --force-recreate $services
  list_containers "$project"
  [ ! -f "$definition" ] || for_each_container print_loaded_line | write_record loaded || exit 1
}

# Compose hands on whatever the failed container has at a path. That is no volume if its image has moved the VOLUME, and another one if the step has named it.
# A service with several containers is left to Compose, because they would share the volume.
reattach_anonymous_volumes() {
  single=$(print_fields anonymous "$record" | awk -F '\t' '{ count[$1, $2]++; lines[$1, $2] = $0 } END { for (key in count) if (count[key] == 1) print lines[key] }')
  detached=$(printf '%s\n' "$single" | sort | while IFS=$TAB read -r service target volume container; do
    if ! has_line "$service" "$services" || has_line "volume $volume" "$(print_mounts "$container" 2>/dev/null)"; then continue; fi
    ! run_docker volume inspect "$volume" >/dev/null 2>&1 || printf '%s\t%s\t%s\n' "$service" "$target" "$volume"
  done)
  [ -n "$detached" ] || return 0
  printf '%s\n' "$detached" | sed 's/["\]/\\&/g; s/\$/$$/g' | awk -F '\t' '
    NR == 1 { print "services:" }
    !seen[$1]++ { printf "  \"%s\":\n    volumes:\n", $1 }
    { printf "      - { type: volume, source: \"%s\", target: \"%s\" }\n", $3, $2; volumes[$3] }
    END { print "volumes:"; for (name in volumes) printf "  \"%s\": { external: true }\n", name }' | write_record volumes.yaml || exit 1
  compose_files=$compose_files$NL$state/volumes.yaml
}

# Makes Compose use the images that the data belongs to. The files name others if somebody has pulled a tag or started another image by hand.
keep_images() {
  overrides=$(print_fields image "$(cat "$state/images" 2>/dev/null)" | while IFS=$TAB read -r service image reference; do
    wanted_reference=$(print_values "service $service" "$definition")
    [ -n "$wanted_reference" ] || continue
    [ "$(print_image_id "$reference")" = "$image" ] || run_docker tag "$image" "$reference" >/dev/null 2>&1
    [ "$wanted_reference" = "$reference" ] || printf '  "%s":\n    image: "%s"\n' "$service" "$reference"
  done)
  [ -n "$overrides" ] || return 0
  printf 'services:\n%s\n' "$overrides" | write_record images.yaml || exit 1
  compose_files=$compose_files$NL$state/images.yaml
}

# The copy of a mount point is inside it, where the new version may have deleted it. The data then stays as it is.
note_lost_copy() {
  if [ "$file_count" -eq 0 ] || [ -e "$R$saved" ] || has_line "spare$TAB$place" "$record" || is_lost; then return 0; fi
  printf 'unsaved\tlost\t%s\n' "$selector" >>"$copy_folder/record" && sync "$copy_folder/record" && record=$(cat "$copy_folder/record")
}
is_lost() { has_line "unsaved${TAB}lost$TAB$selector" "$record"; }

move_aside() { is_lost || { find_live_place && transfer move_entries "$live" "$failed"; }; }
move_back() { find_live_place && transfer move_entries "$saved" "$live"; }

# Sets `live`. A container has a new anonymous volume if its old one could not be attached again.
find_live_place() {
  live=$place
  [ "$container" != - ] || return 0
  mounts=$(run_docker container inspect --format '{{range .Mounts}}{{.Destination}}{{println}}{{.Source}}{{println}}{{end}}' "$container" 2>/dev/null) || {
    run_docker ps --quiet >/dev/null
    return
  }
  source=$(printf '%s\n' "$mounts" | target=${selector#mount:*:} awk 'NR % 2 == 1 && $0 == ENVIRON["target"] { getline; print }' | grep -E '/[0-9a-f]{64}/_data$')
  [ -z "$source" ] || live=$(print_real_path "${source#"$R"}")
}

remove_emptied_copy() { [ ! -d "$1/$app/$copy/copy" ] || find "$1/$app/$copy/copy" -xdev -depth -type d -empty -delete; }

# $1 name, $2 ID. Puts a duplicate of a copy or of a failed attempt in place of the data, which becomes a failed attempt. The containers stay stopped.
verb_restore() {
  lock_app "$1"
  [ -f "$definition" ] || fail "$1 is not deployed on this host"
  finish_rollback
  select_kept_copy "$2"
  source_copy=$copy source_part=copy
  [ "$phase" = saved ] || source_part=failed
  images=$(print_copy_images) || exit 1
  present=$(request=$(cat "$definition") && host_containers=$(list_host_containers "$app") && print_data_images "$app") || exit 1

  create_copy "$(
    printf '%s\n' manual "$images"
    printf '%s\n' "$record" | grep -E "^(data|absent|spare|unsaved)$TAB"
    print_fields image "$present" | cut -f 1,3 | sed "s/^/next$TAB/"
    print_lab_paths | grep "^spare$TAB"
  )"
  if ! { for_each_item duplicate_item && for_each_store sync -f; }; then
    delete_copy
    fail "cannot duplicate $2, so nothing has changed"
  fi
  set_phase undoing
  (restore_data '') || fail "the data has not returned yet; run \"quorate-app up $app\" to finish that"
  measure_failed_attempts
  echo "$app has the data of $2, and is stopped. The data that it had until now is kept as $copy."
  echo "Deploy the commit that has $(print_fields image "$images" | cut -f 3 | sort -u | paste -s -d ' ')."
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
