# What was laid beside takes its place, and units are told.

# $1 generation. What comes first, before anybody's files change.
verb_begin() {
  trap '' HUP PIPE
  select_generation_in_state "$1" armed
  ensure_temp_dir
  save_running_state
  activating=yes
  run_unit_actions first
  append_journal begun || refuse state 'cannot write the journal'
  record begun
}

# $1 generation. Files, then units; each is in the journal before it begins.
verb_activate() {
  # What is told may cut the very connection that this came by; it is finished all the same.
  trap '' HUP PIPE
  select_generation_in_state "$1" armed
  ensure_temp_dir
  ! plan_has "first$TAB*" || journal_has begun || refuse state "generation $1 was not begun"
  save_running_state
  append_journal activating || refuse state 'cannot write the journal'
  activating=yes
  read_plan
  for line in $plan; do
    parse_file_line "$line" || continue
    case $f_op:$f_store in
    keep:* | copy:*) continue ;;
    put:disk)
      [ -n "$is_locked" ] || lock
      write_temp_file || refuse failed "$f_path cannot be written: $(print_excerpt "$T/err")"
      continue
      ;;
    *:disk)
      install_temp_files
      [ -n "$is_locked" ] || lock
      ;;
    *)
      install_temp_files
      unlock
      lock_pmxcfs 30 || refuse busy 'another write to /etc/pve has not ended for 30 s'
      ;;
    esac
    [ "$f_store" = disk ] || require_cfs_lock "$f_path"
    apply_file || {
      [ "$f_store:$overtaken" != pmxcfs:yes ] || refuse_changed "$f_live"
      refuse failed "$f_path cannot be written: $(print_excerpt "$T/err")"
    }
    release_cfs_lock
    unlock_pmxcfs
    record wrote "$f_path"
  done
  install_temp_files
  unlock
  ! plan_has_unit_files || systemctl daemon-reload </dev/null >"$T/err" 2>&1 || refuse failed "systemctl daemon-reload: $(print_excerpt "$T/err")"
  create_required_folders
  undo_confirmed_state undo-first
  run_unit_actions act
  undo_confirmed_state undo
  save_changed_state
  append_journal activated || refuse state 'cannot write the journal'
  record activated
}

save_running_state() {
  save_unit_states || refuse state 'cannot write down which units are active'
  save_state || refuse state "cannot save the running state for a rollback: $(print_excerpt "$T/err")"
}

# Folders that units need and no package brings. A revert leaves them: it tells the same units.
create_required_folders() {
  read_plan
  for line in $plan; do
    [ "${line%%"$TAB"*}" = made ] || continue
    (umask 022 && mkdir -p "$R${line#*"$TAB"}") 2>"$T/err" || refuse failed "a folder cannot be made: $(print_excerpt "$T/err")"
  done
  unset IFS
}

# $1 act or first: the lines of the plan that are meant.
run_unit_actions() {
  told_kind=$1
  number=0
  read_plan
  for line in $plan; do
    IFS=$TAB
    # shellcheck disable=SC2086
    set -- $line
    unset IFS
    [ "$1" = "$told_kind" ] || continue
    shift
    [ -e "$G/armed" ] || refuse overtaken 'the step was taken back meanwhile'
    append_journal "$told_kind $number begin" || refuse state 'cannot write the journal'
    # What is begun here is over before the timer fires: two at once could undo each other.
    read_deadline "${G##*/}"
    left=$((deadline_left - 3))
    [ "$left" -gt 0 ] || refuse late 'no time is left before the timer fires'
    is_guest_off=no
    if is_guest_reboot "$@"; then
      restart_guest "$left" "$3" </dev/null >"$T/out" 2>"$T/err"
    else
      timeout -k 1 "$left" "$@" </dev/null >"$T/out" 2>"$T/err"
    fi
    told=$?
    [ "$is_guest_off" = no ] || record off "$3"
    said=
    [ ! -s "$T/err" ] || said=$(head -c 4096 "$T/err" | base64 -w0)
    record told "$number" "$told" "$said"
    [ "$told" -ne 124 ] || fail_action "$* exited with 124: it did not finish in the $left s that were left before the rollback timer"
    [ "$told" -eq 0 ] || fail_action "$* exited with $told: $(print_excerpt "$T/err")"
    append_journal "$told_kind $number done" || refuse state 'cannot write the journal'
    number=$((number + 1))
  done
}

# $1 what failed. The action may have changed the running state before it failed.
fail_action() {
  save_changed_state
  refuse failed "$1"
}

# Files on disk come into place together: each is laid beside its place, the disk is waited for once, and where nobody is seen to have changed anything
# since, all are renamed. So the host stands between two states for no longer than that takes. What still lies beside its place at a revert never came
# there: the place is left alone.
write_temp_file() {
  set_temp_paths
  { journal_file_begin && create_folder "${f_live%/*}" && copy_with_access "$f_mode" "$f_owner" "$G/new/$f_index" "$lay_temporary"; } 2>"$T/err" || return 1
  expect_hash "$lay_temporary" "$f_hash"
  if [ "$f_expect" != absent ]; then
    expect_hash "$f_live" "$f_expect"
    expect_hash "$was_temporary" "$f_expect" replaced
  fi
  laid=$laid$lay_temporary$TAB$f_expect$TAB$f_live$NL
}
laid=

