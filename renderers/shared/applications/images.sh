# Decides whether a step is an update. The functions of this folder change nothing, and are shared by quorate-app and the deployer.
# They need R, NL and run_docker. Their lines have fields that are separated by tabs, and paths without R.
TAB='	'

# $1 key. Prints its values in `request`, the lines of data-request.ts.
print_requested() { printf '%s\n' "$request" | sed -n "s/^$1 //p"; }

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

# $1 the application's name. Prints these lines for all containers of the host:
#   container SERVICE STATUS IMAGE_ID REFERENCE            for the project's own
#   mount TYPE SOURCE SERVICE TARGET CONTAINER             for their writable mounts
#   foreign TYPE SOURCE                                    for the mounts of other projects, and of other running containers
list_host_containers() {
  format="container$TAB{{.Name}}$TAB{{.State.Status}}$TAB{{.Image}}$TAB{{.Config.Image}}"
  for label in project service oneoff; do format="$format$TAB{{index .Config.Labels \"com.docker.compose.$label\"}}"; done
  format="$format{{println}}{{range .Mounts}}mount$TAB{{.Type}}$TAB{{or .Name .Source}}$TAB{{.Destination}}$TAB{{.RW}}{{println}}{{end}}"
  inspected=$(inspect_all container "$format" ps --all --quiet --no-trunc) || return
  projects=$(print_requested project && sed -n 's/^project //p' "$R/var/lib/quorate/apps/$1/project" 2>/dev/null)
  printf '%s\n' "$inspected" | projects=$NL$projects$NL services=$NL$(print_requested service) awk -F '\t' -v 'OFS=\t' '
    $1 == "container" {
      name = substr($2, 2); service = $7; hasProject = $6 != "" && $6 != "<no value>"
      isKept = index(name, "stopped-" service "-") == 1
      isOurs = hasProject && index(ENVIRON["projects"], "\n" $6 "\n")
      isOwn = isOurs && $8 != "True" && (!isKept || index(ENVIRON["services"], "\n" service " "))
      isForeign = !isOurs && !isKept && (hasProject || $3 != "exited" && $3 != "created")
      if (isOwn) print "container", service, isKept ? "created" : $3, $4, $5
    }
    $1 == "mount" && isOwn && $5 == "true" { print "mount", $2, $3, service, $4, name }
    $1 == "mount" && isForeign { print "foreign", $2, $3 }'
}

# $1 the application's name. Needs `host_containers`. Prints "image SERVICE ID REFERENCE" for the images that the data belongs to. A container that has
# never run says less about that than the record.
print_data_images() {
  { printf '%s\n' "$host_containers" && cat "$R/var/lib/quorate/apps/$1/images" 2>/dev/null; } | awk -F '\t' -v 'OFS=\t' '
    function offer(rank, service, id, reference) { if (rank > ranks[service]) { ranks[service] = rank; images[service] = id OFS reference } }
    $1 == "container" { offer($3 == "created" ? 1 : 3, $2, $4, $5) }
    $1 == "image" { offer(2, $2, $3, $4) }
    END { for (service in images) print "image", service, images[service] }' | sort
}

# $1 the lines of print_data_images. Prints "next SERVICE REFERENCE" for each service whose image changes. A new service counts if it has a new image and
# another service goes, because it may be that one under a new name.
print_image_changes() {
  print_requested service | while read -r service reference; do
    old=$(printf '%s\n' "$1" | awk -F '\t' -v "service=$service" '$2 "" == service { print $3, $4 }')
    if [ -z "$old" ]; then
      replaces_service "$1" "$reference" || continue
    elif [ "${old#* }" = "$reference" ] && [ "${old%% *}" = "$(print_image_id "$reference")" ]; then
      continue
    fi
    printf 'next\t%s\t%s\n' "$service" "$reference"
  done
}

# $1 the lines of print_data_images, $2 a reference.
replaces_service() {
  ! printf '%s\n' "$1" | cut -f 4 | grep -qxF -e "$2" && printf '%s\n' "$1" | cut -f 2 | grep -qvxF -e "$(print_requested service | cut -d ' ' -f 1)" -e ''
}

print_image_id() { run_docker image inspect --format '{{.Id}}' -- "$1" 2>/dev/null; }
