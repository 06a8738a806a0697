# Pulls images, three at a time. $1 … are pairs of a platform, or "-", and an image. The lines name an image by its position:
#   pulling N   layers N DONE TOTAL   pulled N   failed N MESSAGE

# $1 position, $2 platform, $3 image.
pull_image() {
  echo "pulling $1"
  option=--platform=$2
  [ "$2" != - ] || option=
  { run_docker pull ${option:+"$option"} -- "$3" 2>&1; printf '\nexit %s\n' $?; } | follow_pull "$1" && record_pull "$3"
}

# $1 image. "quorate-app prune" removes only the images that are recorded here.
record_pull() {
  folder=$R/var/lib/quorate/pulled-images
  id=$(run_docker image inspect --format '{{.Id}}' -- "$1") && name=$(printf '%s' "$1" | sha256sum) && mkdir -p "$folder" &&
    printf '%s %s %s\n' "$(date +%s)" "$id" "$1" >"$folder/${name%% *}"
}

follow_pull() {
  total=0 complete=0 last=
  while IFS= read -r line; do
    case $line in
    '') ;;
    *': Pulling fs layer') total=$((total + 1)) ;;
    *': Download complete') complete=$((complete + 1)) && [ "$complete" -le "$total" ] && echo "layers $1 $complete $total" ;;
    'exit 0') echo "pulled $1" && return ;;
    'exit '*) printf 'failed %s %.600s\n' "$1" "${last:-$line}" && return 1 ;;
    *) last=$line ;;
    esac
  done
  return 1
}

# $1 the number of this lane, and then all pairs. A lane takes every third image.
run_lane() {
  lane=$1 position=0
  shift
  while [ $# -gt 0 ]; do
    [ $((position % 3)) -ne "$lane" ] || pull_image "$position" "$1" "$2"
    position=$((position + 1))
    shift 2
  done
}

for lane in 0 1 2; do run_lane "$lane" "$@" & done
wait
