# The verbs that change containers. A rollback restores the files and repeats the step's command, so each verb goes by the files that it finds.

# $1 name.
verb_up() {
  lock_app "$1"
  finish_rollback found
  if [ -f "$definition" ]; then survey_update && (start_app); else (restore_found_project); fi
  exit_code=$?
  measure_failed_attempts
  return "$exit_code"
}

# $1 name, $2 project.
verb_down() {
  lock_app "$1"
  finish_rollback
  if [ -f "$definition" ]; then
    start_app
  else
    stop_project "$2"
    rm -rf "$state"
  fi
}

# $1 name. Like "down", for a project that an item of services/custom.yaml runs from now on.
verb_release() {
  lock_app "$1"
  finish_rollback
  if [ -f "$definition" ]; then start_app; else rm -rf "$state"; fi
}

# $1 name, $2 service. Frees the ports and the name of its containers for another application.
verb_pause() {
  lock_app "$1"
  [ -f "$definition" ] || return 0
  list_containers "$project"
  for_each_container retire_if_of_service "$2"
}

retire_if_of_service() { [ "$service" != "$1" ] || retire_container; }

# $1 name. Undoes "pause". If the other application has the port by now, the containers wait for a later step.
verb_resume() {
  lock_app "$1"
  [ ! -f "$definition" ] || (finish_rollback && start_app) 2>/dev/null
  return 0
}

# Docker starts only the containers that have a restart policy. An application that fails here shows in its health.
verb_boot() {
  find "$definitions" -maxdepth 1 -name '*.conf' 2>/dev/null | while IFS= read -r each; do
    each=${each##*/}
    start_after_boot "${each%.conf}" &
  done | cat
}

start_after_boot() {
  lock_app "$1"
  resume_rollback
  list_containers "$project"
  idle=$(for_each_container print_idle_service)
  # shellcheck disable=SC2086
  [ -z "$idle" ] || { select_compose_files && run_compose start $idle; }
}

# Finishes a rollback that the host script has given up on, or a restore by hand, which starts nothing.
resume_rollback() {
  finish_rollback
  [ -z "$restored" ] || { select_copy "$restored" && has_line manual "$record"; } || start_app
}

# Jobs run again too, as with "docker compose up", because a server that has shut down cleanly looks the same.
print_idle_service() {
  case $status:$policy in exited:no | exited:on-failure) has_line "$service" "$(print_values service "$definition" | cut -d ' ' -f 1)" && echo "$service" ;; esac
}

lock_app() {
  select_app "$1"
  survey='' restored=''
  mkdir -p "$state" && exec 8>"$state/lock" && flock 8 || exit 1
}
