# Starts and stops the containers of a project.

# Sets what run_compose needs. The files are named, so that no other Compose file in the folder takes their place.
select_compose_files() {
  compose_folder=$R$path compose_files=$(print_values compose "$definition") compose_env=
}

# $1 … arguments. Sets `output`.
try_compose() {
  output=$(
    cd "$compose_folder" 2>&1 || exit
    IFS=$NL
    umask 022
    # shellcheck disable=SC2046
    run_docker compose --ansi never --project-name "$project" --project-directory "$compose_folder" \
      $(printf '%s\n' "$compose_files" | sed -n 's/^./--file=&/p') $(printf '%s\n' "$compose_env" | sed -n 's/^./--env-file=&/p') "$@" 2>&1
  )
}

run_compose() { try_compose "$@" || fail_with_output; }

# Compose prints its progress first, and the cause last.
fail_with_output() { fail "Compose: $(printf '%s\n' "$output" | grep -vE '^ *(Container|Network|Volume) |level=warning|^ *$' | tail -n 3)"; }

start_app() {
  select_compose_files
  if [ -z "${QUORATE_STEP-}" ] && { [ -n "${QUORATE_UNDO-}$restored" ] || has_only_new_containers; }; then keep_images "$(print_present_images)"; fi
  try_compose config --services || { : >"$state/rejected" && fail_with_output; } || exit 1
  services=$output
  refuse_if_held
  finish_recreations
  earlier=$(print_values project "$state/project")
  [ -f "$state/found" ] || describe_found_project | write_record found || exit 1

  remove_undone_files
  seeded=$(write_initial_files) || fail "cannot write the initial files in $path"
  before=$containers excused=$(for_each_container print_failing_service)
  [ -z "${QUORATE_UNDO-}" ] || excused=$excused$NL$(print_values excused "$state/last")
  write_last_record
  [ -n "$earlier" ] || echo "project $project" | write_record project || exit 1
  save_data

  if [ -n "$earlier" ] && [ "$earlier" != "$project" ]; then stop_project "$earlier"; fi
  echo "project $project" | write_record project || exit 1
  containers=$before
  for_each_container retire_unless_wanted
  stale=$(for_each_container print_stale_service)
  replace_containers
  start_containers
  refuse_abandoned_volumes

  list_containers "$project"
  for_each_container print_image_line | write_record images || exit 1
  for_each_container print_loaded_line | write_record loaded || exit 1
  rm -f "$state/rejected"
  write_last_record "$(for_each_container print_settings_line)"
}

# As after "restore", whose data is older than the files.
has_only_new_containers() {
  list_containers "$project"
  [ "$(printf '%s\n' "$containers" | grep -v ' /stopped-' | cut -d ' ' -f 3 | sort -u)" = created ]
}

# Sets `containers`. Compose creates a container under a temporary name, removes the old one, and renames the new one. A power cut can come in between.
finish_recreations() {
  list_containers "$project"
  interrupted=$(printf '%s\n' "$containers" | grep -E '^[^ ]+ [^ ]+ created .* /[0-9a-f]{12}_[^ ]+ [^ ]*$') || return 0
  printf '%s\n' "$interrupted" | while read_container; do run_docker rename "$id" "${name#*_}" 2>/dev/null || run_docker rm "$id" >/dev/null; done
  list_containers "$project"
}

print_image_line() { ! has_line "$service" "$services" || printf 'image\t%s\t%s\t%s\n' "$service" "$image" "$reference"; }

# Needs `stale`, the services that must get new containers even if their definition is the same. Services go one at a time, because Compose 2.26 would also
# recreate everything that depends on a changed one. `services` has dependencies first.
replace_containers() {
  existing=$(printf '%s\n' "$before" | cut -d ' ' -f 2)
  needed=$(print_values needed "$definition")
  for service in $services; do
    if has_line "$service" "$stale"; then
      create_service --force-recreate "$service"
    elif has_line "$service" "$existing" && has_line "$service" "$needed"; then
      create_service "$service"
    fi
  done
  grep -q '^follows ' "$definition" || return 0
  list_containers "$project"
  followers=$(for_each_container print_followers)
  # shellcheck disable=SC2086
  [ -z "$followers" ] || run_compose stop $followers
}

