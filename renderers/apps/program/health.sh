# Reports on containers. The probes print one line for each problem, and exit with 1 if it may pass, or with 3 if it will not.

# $1 name. Whether the application works now. It names every service with a problem, because a deployment compares them.
verb_health() {
  select_containers "$1"
  report_health
}

report_health() { report_problems "$(print_missing_services)$NL$(for_each_wanted print_lasting_problem)" all; }

# $1 … names. Prints those for which "health" finds no problem, but asks Docker only once for all of them.
verb_healthy() {
  by_project=$(inspect_all container "{{index .Config.Labels \"com.docker.compose.project\"}} $container_format" \
    ps --all --quiet --no-trunc --filter label=com.docker.compose.oneoff=False) || exit 1
  for each_app; do
    if (select_deployed_app "$each_app" && containers=$(printf '%s\n' "$by_project" | sed -n "s/^$project //p") && report_health) >/dev/null; then echo "$each_app"; fi
  done
}

# $1 name, $2 the seconds for a health check, if the caller waits longer than that for other containers. Whether the last "up" has ended well.
verb_settled() {
  select_containers "$1"
  health_seconds=${2:+$(($2 * ${timeout_factor:-1}))}
  report_problems "$(print_missing_services)$NL$(for_each_wanted print_step_problem)"
}

# $1 name. Prints the last lines of the containers that have a problem, or else of those that the last "up" has started.
verb_logs() {
  select_containers "$1"
  logs=$(for_each_wanted print_log_if is_failing)
  [ -n "$logs" ] || logs=$(for_each_wanted print_log_if is_started_by_step)
  [ -z "$logs" ] || printf '%s\n' "$logs"
}

select_containers() {
  select_deployed_app "$1"
  excused=$(print_values excused "$state/last")
  list_containers "$project"
}

select_deployed_app() {
  select_app "$1"
  [ -f "$definition" ] || fail "$1 is not deployed on this host"
  wanted=$(print_values service "$definition")
  services=$(printf '%s\n' "$wanted" | cut -d ' ' -f 1)
}

for_each_wanted() { for_each_container run_if_wanted "$@"; }
run_if_wanted() { ! has_line "$service" "$services" || "$@"; }

# $1 lines that start with "waiting" or "final". The former are left out if there is a final one, unless $2 is "all".
report_problems() {
  [ "$1" != "$NL" ] || return 0
  problems=$(printf '%s\n' "$1" | grep '^final ') && exit_code=3 || { problems=$(printf '%s\n' "$1" | grep '^waiting ') && exit_code=1; } || return 0
  [ "${2-}" != all ] || problems=$(printf '%s\n' "$1" | grep .)
  printf '%s\n' "$problems" | cut -d ' ' -f 2-
  exit "$exit_code"
}

print_missing_services() {
  existing=$(printf '%s\n' "$containers" | cut -d ' ' -f 2)
  for service in $services; do has_line "$service" "$existing" || echo "final $service has no container"; done
}

# A job publishes no port, and Docker does not restart it once it has succeeded.
is_finished_job() {
  case $status:$code:$ports:$policy in exited:0:0:no | exited:0:0:on-failure) ;; *) false ;; esac
}

# Sets `problem` for the current container, and fails if it has none.
find_problem() {
  case $status:$health in
  running:healthy | running:none) return 1 ;;
  running:starting) problem='has not passed its health check yet' ;;
  running:*) problem='fails its health check' ;;
  restarting:*) problem="keeps restarting, and last exited with $code" ;;
  exited:*) ! is_finished_job && problem="has exited with $code" ;;
  created:*) problem='was not started' ;;
  *) problem="is $status" ;;
  esac
}

