# Staging: stores the new files of a step and copies of the old ones in a generation, without changing the live files.

# $1 generation. Creates its folder for the upload. Also reports the hash of the boot guard's script, which need not be uploaded again.
verb_open() {
  check_fence
  refuse_unfinished_work repair
  case $1 in *[!a-z0-9-]* | '') refuse input 'invalid generation name' ;; esac
  { { [ -d "$S/generations" ] || mkdir -p "$S/generations"; } && mkdir "$S/generations/$1" "$S/generations/$1/new" "$S/generations/$1/old"; } ||
    refuse state "cannot create generation $1"
  select_generation "$1"
  upload=$G
  [ -n "$R" ] || [ -z "${SUDO_UID-}" ] || create_sudo_upload_folder
  record folder "$upload"
  [ -L "$S/host.sh" ] || [ ! -f "$S/host.sh" ] || ! hash_file "$S/host.sh" || record script "$content"
}

# A sudo user cannot write to /var/lib/quorate by SFTP. The upload goes to a folder in /run that this user owns, and import_sudo_uploads copies it from there.
create_sudo_upload_folder() {
  upload=/run/quorate-upload-${G##*/}
  { rm -rf "$upload" && mkdir "$upload" "$upload/new" && chown -R "$SUDO_UID:${SUDO_GID-}" "$upload"; } || refuse state "cannot create $upload"
}

import_sudo_uploads() {
  upload=/run/quorate-upload-${G##*/}
  [ -z "$R" ] && [ -d "$upload" ] || return 0
  cp -rT --no-preserve=all "$upload" "$G" || refuse state 'cannot copy the uploaded files'
  remove_sudo_upload_folder
}

remove_sudo_upload_folder() { [ -n "$R" ] || rm -rf "/run/quorate-upload-${G##*/}"; }

# $1 generation. Verifies the upload, saves the old files, and writes the input as the generation's plan. Input:
#   file …             see parse_file_line
#   act ARGUMENT …     an action that runs after the files are written
#   first ARGUMENT …   an action that runs before the files change on any host
#   copied ARGUMENT …  an action that runs if a local copy had to be restored without pmxcfs
#   new NAME           the deployed commit does not have the action NAME, such as "act 0"
#   optional NAME WHY  the step goes on if that action fails; WHY is retired or restored, as in ActionNotes
#   replaced NAME ARGUMENT …  a command of the deployed commit that a rollback runs after that action
#   essential          the step may break SSH access or a network
#   lockstep           the step is confirmed or rolled back together with other hosts
#   strange PATH       the old content is archived, for example because it was edited by hand
#   among PATH         the file is co-managed: other programs or users also write it
#   origin KIND …      see for_each_origin
#   track UNIT         record whether the unit was enabled before the step; see unit-origins.sh
#   stops UNIT         the actions that stop and disable the unit are quorate's own
#   untrack UNIT       no item uses the unit any more
#   folder PATH …      a folder that is created before the files; see folders.sh
#   made PATH          a folder that must exist before the actions run
#   state KIND …       running state that the step may change
#   boot SUBJECT       a file or unit whose change takes effect at the next boot
#   rerun              the step's commands run again after a rollback at boot
#   undoes GENERATION  a confirmed generation that this one rolls back; after the actions, oldest first
#   sum NAME HASH      the hash of an uploaded file; it is checked, and not kept in the plan. A missing host.sh is copied from the boot guard
verb_stage() {
  check_fence
  select_generation "$1"
  import_sudo_uploads
  : >"$G/plan"
  ensure_temp_dir
  cache_input_access
  unsaved_files=
  IFS=$NL
  for line in $input; do
    IFS=$TAB
    # shellcheck disable=SC2086
    set -- $line
    unset IFS
    case $1 in
    file)
      parse_file_line "$line"
      # Every host has its own copy of a file on disk, and a rollback must leave none with a lower serial number.
      [ "$f_prefix" = - ] || [ "$f_store" != disk ] || [ "$f_op" = copy ] || : >"$G/serial"
      stage_file
      print_file_line >>"$G/plan" || refuse state 'cannot write the plan'
      ;;
    fence) ;;
    sum)
      [ "$2" != host.sh ] || [ -e "$G/$2" ] || cp "$S/$2" "$G/$2" || refuse state 'cannot copy the script that rolls the step back'
      expect_hash "$G/$2" "$3"
      ;;
    undoes) stage_undo "$2" >>"$G/plan" || refuse state 'cannot write the plan' ;;
    new | optional | replaced | cleanup | essential | act | copied | first | lockstep | folder | made | strange | among | origin | track | stops | untrack | state | boot | rerun | renew) printf '%s\n' "$line" >>"$G/plan" || refuse state 'cannot write the plan' ;;
    *) refuse input 'the stage command accepts only file, act, copied, first, new, optional, replaced, cleanup, essential, lockstep, folder, made, strange, among, origin, track, stops, untrack, state, boot, rerun, renew, undoes and sum' ;;
    esac
  done
  save_old_files
  refuse_hash_mismatch
  set +f
  sync "$G"/new/* "$G"/old/* "$G"/*.sh "$G"/*.json "$G/plan" 2>/dev/null
  set -f
  {
    plan_sum=$(sha256sum <"$G/plan") && printf '%s\n' "${plan_sum%% *}" >"$G/plan.sum" && cp "$G/plan" "$G/plan.copy" &&
      sync "$G/plan" "$G/plan.sum" "$G/plan.copy" "$G/new" "$G/old" "$G" "$S/generations"
  } || refuse state 'cannot sync the staged files to disk'
  { : >"$G/staged" && sync "$G/staged" "$G"; } || refuse state 'cannot mark the generation as staged'
  record staged
}

# $1 a confirmed generation that this one rolls back. Prints further lines of the plan: the running state that it changed, and actions for its units.
stage_undo() {
  case $1 in *[!a-z0-9-]*) return 1 ;; esac
  record undoes "$1" && print_unit_undo "$1" || return 1
  grep -s "^state$TAB" "$S/generations/$1/plan" | while IFS= read -r state_line; do
    has_line "$state_line" "$NL$input$NL" || printf '%s\n' "$state_line" || exit 1
  done
}

# Sets `accesses` to the modes and owners of the input's files, in order, with one run of stat.
cache_input_access() {
  set --
  IFS=$NL
  for line in $input; do
    case $line in file"$TAB"*) ;; *) continue ;; esac
    path=${line#*"$TAB"*"$TAB"*"$TAB"}
    path=$R${path%%"$TAB"*}
    [ -L "$path" ] || [ ! -f "$path" ] || set -- "$@" "$path"
  done
  unset IFS
  accesses=
  [ $# -eq 0 ] || accesses=$(stat -c "%n $ACCESS_FORMAT" -- "$@")
}

# refuse_hash_mismatch checks the hashes later, all at once. It checks the saved copies, which also reveals a live file that has changed since it was inspected.
stage_file() {
  case $f_op:$f_render:$f_from in
  keep:-:-) save_managed_files ;;
  keep:*:-) ;;
  keep:*) find_earlier_hash && return ;;
  put:-:* | remove:*) save_managed_files ;;
  esac
  ! is_guest_config "$f_path" || write_guest_views "$f_path" || refuse state "cannot process a guest configuration (is /run full?)"
  case $f_expect in
  link:*) is_recorded_link "$f_live" "$f_expect" || refuse_concurrent_write "$f_path" inspected ;;
  absent | other) has_hash "$f_live" "$f_expect" || refuse_concurrent_write "$f_path" inspected ;;
  *) if [ -L "$f_live" ] || [ ! -f "$f_live" ]; then refuse_concurrent_write "$f_path" inspected; fi ;;
  esac
  # A file that is only recorded is neither written nor rolled back.
  if [ "$f_op" = keep ]; then
    [ -L "$f_live" ] || expect_hash "$f_live" "$f_expect"
    return
  fi
  case $f_expect in
  other) refuse changed "$f_path is not a regular file" ;;
  absent) printf 'absent\n' >"$G/old/$f_index.is" || refuse state "cannot record the previous state of $f_path" ;;
  *)
    next_cached_access "$f_live" || read_access "$f_live" || refuse changed "cannot read the mode of $f_path"
    unsaved_files=$unsaved_files$f_path$NL$f_live$NL$G/old/$f_index$NL
    printf '%s %s\n' "$f_expect" "$access" >"$G/old/$f_index.is" || refuse state "cannot record the previous state of $f_path"
    expect_hash "$G/old/$f_index" "$f_expect"
    ;;
  esac
  ! is_guest_config "$f_path" || refuse_locked_guest
  [ "$f_op" != copy ] || stage_local_copy
  [ "$f_op" != remove ] || stage_packaged_file
  [ "$f_op" = put ] || return 0
  [ "$f_from" = - ] || stage_from_host
  expect_hash "$G/new/$f_index" "$f_hash"
}

# Copies the files in unsaved_files, which has three lines for each: its path, the file to read, and its copy. One process copies them all. If that fails, cp
# tries each one, so that the refusal can name the file.
save_old_files() {
  IFS=$NL
  # shellcheck disable=SC2086
  set -- $unsaved_files
  unset IFS
  unsaved_files=
  # shellcheck disable=SC2016
  [ $# -le 3 ] || ! perl -e 'local $/ = \65536;
while (my (undef, $from, $to) = splice @ARGV, 0, 3) {
  open my $in, "<:raw", $from and open my $out, ">:raw", $to or exit 1;
  print $out $_ while <$in>;
  close $in and close $out or exit 1;
}' -- "$@" 2>/dev/null || return 0
  while [ $# -gt 0 ]; do
    cp "$2" "$3" || refuse changed "cannot save the old $1"
    shift 3
  done
}

# Saves the list of managed files before a step removes one from it, so that a rollback can list that file again.
save_managed_files() {
  [ ! -f "$G/files.before" ] || return 0
  find_state_file files
  [ ! -f "$state_file" ] || cp "$state_file" "$G/files.before" 2>/dev/null || :
}

# Sets f_hash to the hash that was recorded for f_path before generation f_from. Without such a record, the file is left unrecorded, and the next run compares it.
find_earlier_hash() {
  f_hash=$(path=$f_path awk -F "$TAB" '$1 == ENVIRON["path"] { print $6 }' "$S/generations/${f_from##*/}/files.before" 2>/dev/null)
  [ -n "$f_hash" ] || f_hash=- f_render=-
}