# With --no-deps, Compose 2.26 would give the container another hash, and recreate it again.
create_service() { run_compose up --no-start --no-build --pull never "$@"; }

# The services that have asked to restart with the current container, if that is new.
print_followers() { [ "$status" != created ] || print_values "follows $service" "$definition"; }

start_containers() {
  try_compose up --detach --no-build --pull never && return
  list_containers "$project"
  # Compose does not start what waits for an unhealthy container, even if that was unhealthy all along.
  case $output in *'dependency failed to start'* | *"didn't complete successfully"*) ;; *) fail_with_output ;; esac
  for service in $(for_each_container print_failing_service); do has_line "$service" "$excused" || fail_with_output; done
  for_each_container start_if_waiting
}

start_if_waiting() {
  [ "$status" != created ] || run_docker start "$id" >/dev/null || exit 1
}

print_settings_line() { echo "settings $service $settings"; }

# $1 further lines.
write_last_record() {
  {
    printf 'time %s\npath %s\n%s\n%s\n' "$(date +%s)" "$path" "$seeded" "${1-}"
    grep -e '^file ' -e '^folder ' "$definition"
    for each in $excused; do echo "excused $each"; done
    [ -z "$survey" ] || printf '%s\n' "$before" | while read_container; do [ "$status:$health" != running:unhealthy ] || echo "ran $service"; done
    printf '%s\n' "$before" | while read_container; do printf 'image %s %s\nstarted %s %s\n' "$service" "$image" "$id" "$started"; done
  } | write_record last || exit 1
}

print_loaded_line() { ! has_line "$service" "$services" || echo "$id $(print_loaded_hash)"; }

print_stale_service() {
  has_line "$service" "$services" || return 0
  if mounts_seeded_file || ! has_current_files; then echo "$service"; fi
}

# A container without a record may have read anything. If it is stopped too, it may be one that retire_container has kept.
has_current_files() {
  current=$(print_loaded_hash)
  if ! grep -qs "^$id " "$state/loaded"; then
    [ "$status" = running ] && [ -z "$current" ]
    return
  fi
  loaded=$(print_values "$id" "$state/loaded")
  # The rollback of files that Compose has rejected changes only their times.
  [ ! -e "$state/rejected" ] || loaded=${loaded% *} current=${current% *}
  [ "$loaded" = "$current" ]
}

retire_unless_wanted() { has_line "$service" "$services" || retire_container; }

# Only its container leads back to an anonymous volume. Such a container is therefore kept, but frees its name and does not start at boot.
retire_container() {
  run_docker stop "$id" >/dev/null || exit 1
  mounts=$(print_mounts "$id") || exit 1
  if printf '%s\n' "$mounts" | grep -qE '^volume [0-9a-f]{64}$'; then
    run_docker update --restart no "$id" >/dev/null || exit 1
    run_docker rename "$id" "stopped-$service-$(printf %.12s "$id")" 2>/dev/null
  else
    run_docker rm "$id" >/dev/null || exit 1
  fi
  [ ! -f "$state/loaded" ] || grep -v "^$id " "$state/loaded" | write_record loaded || exit 1
}

# $1 project. Does nothing if another application has taken it over.
stop_project() {
  [ -z "$(find "$definitions" -maxdepth 1 -name '*.conf' -exec grep -lx "project $1" {} + 2>/dev/null)" ] || return 0
  # Compose knows the order from the containers' labels.
  run_docker compose --project-name "$1" stop >/dev/null 2>&1
  list_containers "$1"
  for_each_container retire_container
  # Docker refuses to remove a network that others still use.
  for network in $(run_docker network ls --quiet --filter "label=com.docker.compose.project=$1"); do run_docker network rm "$network" >/dev/null 2>&1; done
  return 0
}
