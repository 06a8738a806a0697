# Makes sshd drop the configuration of a step that is rolled back.

# $1 reload or restart, $2 unit. The old files are back. If they are invalid, sshd was running without them, so they are left out while it starts.
undo_sshd_load() {
  if is_sshd_config_valid; then
    reload_old_sshd "$@"
  elif [ -e "$G/sshd-loaded" ]; then
    if hide_invalid_sshd_files; then reload_old_sshd restart "$2"; else run_rollback_command sshd -t; fi
  fi
  unhide_sshd_files
}

reload_old_sshd() {
  choose_sshd_verb "$@"
  { [ "$sshd_verb" = reload ] && try_rollback_command systemctl reload "$2"; } || run_rollback_command systemctl restart "$2"
}

# Reduces each invalid drop-in to its valid ports and addresses. The main file loses only its invalid lines.
hide_invalid_sshd_files() {
  until is_sshd_config_valid; do
    sshd_fault=$(sed -nE '/(Deprecated|Unsupported) option/d; s|^(/etc/ssh/sshd_config[^: ]*):? line ([0-9]+):.*|\1 \2|p' "$T/sshd" | head -n 1)
    sshd_file=$R${sshd_fault% *}
    [ -n "$sshd_fault" ] && [ -s "$sshd_file" ] || return 1
    printf '%s\n' "$sshd_file" >>"$G/sshd-hidden" || return 1
    [ -e "$sshd_file.quorate~" ] || ln "$sshd_file" "$sshd_file.quorate~" || return 1
    sed -i "${sshd_fault#* }d" "$sshd_file" || return 1
    [ "${sshd_file##*/}" = sshd_config ] || sed -i -E '/^\s*(Port|ListenAddress)\b/I!d' "$sshd_file" || return 1
  done
}

unhide_sshd_files() {
  [ ! -f "$G/sshd-hidden" ] || while IFS= read -r sshd_file; do
    [ ! -e "$sshd_file.quorate~" ] || mv -f "$sshd_file.quorate~" "$sshd_file" || action_errors="$action_errors mv $sshd_file.quorate~ $sshd_file (failed)"
  done <"$G/sshd-hidden"
}