# Everything that was laid since the last time.
install_temp_files() {
  [ -n "$laid" ] || return 0
  set -- "$G/journal"
  IFS=$NL
  for line in $laid; do set -- "$@" "${line%%"$TAB"*}"; done
  sync "$@" 2>"$T/err" || refuse failed "the new files cannot be made to last: $(print_excerpt "$T/err")"
  [ ! -s "$T/expected" ] || changed=$(sha256sum --check --quiet --strict "$T/expected" 2>/dev/null) || refuse_changed "${changed%%: FAILED*}"
  set --
  for line in $laid; do
    laid_live=${line##*"$TAB"}
    laid_beside=${line%%"$TAB"*}
    if [ -L "$laid_live" ]; then refuse_changed "$laid_live"; fi
    case $line in *"${TAB}absent$TAB"*) ;; *) set -- "$@" "$laid_beside" "${laid_beside%?}-was~" "$laid_live" ;; esac
  done
  [ $# -eq 0 ] || exchange_files "$@" 2>"$T/err" || refuse failed "the new files cannot be put in place: $(print_excerpt "$T/err")"
  set --
  for line in $laid; do
    laid_live=${line##*"$TAB"}
    laid_beside=${line%%"$TAB"*}
    if [ -L "$laid_live" ]; then refuse_changed "$laid_live"; fi
    case $line in *"${TAB}absent$TAB"*) [ ! -e "$laid_live" ] || refuse_changed "$laid_live" ;; esac
    swap_into_place "$laid_beside" "$laid_live" "${laid_beside%?}-was~" 2>"$T/err" ||
      refuse failed "${laid_live#"$R"} cannot be written: $(print_excerpt "$T/err")"
    record wrote "${laid_live#"$R"}"
    [ "${1-}" = "${laid_live%/*}" ] || set -- "${laid_live%/*}" "$@"
  done
  unset IFS
  sync "$@" 2>"$T/err" || refuse failed "the new files cannot be made to last: $(print_excerpt "$T/err")"
  check_replaced_files
  : >"$T/expected"
  laid=
}

# What was replaced a moment ago. Between the last comparison and the rename a person may have saved it.
check_replaced_files() {
  [ -s "$T/replaced" ] || return 0
  replaced=$(sha256sum --check --quiet --strict "$T/replaced" 2>/dev/null) || [ -n "$replaced" ] || refuse failed 'what was replaced cannot be compared with what was staged for it'
  set --
  looked_for=$f_path
  IFS=$NL
  for line in $laid; do
    f_path=${line##*"$TAB$R"}
    line=${line%%"$TAB"*}
    was_temporary=${line%?}-was~
    line=${line##*-}
    set -- "$@" "$was_temporary"
    case $NL$replaced in *"$NL$was_temporary: FAILED"*) ;; *) continue ;; esac
    [ -e "$was_temporary" ] || continue
    save_concurrent_edit "${line%?}" 2>"$T/err" || refuse failed "what somebody saved in $f_path in this moment cannot be kept: $(print_excerpt "$T/err")"
    # The new file was made of what others had written before.
    ! is_co_managed || refuse_changed "$R$f_path"
  done
  unset IFS
  f_path=$looked_for
  rm -f "$@" "$T/replaced"
}

# $1 live file; nothing where sha256sum itself came to no end.
refuse_changed() {
  [ -n "$1" ] || refuse failed 'what is in place cannot be compared with what was staged for it'
  refuse_concurrent_write "${1#"$R"}" staged
}

# One file of the plan, whole or not at all.
apply_file() {
  : >"$T/err"
  overtaken=
  [ "$f_store" = disk ] || check_pmxcfs_mounted 2>"$T/err" || return 1
  if is_guest_config "$f_path"; then
    update_guest
    return
  fi
  has_hash "$f_live" "$f_expect" || refuse_changed "$f_live"
  journal_file_begin || return 1
  lay_over='' lay_after=$G/journal
  # pmxcfs knows no links: there it is looked at once more right before.
  if is_co_managed || [ "$f_store:$f_prefix" = pmxcfs:- ]; then lay_over=$f_expect; fi
  if [ "$f_op" = remove ]; then
    [ "$f_expect" = absent ] || { sync "$G/journal" && check_no_concurrent_write "$f_live" && remove_file; } 2>"$T/err" || fail_unwritten || return 1
    [ ! -d "${f_live%/*}" ] || sync "${f_live%/*}" || return 1
  else
    replace_file "$G/new/$f_index" "$f_mode" "$f_owner" 2>"$T/err" || fail_unwritten || return 1
  fi
}

# Whatever stands there goes, and a person may be saving it: so it is moved first, and looked at then.
remove_file() {
  if [ "$f_store" = pmxcfs ]; then
    rm -f "$f_live"
    return
  fi
  set_temp_paths
  mv -fT "$f_live" "$was_temporary" || return 1
  has_hash "$was_temporary" "$f_expect" || { save_concurrent_edit "$f_index" && ! is_co_managed; } || {
    printf 'somebody saved it at the same moment\n' >&2
    return 1
  }
  rm -f "$was_temporary"
}

# Always fails. Where nothing was put in place a revert has nothing to take out.
fail_unwritten() {
  [ -z "$overtaken" ] || append_journal "free of ours $f_index"
  return 1
}
