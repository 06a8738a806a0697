# Deletes old copies, failed attempts and images, and nothing that quorate has not made or pulled.

keep_seconds=$((14 * 86400))
# Each file has one line: the time at which the image was last needed, its ID and its reference.
pulled_images=$R/var/lib/quorate/pulled-images

verb_prune() {
  applications=$(find "$R$default_store" -mindepth 1 -maxdepth 1 -type d -printf '%f\n' 2>/dev/null)
  for each_app in $applications; do
    (
      select_app "$each_app"
      [ ! -f "$definition" ] || { lock_app "$app" && resume_rollback; }
      prune_copies
      measure_failed_attempts
    ) || exit_code=1
  done
  prune_images
  return "${exit_code-0}"
}

# The newest copy and the newest failed attempt stay.
prune_copies() {
  seen=
  for each_copy in $(list_copies | sort -r); do
    select_copy "$each_copy"
    case $phase in saved | undone) ;; copying) seen=$seen${NL}copying ;; *) continue ;; esac
    if is_step_in armed || is_step_in reverting; then continue; fi
    # A record without data does not take the place of a copy.
    sort=$phase
    [ "$phase" != saved ] || [ -z "$(print_fields data "$record")" ] || sort=data
    if has_line "$sort" "$seen" && has_expired "$(print_fields time "$record")"; then (delete_copy); else seen=$seen$NL$phase$NL$sort; fi
  done
}

has_expired() {
  case $1 in '' | *[!0-9]*) return 1 ;; esac
  [ $(($(date +%s) - $1)) -gt "$keep_seconds" ]
}

# Runs after the containers have started, because it reads all folders.
measure_failed_attempts() {
  for each_copy in $(list_copies); do
    select_copy "$each_copy"
    [ "$phase:$(print_fields failed-size "$record")" = undone: ] || continue
    for_each_store print_failed_size | awk '{ print; kib += $2 } END { printf "failed-size\t%.0f\n", kib }' >>"$copy_folder/record"
  done
  return 0
}
print_failed_size() { [ ! -d "$1/$app/$copy/failed" ] || printf 'failed-in\t%s\t%s\n' "$(du -skx "$1/$app/$copy/failed" | cut -f 1)" "${1#"$R"}"; }

prune_images() {
  [ -d "$pulled_images" ] || return 0
  defined=$(find "$definitions" -maxdepth 1 -name '*.conf' -exec sed -n 's/^service [^ ]* //p' {} +) || exit 1
  needed=$(inspect_all container '{{.Image}}' ps --all --quiet --no-trunc) || exit 1
  needed=$needed$NL$(find "$R$default_store" -mindepth 3 -maxdepth 3 -name record -exec grep -hE "^(image|next)$TAB" {} + 2>/dev/null | tr '\t' '\n')
  find "$pulled_images" -maxdepth 1 -type f ! -name '*.*' | while IFS= read -r file; do
    read -r used_at image reference <"$file" || continue
    if has_line "$reference" "$defined"; then
      echo "$(date +%s) $image $reference" >"$file.new" && mv "$file.new" "$file"
    elif has_expired "$used_at" && ! has_line "$image" "$needed" && ! has_line "$reference" "$needed"; then
      # A tag that has moved since is somebody else's.
      if [ "$(print_image_id "$reference")" != "$image" ] || run_docker image rm -- "$reference" >/dev/null; then rm -f "$file"; fi
    fi
  done
}
