# Confirms a step, so that it is no longer rolled back, and records the new state of the host.

# $1 generation. From now on another host's outcome decides. The timer no longer rolls back, and only stops the units.
verb_prepare() {
  check_fence
  select_generation "$1"
  journal_has activated || refuse state "generation $1 was not activated"
  lock
  if ! change_state armed prepared; then
    read_generation_state "$1"
    refuse overtaken "generation $1 is $state"
  fi
  unlock
  record prepared
}

# $1 generation.
verb_confirm() {
  check_fence
  select_generation "$1"
  journal_has activated || refuse state "generation $1 was not activated"
  ensure_temp_dir
  resume_held_units || refuse failed "$action_errors"
  lock
  if ! change_state armed confirmed && ! change_state prepared confirmed; then
    read_generation_state "$1"
    refuse overtaken "generation $1 is $state"
  fi
  unlock
  stop_rollback_timer "$1"
  finalize_generation
}

# $1 a generation that was confirmed but not finalized, because its run was killed.
verb_settle() {
  select_generation_in_state "$1" confirmed
  stop_rollback_timer "$1"
  finalize_generation
}

finalize_generation() {
  # An application's update holds space for its rollback.
  [ ! -f "$G/reserves" ] || with_lines "$(cat "$G/reserves")" rm -f
  lock
  archive_adopted_files || refuse state 'cannot save the original files in /var/lib/quorate/adopted'
  record_file_origins || refuse state 'cannot record which files quorate created'
  record_unit_origins || refuse state 'cannot record which units were enabled before'
  print_managed_files >"$S/files.tmp" || refuse state 'cannot write the list of managed files'
  set -- "$S/files"
  for each in manifest.json deployed; do
    [ -f "$G/$each" ] || continue
    cp "$G/$each" "$S/$each.tmp" || refuse state "cannot write $each"
    set -- "$@" "$S/$each"
  done
  commit_temp_files "$@" || refuse state 'cannot record the deployed state'
  [ ! -f "$S/deployed" ] || back_up_state_files
  update_created_folders || refuse state 'cannot write the list of folders'
  change_state confirmed 'done' || refuse state "generation ${G##*/} cannot be marked as finished"
  unlock
  record confirmed
}

# Archives the content that this generation replaced, unless quorate had written it.
archive_adopted_files() {
  read_plan
  for line in $plan; do
    parse_file_line "$line" || continue
    case $f_store:$f_op in disk:put | disk:keep) was_path_managed || record_packaged_file || return 1 ;; esac
    case $f_op in
    copy) continue ;;
    keep)
      # An adopted file that is equivalent to ours stays in place. It is archived now, because a later step may replace it. If it was edited since staging, that
      # shows up as drift.
      { has_drifted && has_hash "$f_live" "$f_hash"; } || continue
      archive_file "$f_live" "${G##*/}-$f_index" "$f_path" || return 1
      continue
      ;;
    esac
    if [ -f "$G/old/$f_index.edited" ]; then
      archive_file "$G/old/$f_index.edited" "${G##*/}-$f_index-edited" "$f_path" || return 1
      record kept "$f_path" "/var/lib/quorate/adopted/$kept_as"
    fi
    if [ ! -f "$G/old/$f_index" ] || { { was_managed || is_co_managed; } && ! has_drifted; }; then continue; fi
    archive_file "$G/old/$f_index" "${G##*/}-$f_index" "$f_path" || return 1
    record kept "$f_path" "/var/lib/quorate/adopted/$kept_as"
  done
}

# For the current file of the plan, which quorate did not manage before. See packaged-files.sh.
record_packaged_file() {
  if [ "$f_op" = keep ]; then packaged_file=$f_live; else packaged_file=$G/old/$f_index; fi
  if [ -f "$packaged_file" ] && is_packaged_content "$packaged_file" "$f_path"; then
    select_packaged_marker
    if [ "$f_op" = keep ]; then packaged_line="$f_hash $f_mode $f_owner"; else IFS= read -r packaged_line <"$packaged_file.is"; fi &&
      archive_file "$packaged_file" "${G##*/}-$f_index" "$f_path" && mkdir -p "$S/packaged" && write_line_atomically "$packaged_marker" "$packaged_line"
  elif [ -d "$S/packaged" ] && [ "$f_from" = - ]; then
    select_packaged_marker
    [ ! -f "$packaged_marker" ] || rm -f "$packaged_marker"
  fi
}

