#!/bin/sh
# Written by quorate. Makes the containers of an application match its files, saves its data before an update, and reports their health.
#
# /etc/quorate/apps/NAME.conf defines the application, with one "KEY VALUE" per line. /var/lib/quorate/apps/NAME/ has these records:
#   project  the Compose project that was last started
#   found    how that project ran before quorate first started it
#   loaded   for each container, hashes of the lab's files that it was created with
#   images   the images that the data belongs to
#   last     what the last "up" has found and done
#   rejected an empty file, if Compose has rejected the project since then

# shellcheck disable=SC2030,SC2031 # functions run in the subshell that sets their variables
set -fu
umask 077
cd / || exit
R=${QUORATE_ROOT-}
NL='
'
definitions=$R/etc/quorate/apps generations=$R/var/lib/quorate/generations

fail() {
  printf '%s\n' "$1" >&2
  exit 1
}

# $1 name. Sets `project` and `path`, which are empty if the host has no definition.
select_app() {
  case $1 in '' | *[!a-z0-9_-]*) fail "\"$1\" is not the name of an application" ;; esac
  app=$1 definition=$definitions/$1.conf state=$R/var/lib/quorate/apps/$1
  project=$(print_values project "$definition")
  path=$(print_values path "$definition")
}

# $1 key, $2 file.
print_values() { [ ! -f "$2" ] || sed -n "s/^$1 //p" "$2"; }

# $1 line, $2 lines.
has_line() {
  case $NL$2$NL in *"$NL$1$NL"*) ;; *) false ;; esac
}

# $1 the record's name. Replaces it with standard input.
write_record() {
  if ! { cat >"$state/$1.new" && sync "$state/$1.new" && mv "$state/$1.new" "$state/$1"; }; then fail "cannot write $state/$1"; fi
}

# Compose prefers variables of the environment to those in .env, and a login has others than a timer.
run_docker() { env -i PATH="$PATH:/snap/bin" HOME=/root PWD="$PWD" ${R:+"QUORATE_ROOT=$R"} docker "$@" </dev/null 8>&-; }

# A line of `containers` has these fields. `image` is an ID, `reference` is its name in the Compose file, and `settings` is Compose's hash of the service.
container_format='{{.ID}} {{index .Config.Labels "com.docker.compose.service"}} {{.State.Status}} {{.State.ExitCode}}'
container_format=$container_format' {{with .State.Health}}{{or .Status "none"}}{{else}}none{{end}} {{.RestartCount}} {{.State.StartedAt}}'
container_format=$container_format' {{or .HostConfig.RestartPolicy.Name "no"}} {{len .HostConfig.PortBindings}} {{.Image}} {{.Config.Image}}'
container_format=$container_format' {{.Name}} {{index .Config.Labels "com.docker.compose.config-hash"}}'
read_container() { read -r id service status code health restarts started policy ports image reference name settings && [ -n "$id" ]; }

# $1 project. Sets `containers`. Those of "docker compose run" are left out.
list_containers() {
  containers=$(run_docker ps --all --quiet --no-trunc --filter "label=com.docker.compose.project=$1" --filter label=com.docker.compose.oneoff=False) || exit 1
  # shellcheck disable=SC2086
  [ -z "$containers" ] || containers=$(run_docker container inspect --format "$container_format" $containers) || exit 1
}

# $1 … a command. Runs it with the fields of each of `containers`.
for_each_container() {
  while read_container; do "$@"; done <<CONTAINERS
$containers
CONTAINERS
}

# $1 container. Prints "bind PATH" or "volume NAME" for each mount.
print_mounts() { run_docker container inspect --format '{{range .Mounts}}{{.Type}} {{or .Name .Source}}{{println}}{{end}}' "$1"; }
