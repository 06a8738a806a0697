# Remembers how a project ran before its first deployment, and returns to that.

describe_found_project() {
  running=$(printf '%s\n' "$containers" | grep -E '^[^ ]+ [^ ]+ (running|restarting|paused) ') || return 0
  printf '%s\n' "$containers" | while read_container; do printf 'container %s\nservice %s\n' "$id" "$service"; done
  printf '%s\n' "$running" | while read_container; do echo "running $service"; done
  labels='{{with .Config.Labels}}folder {{index . "com.docker.compose.project.working_dir"}}{{println}}'
  labels=$labels'files {{index . "com.docker.compose.project.config_files"}}{{println}}env {{index . "com.docker.compose.project.environment_file"}}{{end}}'
  run_docker container inspect --format "$labels" "${running%% *}"
}

# Undoes the first deployment. A project that was taken over runs from its own files again, and any other is stopped.
restore_found_project() {
  project=$(print_values project "$state/project")
  running=$(print_values running "$state/found")
  if [ -n "$project" ] && [ -z "$running" ]; then stop_project "$project"; fi
  remove_undone_files
  if [ -n "$project" ] && [ -n "$running" ]; then restart_found_services; fi
  rm -rf "$state"
}

# Sets what run_compose needs, and `services`.
select_found_files() {
  compose_folder=$(print_values folder "$state/found")
  compose_files=$(print_values files "$state/found" | tr , '\n') compose_env=$(print_values env "$state/found" | tr , '\n')
  # The default file need not exist.
  [ "$compose_env" != "$compose_folder/.env" ] || compose_env=
  services=$(print_values service "$state/found")
}

restart_found_services() {
  select_found_files
  keep_images "$(print_present_images)"
  kept=$(print_values container "$state/found")
  list_containers "$project"
  for_each_container retire_unless_wanted
  for service in $(for_each_container print_replaced_service | sort -u); do create_service --force-recreate "$service"; done
  # shellcheck disable=SC2086
  run_compose up --detach --no-build --pull never $running
}

print_replaced_service() {
  has_line "$service" "$running" || return 0
  if ! has_line "$id" "$kept" || [ "$status" != running ]; then echo "$service"; fi
}