# Whether quorate had written the file that f_path replaces. A pmxcfs file is matched by path only, because another node may have written it since. The deployer
# knows whether all nodes report it as edited.
was_managed() {
  read_managed_hashes
  if [ "$f_store" = pmxcfs ]; then has_line "$f_path$TAB-" "$managed_hashes"; else has_line "$f_path$TAB$f_expect" "$managed_hashes"; fi
}

was_path_managed() {
  read_managed_hashes
  case $managed_hashes in *"$NL$f_path$TAB"*) ;; *) return 1 ;; esac
}

read_managed_hashes() {
  [ -z "$managed_hashes" ] || return 0
  managed_hashes=$NL
  read_managed_files
  for line in $managed_files; do
    case $line in *"${TAB}pmxcfs$TAB"*) filled=- ;; *) filled=${line##*"$TAB"} ;; esac
    managed_hashes=$managed_hashes${line%%"$TAB"*}$TAB$filled$NL
  done
  unset IFS
}
managed_hashes=

# Maintains the list of folders that were created for managed files, and removes those that have become empty.
update_created_folders() {
  plan_has_removals || journal_has 'folder ' '*' || plan_has "folder$TAB*" || is_application_step || return 0
  made=$(
    [ ! -f "$S/folders" ] || cat "$S/folders"
    [ ! -f "$G/journal" ] || sed -n 's/^folder //p' "$G/journal"
  )
  [ -n "$made" ] || return 0
  printf '%s\n' "$made" | sort -ru | while IFS= read -r made_folder; do
    ! is_folder_kept "$made_folder" || continue
    if plan_has_removals; then rmdir "$R$made_folder" 2>/dev/null; fi
    [ ! -d "$R$made_folder" ] || printf '%s\n' "$made_folder"
  done | write_atomically "$S/folders"
}

# $1 folder. Whether the lab describes it, or it has a file of an application, whose containers may mount it. It then leaves the list.
is_folder_kept() {
  case $1 in *[][\\]*) kept_pattern=$(printf '%s' "$1" | sed 's/[][\\]/\\&/g') ;; *) kept_pattern=$1 ;; esac
  ! plan_has "folder$TAB$kept_pattern$TAB*" || return 0
  case $1 in /etc/quorate*) return 1 ;; esac
  is_application_step && plan_has "file$TAB*$TAB$kept_pattern/*"
}

is_application_step() { plan_has "act${TAB}quorate-app$TAB*"; }

# Prints the list of managed files after this generation: the earlier entries that it does not name, and its own.
print_managed_files() {
  planned=$NL
  read_plan
  for line in $plan; do
    IFS=$TAB
    # shellcheck disable=SC2086
    set -- $line
    unset IFS
    [ "$1" != file ] || [ "$3" = copy ] || planned=$planned$4$NL
  done
  read_managed_files
  for line in $managed_files; do
    has_line "${line%%"$TAB"*}" "$planned" || printf '%s\n' "$line" || return 1
  done
  read_plan
  for line in $plan; do
    parse_file_line "$line" || continue
    # A co-managed file may remain on the host without any managed entries.
    if [ "$f_op" = copy ] || [ "$f_render" = - ]; then continue; fi
    printf '%s\t%s\t%s\t%s\t%s\t%s\n' "$f_path" "$f_mode" "$f_owner" "$f_store" "$f_render" "$f_hash" || return 1
  done
  return 0
}

# Input: keep GENERATION, for each one to keep. Removes all other finished generations.
verb_prune() {
  check_fence
  kept=' ' has_pending=''
  while IFS=$TAB read -r _ keep_name; do kept="$kept$keep_name "; done
  set --
  list_generations
  for each in $generations; do
    read_generation_state "$each"
    case $state:$kept in
    done:*" $each "* | reverted:*" $each "*) ;;
    done:* | reverted:*) set -- "$@" "$S/generations/$each" ;;
    *) has_pending=yes ;;
    esac
  done
  # A later run never rolls the confirmed steps of this one back.
  [ -n "$has_pending" ] || set -- "$@" "$R/run/quorate-state"
  rm -rf "$@" "$S/failed"
  record pruned
}
