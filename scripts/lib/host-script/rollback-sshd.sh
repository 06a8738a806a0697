# Makes sshd drop the configuration of a step that is rolled back.

# $1 reload or restart, $2 unit. The old files are back. If they are invalid, sshd was running without them, so they are left out while it starts.
undo_sshd_load() {
  if is_sshd_config_valid; then
    reload_old_sshd "$@"
  elif [ -e "$G/sshd-loaded" ]; then
    if hide_invalid_sshd_files; then
      reload_old_sshd restart "$2"
      : >"$R/run/quorate-sshd-reduced"
    else
      run_rollback_command sshd -t
    fi
  fi
  unhide_sshd_files
}

reload_old_sshd() {
  choose_sshd_verb "$@"
  { [ "$sshd_verb" = reload ] && try_rollback_command systemctl reload "$2"; } || run_rollback_command systemctl restart "$2"
}

# Mounts a copy over each invalid file, so nothing on the disk changes. The copy of the main file lacks only the invalid lines. A drop-in may contain the very
# setting that caused the lockout, so its copy keeps only ports, addresses, and restrictions that cannot affect a login with a key.
hide_invalid_sshd_files() {
  until is_sshd_config_valid; do
    sshd_fault=$(sed -nE '/(Deprecated|Unsupported) option/d; s|^(/etc/ssh/sshd_config[^: ]*):? line ([0-9]+):.*|\1 \2|p' "$T/sshd" | head -n 1)
    sshd_file=$R${sshd_fault% *} sshd_filter=$sshd_safe_lines
    [ "${sshd_file##*/}" != sshd_config ] || sshd_filter=
    [ -z "$R" ] && [ -n "$sshd_fault" ] && sshd_copy=$(mktemp "$T/sshd.XXXXXX") || return 1
    sed -E "${sshd_fault#* }d; $sshd_filter" "$sshd_file" >"$sshd_copy" && ! cmp -s "$sshd_file" "$sshd_copy" || return 1
    printf '%s\n' "$sshd_file" >>"$G/sshd-hidden" && mount --bind "$sshd_copy" "$sshd_file" 2>/dev/null || return 1
  done
}
sshd_safe_lines='/^\s*Match\b/IQ; /^\s*(Port|ListenAddress|(Password|KbdInteractive|ChallengeResponse)Authentication|PermitEmptyPasswords|\w*Forwarding)\b|-password\s*$/I!d'

# Also removes the mounts of an attempt that was killed.
unhide_sshd_files() {
  [ ! -f "$G/sshd-hidden" ] || while IFS= read -r sshd_file; do umount -l "$sshd_file" 2>/dev/null || :; done <"$G/sshd-hidden"
}