# Checks all saved and uploaded files with one run of sha256sum, and names the first that differs.
refuse_hash_mismatch() {
  if [ ! -f "$T/expected" ] || mismatches=$(sha256sum --check --quiet --strict "$T/expected" 2>/dev/null); then return 0; fi
  mismatches=${mismatches%%: FAILED*}
  [ -n "$mismatches" ] || refuse hash 'cannot read the staged files back'
  read_plan
  for line in $plan; do
    parse_file_line "$line" || continue
    case $mismatches in
    "$G/new/$f_index") refuse hash "$f_path was corrupted during the upload" ;;
    "$G/old/$f_index" | "$f_live") refuse_concurrent_write "$f_path" inspected ;;
    esac
  done
  refuse hash "${mismatches##*/} was corrupted during the upload"
}

# Stages content that never left the host: a file saved by an earlier generation of this run, a key that was generated here, or the live file. A serial number
# in a saved file is raised.
stage_from_host() {
  case $f_from in
  *..* | /*) refuse input 'invalid path of a saved file' ;;
  keys/*)
    cp "$S/$f_from" "$G/new/$f_index" || refuse state "the key for $f_path no longer exists on this host"
    return
    ;;
  esac
  if [ "$f_from" = live ]; then
    cp "$f_live" "$G/new/$f_index"
  elif ! find_saved_file; then
    false
  elif [ "$f_prefix" = - ]; then
    cp "$found" "$G/new/$f_index"
  else
    read_serial "$f_live" "$f_prefix"
    f_serial=$((serial_found + 1))
    print_with_serial "$found" "$f_prefix" "$f_serial" >"$G/new/$f_index"
    f_serial=$((f_serial + 1))
  fi || refuse state "the old $f_path is no longer stored on this host"
  hash_file "$G/new/$f_index"
  f_hash=$content
}

# Sets `found` to an intact copy of the file that an earlier generation replaced, or to what a user saved during that replacement.
find_saved_file() {
  found=$S/generations/$f_from
  if [ -e "$found.edited" ]; then
    found=$found.edited
    return
  fi
  kept_hash=
  { IFS=' ' read -r kept_hash _ <"$found.is" && [ "${#kept_hash}" -eq 64 ]; } 2>/dev/null || return 0
  find_file_by_hash "$found" "$kept_hash"
}

# Prepares the file for a rollback now, so that the rollback cannot fail at that.
stage_local_copy() {
  [ "$f_expect" != absent ] || refuse changed "$f_path does not exist"
  save_old_files
  if [ "$f_serial" = 0 ]; then
    read_serial "$f_live" "$f_prefix"
    f_serial=$((serial_found + 2))
  fi
  print_with_serial "$G/old/$f_index" "$f_prefix" "$f_serial" >"$G/old/$f_index.back" || refuse state "cannot prepare the old $f_path for a rollback"
}

# The line is printed in one write. With several writes, a full disk could truncate it without failing the last one.
print_file_line() {
  plan_place=$f_path$TAB$f_mode$TAB$f_owner$TAB$f_store
  printf '%s\n' "file$TAB$f_index$TAB$f_op$TAB$plan_place$TAB$f_hash$TAB$f_expect$TAB$f_render$TAB$f_prefix$TAB$f_serial$TAB$f_from"
}

# $1 a generation that was never activated. Removes it, with its uploaded files.
verb_discard() {
  check_fence
  select_generation "$1"
  read_generation_state "$1"
  case $state in
  open | staged) remove_sudo_upload_folder && rm -rf "$G" && sync "$S/generations" ;;
  *) refuse state "generation $1 is $state" ;;
  esac || refuse state "cannot remove generation $1"
  record discarded
}

# Refuses while a task, an update or any generation is unfinished. If $1 is "repair", a stopped update is allowed, because it may be waiting for a corrected
# file.
refuse_unfinished_work() {
  if is_task_running || { [ "${1-}" != repair ] && is_upkeep_open; }; then refuse pending 'an update is not finished: run "quorate upkeep --apply" to continue it'; fi
  list_generations
  for each in $generations; do
    read_generation_state "$each"
    case $state in
    done | reverted) ;;
    *) refuse pending "generation $each is still $state" ;;
    esac
  done
}

# A backup, migration or snapshot holds the lock. The deployer retries the step for some time.
refuse_locked_guest() {
  find_guest_by_path "$f_path" || return 0
  guest_lock=$(sed -n '/^\[/q;s/^lock: *//p' "$guest_at")
  [ -z "$guest_lock" ] || refuse held "$guest_tool $guest_id is locked ($guest_lock), because a Proxmox VE task is using it"
}