# Unlike a container that is still starting, or that somebody has stopped with SIGTERM or SIGKILL.
print_failing_service() {
  # What retire_container has kept of an earlier attempt excuses nothing.
  case $name in "/stopped-$service-"*) return 0 ;; esac
  case $status:$health:$code in
  exited:*:0 | exited:*:137 | exited:*:143) return 0 ;;
  running:unhealthy:* | restarting:* | exited:*) ;;
  *) is_between_crashes || return 0 ;;
  esac
  echo "$service"
}

print_lasting_problem() {
  if find_problem; then
    echo "waiting $service $problem"
  elif ! has_line "$service $reference" "$wanted"; then
    echo "final $service runs $reference instead of $(print_values "service $service" "$definition")"
  elif has_other_settings; then
    echo "final $service was recreated by hand with other settings"
  elif is_between_crashes; then
    echo "waiting $service keeps restarting, $restarts times so far"
  fi
}

has_other_settings() {
  deployed=$(print_values "settings $service" "$state/last")
  [ -n "$deployed" ] && ! has_line "$settings" "$deployed"
}

# Docker restarts a container at once if it has run for ten seconds, so such a crash loop rarely shows as "restarting".
is_between_crashes() {
  [ "$status:$health" = running:none ] && [ "$restarts" -ge 5 ] && [ $(($(date +%s) - $(date -d "$started" +%s))) -lt 60 ]
}

print_step_problem() {
  ! is_excused || return 0
  if has_crashed; then
    find_problem || problem="has restarted $restarts times"
    echo "final $service $problem"
  elif has_line "$service" "$excused" && [ "$status" = running ]; then
    return 0
  elif find_problem && is_health_overdue; then
    echo "final $service $problem, after the $health_seconds s of healthyWithinSeconds"
  elif find_problem; then
    case $status in running | restarting) echo "waiting $service $problem" ;; *) echo "final $service $problem" ;; esac
  elif is_soaking; then
    echo "waiting $service has run for only $age of $soak s"
  fi
}

is_health_overdue() {
  [ "$health" != none ] && [ -n "$health_seconds" ] && [ $(($(date +%s) - $(print_values time "$state/last"))) -gt "$health_seconds" ]
}

is_started_by_step() { ! has_line "$id $started" "$(print_values started "$state/last")"; }
# A container that only failed its health check must survive an update.
is_excused() {
  has_line "$service" "$excused" || return 1
  ! has_line "$service" "$(print_values ran "$state/last")" || [ "$status:$restarts" = running:0 ]
}

is_failing() { ! is_excused && [ "$status" != created ] && { find_problem || { is_started_by_step && [ "$restarts" -gt 0 ]; }; }; }

# Without a health check, only running counts. In a project with several containers, one may exit at first because another is not ready.
has_crashed() {
  [ "$health" = none ] && [ "$restarts" -gt 0 ] && is_started_by_step && ! is_finished_job || return 1
  case $containers in *"$NL"*) ;; *) return 0 ;; esac
  if [ "$status" = running ]; then crashed_at=$(date -d "$started" +%s); else crashed_at=$(date +%s); fi
  [ "$crashed_at" -gt $(($(print_values time "$state/last") + 30)) ]
}

# Sets `age` and `soak`.
is_soaking() {
  [ "$status:$health" = running:none ] && is_started_by_step || return 1
  if has_line "$service $image" "$(print_values image "$state/last")"; then soak=$soak_seconds; else soak=$new_image_soak_seconds; fi
  age=$(($(date +%s) - $(date -d "$started" +%s)))
  [ "$age" -lt "$soak" ]
}
soak_seconds=10 new_image_soak_seconds=60

# $1 a test of the current container. Each line starts with the service's name.
print_log_if() {
  "$1" || return 0
  {
    run_docker logs --tail 15 "$id" 2>&1
    [ "$health" = none ] || [ "$health" = healthy ] ||
      run_docker container inspect --format '{{range .State.Health.Log}}{{.Output}}{{println}}{{end}}' "$id" | grep . | tail -n 1 | sed 's/^/health check: /'
  } | sed "s/^/$service | /"
}
