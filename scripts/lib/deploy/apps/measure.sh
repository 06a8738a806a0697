# Describes the data of applications, and changes nothing. $1 … are triples: a name, the lines of data-request.ts, and "-" or other lines that list only the
# mounts inside other mounts. Each application's lines follow "application NAME". Beside those of describe_data, there are these:
#   stop SECONDS      for each running container, "null" for Docker's default
#   inner data …      if the update is held, the data of the second request
#   failed MESSAGE
NL='
'

print_stop_times() {
  project=$(printf '%s\n' "$1" | sed -n 's/^project //p')
  running=$(run_docker ps --quiet --filter "label=com.docker.compose.project=$project") && [ -n "$running" ] || return 0
  # shellcheck disable=SC2086
  run_docker container inspect --format "stop$TAB{{json .Config.StopTimeout}}" $running
}

while [ $# -gt 0 ]; do
  printf 'application\t%s\n' "$1"
  if description=$(describe_data "$1" "$2" 2>&1); then
    printf '%s\n' "$description"
    case $NL$description in *"${NL}update$NL"*) print_stop_times "$2" ;; esac
    case $description in *"${NL}hold$TAB"*) [ "$3" = - ] || describe_data "$1" "$3" | sed "s/^/inner$TAB/" ;; esac
  else
    printf 'failed\t%s\n' "${description##*"$NL"}"
  fi
  shift 3
done
