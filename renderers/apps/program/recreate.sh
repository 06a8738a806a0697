# Gives a rollback the containers that the data belongs to.

# $1 as for finish_rollback. The data returns even if the old files no longer work, or else no later commit could be deployed.
replace_failed_containers() {
  complaint=$(recreate_containers "$1" 2>&1) && return
  case $complaint in *'o space left'* | *'cannot write'* | *'uota exceeded'*) fail "$complaint" ;; esac
  for each_project in $project $earlier; do
    list_containers "$each_project"
    for_each_container retire_container
  done
}

# $1 as for finish_rollback. Compose hands the anonymous volumes on to the new containers.
recreate_containers() {
  if [ -f "$definition" ]; then
    if [ -n "$earlier" ] && [ "$earlier" != "$project" ]; then stop_project "$earlier"; fi
    echo "project $project" | write_record project || exit 1
    select_compose_files
    keep_images "$images"
    run_compose config --services
    services=$output
  elif [ "$1" = found ] && grep -qs '^running ' "$state/found"; then
    project=$earlier
    select_found_files
    keep_images "$images"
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

# $1 "image" lines. Makes Compose use these images until this shell exits. The files name others if somebody has pulled a tag or started another image by hand.
keep_images() {
  overrides='' moved_tags=''
  while IFS=$TAB read -r _ service image reference && [ -n "$image" ]; do
    tagged=$(print_image_id "$reference")
    if [ "$tagged" != "$image" ]; then
      if run_docker tag "$image" "$reference" >/dev/null 2>&1; then moved_tags="$moved_tags${tagged:+$tagged $reference$NL}"; else reference=$image; fi
    fi
    wanted_reference=$(print_values "service $service" "$definition")
    [ "${wanted_reference:-$reference}" = "$reference" ] || overrides=$overrides$NL$(printf '  "%s":\n    image: "%s"' "$service" "$reference")
  done <<IMAGES
$1
IMAGES
  trap return_tags EXIT
  [ -n "$overrides" ] || return 0
  echo "services:$overrides" | write_record images.yaml || exit 1
  compose_files=$compose_files$NL$state/images.yaml
}

# Other projects may use the tag.
return_tags() { printf '%s' "$moved_tags" | while read -r image reference; do run_docker tag "$image" "$reference"; done; }

# Prints the "image" lines for the data as it is now.
print_present_images() (
  request=$(cat "$definition" 2>/dev/null)
  host_containers=$(list_host_containers "$app") && print_data_images "$app"
)
