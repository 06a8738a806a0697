# Describes the host's Docker, and changes nothing. $1 is "programs", or "all" and the images to look for. Each line starts with its kind.

# shellcheck disable=SC2016 # dpkg-query expands the variables
show_programs() {
  if version=$(run_docker compose version --short 2>/dev/null); then echo "compose $version"; fi
  case $version in [2-9]* | v[2-9]*) return ;; esac
  if run_docker --version >/dev/null 2>&1 || [ -e "$R/usr/bin/dockerd" ] || [ -e "$R/usr/sbin/dockerd" ] || [ -e "$R/usr/local/bin/dockerd" ]; then echo docker; fi
  dpkg-query -W -f '${db:Status-Status} ${Package}, ${Provides},\n' 2>/dev/null </dev/null |
    sed -En '/^(not-installed|config-files) /d; s/^[a-z-]+ (docker[a-z0-9.-]*),.*/package \1/p'
  [ ! -f "$R/etc/os-release" ] || sed -En 's/^(ID|VERSION_ID)="?([^"]*)"?$/\1 \2/p' "$R/etc/os-release"
  if grep -qs Y "$R/sys/module/apparmor/parameters/enabled" && [ ! -e "$R/run/systemd/container" ]; then echo apparmor; fi
}

print_label() { printf '{{json (index %s "com.docker.compose.%s")}}' "$1" "$2"; }

# Other labels and the environment may have passwords.
container_format="container [{{json .Name}},{{json .State.Status}},{{json .Config.Image}},{{json .Mounts}},{{json .HostConfig.PortBindings}}"
for label in project service oneoff project.working_dir project.config_files; do container_format=$container_format,$(print_label .Config.Labels $label); done
container_format=$container_format]
volume_format="volume [{{json .Name}},{{json .Mountpoint}},{{json .Driver}},{{json (index .Options \"device\")}},$(print_label .Labels project),$(print_label .Labels volume)]"

# $1 container or volume, $2 the format, and then the command that lists them. One of them may be removed between the two commands.
inspect_all() {
  kind=$1 format=$2
  shift 2
  for _ in 1 2 3; do
    names=$(run_docker "$@") || return
    [ -n "$names" ] || return 0
    # shellcheck disable=SC2086
    if lines=$(run_docker "$kind" inspect --format "$format" $names); then printf '%s\n' "$lines" && return; fi
  done
  return 1
}

show_objects() {
  if ! networks=$(run_docker network ls --format 'network {{.Name}} {{.Label "com.docker.compose.project"}}' 2>&1); then
    printf 'silent %s\n' "$(printf '%s\n' "$networks" | tail -n 1)"
    return
  fi
  printf 'answers\n%s\n' "$networks"
  inspect_all container "$container_format" ps --all --quiet --no-trunc || return
  inspect_all volume "$volume_format" volume ls --quiet || return
  for image; do
    if platform=$(run_docker image inspect --format '{{.Os}}/{{.Architecture}}' -- "$image" 2>/dev/null); then printf 'image %s %s\n' "$platform" "$image"; fi
  done
  find "$R/var/lib/quorate/removed-apps" -maxdepth 1 -name '*.json' -exec sed 's/^/removed /' {} + 2>/dev/null
  return 0
}

show_programs
[ "$1" = all ] || exit 0
shift
show_objects "$@"
