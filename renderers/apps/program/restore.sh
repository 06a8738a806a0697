# Returns the data of an update that was rolled back. It can be interrupted anywhere and run again, and it deletes nothing but an incomplete copy.

# The host script retries a rollback that exits with this.
try_again=75

# $1 "found" if a project without a definition returns to its own files. Sets `restored` to the ID of the copy that has returned, if any.
finish_rollback() {
  restored=
  for each_copy in $(list_copies); do
    select_copy "$each_copy"
    case $phase in
    copying) delete_copy && continue ;;
    saved) { is_step_in reverting || is_step_in reverted; } || continue ;;
    undone | unknown) continue ;;
    esac
    (restore_data "${1-}") || exit "$try_again"
    restored=$each_copy
  done
}

# $1 a state of the step that has made the copy. The names of steps start again if a host's state is lost, so the step must name the copy too.
is_step_in() {
  generation=$generations/$(print_fields step "$record")
  [ -e "$generation/$1" ] && grep -qsxF "$app $copy" "$generation/copies"
}

restore_data() {
  [ "$phase" != saved ] || set_phase undoing
  earlier=$(print_values project "$state/project")
  # Docker needs space to stop a container, but a running one would take it.
  (stop_containers "$project" "$earlier") 2>/dev/null
  for_each_store release_space
  stop_containers "$project" "$earlier"
  ! is_step_in reverting || [ "${QUORATE_UNDO-}" = complete ] || fail 'the containers are stopped, and the data returns once the old files are back'
  for_each_item require_mounted_store
  # A later step that finishes the rollback has already written its files.
  [ -z "${QUORATE_STEP-}" ] || add_to_record "$(print_step_files)" || exit 1

  if [ "$phase" = undoing ]; then
    images=$(printf '%s\n' "$record" | grep "^image$TAB")
    printf '%s\n' "$images" | write_record images && for_each_item note_lost_copy && note_new_volumes || exit 1
    replace_failed_containers "$1"
    # At boot, Docker starts no container that has never run. The others must not come back after a power cut.
    docker_root=$(run_docker info --format '{{.DockerRootDir}}') && sync -f "$docker_root" || exit 1
    set_phase clearing
  fi
  if [ "$phase" = clearing ]; then
    for_each_item move_aside && for_each_store sync -f || exit 1
    set_phase returning
  fi
  for_each_item move_back && for_each_store sync -f || exit 1
  set_phase undone
  for_each_store remove_emptied_copy
}

require_mounted_store() {
  top=${store%/"$store_name"}
  case $top in "$default_store" | '') return 0 ;; esac
  [ "$file_count" -eq 0 ] || [ -d "$R$store" ] || has_line "$top" "$(print_mount_points | cut -f 3)" || fail "$top is not mounted, and has the copy of $app"
}

# The copy of a mount point is inside it, where the new version may have changed it. If nothing is left of it, the data stays as it is.
note_lost_copy() {
  contents=$(print_fields "contents$TAB$number" "$record")
  if [ -z "$contents" ]; then
    [ "$file_count" -eq 0 ] || [ -e "$R$saved" ] || is_lab_file || add_to_record "unsaved${TAB}lost$TAB$selector"
    return
  fi
  case $(print_contents "$saved") in
  "$contents") ;;
  '0 0') add_to_record "unsaved${TAB}lost$TAB$selector" ;;
  *) add_to_record "unsaved${TAB}damaged$TAB$selector" ;;
  esac
}
is_lost() { has_line "unsaved${TAB}lost$TAB$selector" "$record"; }

# A later attempt would inherit the anonymous volumes that the failed one has created.
note_new_volumes() {
  ! has_line manual "$record" || return 0
  request="project $project" && host_containers=$(list_host_containers "$app") || return 1
  for volume in $(print_anonymous_volumes | cut -f 4); do
    case $record in *"$volume"*) continue ;; esac
    place=$(run_docker volume inspect --format '{{.Mountpoint}}' "$volume") && place=$(print_real_path "${place#"$R"}") || return 1
    store=$default_store
    move_store_to_data
    add_to_record "$(printf 'absent\tvolume:%s\t0\t0\t%s\t%s\t-' "$volume" "$place" "$store")" || return 1
  done
}

move_aside() { is_lost || { find_live_place && transfer move_entries "$live" "$failed"; }; }
move_back() { find_live_place && transfer move_entries "$saved" "$live"; }

# Sets `live`. A container has a new anonymous volume if its old one could not be attached again.
find_live_place() {
  live=$place
  [ "$container" != - ] || return 0
  mounts=$(run_docker container inspect --format '{{range .Mounts}}{{.Destination}}{{println}}{{.Source}}{{println}}{{end}}' "$container" 2>/dev/null) || {
    run_docker ps --quiet >/dev/null
    return
  }
  source=$(printf '%s\n' "$mounts" | target=${selector#mount:*:} awk 'NR % 2 == 1 && $0 == ENVIRON["target"] { getline; print }' | grep -E '/[0-9a-f]{64}/_data$')
  [ -z "$source" ] || live=$(print_real_path "${source#"$R"}")
}

remove_emptied_copy() { [ ! -d "$1/$app/$copy/copy" ] || find "$1/$app/$copy/copy" -xdev -depth -type d -empty -delete; }
