# Releases this host from quorate's management.

# $1 look or apply. The only input is the fence, for apply. Removes quorate's own state, and leaves the lab's files and units as they are. Generated keys and
# archived files stay, because they may be the only copies. It can be repeated after an interruption.
verb_release() {
  list_removable_state
  show_retained_files
  [ -z "$state_left" ] || record state
  [ "$1" = apply ] || return 0
  check_fence
  ensure_temp_dir
  lock
  refuse_unfinished_work
  ! read_rearm_marker || refuse pending 'HA is disarmed for a step, and this node still has to rearm it'
  # Timers of finished generations have nothing to do, and their script is about to be removed.
  systemctl stop 'quorate-revert-*.timer' 'quorate-arm-*.timer' >/dev/null 2>&1 </dev/null 9>&-
  remove_guard || refuse state "cannot remove the boot guard: $(print_excerpt "$T/err")"
  remove_state || refuse state "cannot remove the contents of /var/lib/quorate: $(print_excerpt "$T/err")"
  unlock
  record released
}

# Sets state_left to the names in the state folder, except keys and adopted. "guard" means the boot guard's unit.
list_removable_state() {
  state_left=
  [ ! -e "$R$guard_file" ] || state_left=guard
  set +f
  for each in "$S"/* "$S"/.[!.]*; do
    case ${each##*/} in keys | adopted) continue ;; esac
    [ ! -e "$each" ] || state_left="$state_left ${each##*/}"
  done
  set -f
}

# Reports the files that stay, with the original paths of archived ones.
show_retained_files() {
  set +f
  for each in "$S"/keys/*.pem; do
    [ ! -f "$each" ] || record kept "${each#"$R"}" -
  done
  set -f
  [ ! -f "$S/adopted/list" ] || while IFS=$TAB read -r kept_name kept_path; do
    is_archived_file_live || record kept "/var/lib/quorate/adopted/$kept_name" "$kept_path"
  done <"$S/adopted/list"
}

# Whether the archived content is still at its original path, because quorate never replaced it. Also true if the archived file is already gone.
is_archived_file_live() {
  [ ! -e "$S/adopted/$kept_name" ] || cmp -s "$S/adopted/$kept_name" "$R$kept_path"
}

# Removes the archived files for which is_archived_file_live is true.
prune_archive() {
  [ -f "$S/adopted/list" ] || return 0
  replaced=
  while IFS=$TAB read -r kept_name kept_path; do
    if is_archived_file_live; then rm -f "$S/adopted/$kept_name"; else replaced=$replaced$kept_name$TAB$kept_path$NL; fi
  done <"$S/adopted/list"
  if [ -n "$replaced" ]; then printf '%s' "$replaced" | write_atomically "$S/adopted/list"; else rm -f "$S/adopted/list" && { rmdir "$S/adopted" || :; }; fi
}

remove_guard() {
  rm -f "$R$early_guard_file" 2>"$T/err" || return 1
  [ -e "$R$guard_file" ] || return 0
  systemctl disable quorate-guard.service >/dev/null 2>"$T/err" </dev/null 9>&- && rm -f "$R$guard_file" 2>"$T/err" &&
    sync "$R${guard_file%/*}" && systemctl daemon-reload >/dev/null 2>"$T/err" </dev/null 9>&-
}

# Removes the evidence of a deployment first, and the lock last. Also removes what killed calls have left in /run.
remove_state() {
  rm -rf "$S/copy" "$S/manifest.json" "$S/deployed" 2>"$T/err" && sync "$S" || return 1
  prune_archive 2>"$T/err" || return 1
  list_removable_state
  for each in $state_left; do
    [ "$each" = lock ] || rm -rf "${S:?}/$each" 2>"$T/err" || return 1
  done
  set +f
  for each in "$R"/run/quorate.?????? "$R/run/quorate-state" "$R/run/quorate-next-boot"; do
    [ "$each" = "$T" ] || rm -rf "$each"
  done
  set -f
  rm -f "$S/lock" 2>"$T/err" || return 1
  [ -d "$S/keys" ] || [ -d "$S/adopted" ] || rmdir "$S" 2>"$T/err" || return 1
  sync "${S%/*}"
}
