# Reloads sshd without ever stopping it for good. sshd exits if it is restarted with an invalid configuration, or if it is reloaded while ssh.socket owns its
# port.

# $1 … an action. Whether it loads sshd files that the step changes.
is_sshd_load() {
  case "$# $1 ${2-}" in '3 systemctl reload' | '3 systemctl restart') ;; *) return 1 ;; esac
  case $3 in ssh | sshd | ssh.service | sshd.service) plan_has_sshd_files ;; *) return 1 ;; esac
}

plan_has_sshd_files() { plan_has "file$TAB*$TAB/etc/ssh/sshd_config*"; }

# Leaves sshd's complaints in $T/sshd. systemd removes /run/sshd while the unit is stopped.
is_sshd_config_valid() {
  [ -d "$R/run/sshd" ] || mkdir -m 0755 "$R/run/sshd"
  sshd -t >"$T/sshd" 2>&1 </dev/null
}

# Before the files change.
save_sshd_state() {
  ! plan_has_sshd_files || is_sshd_config_valid || : >"$G/sshd-was-invalid"
}

# $1 reload or restart, $2 unit. Sets sshd_verb to the systemctl command to use, or to empty if nothing can be loaded. Fails if the step has made the
# configuration invalid.
choose_sshd_verb() {
  sshd_verb=
  if ! is_sshd_config_valid; then
    [ -e "$G/sshd-was-invalid" ] || plan_has "undoes$TAB*"
    return
  fi
  : >"$G/sshd-loaded"
  if unit_is active ssh.socket; then
    restart_generated_ssh_socket
    if [ "$1" = restart ] || unit_is active "$2"; then sshd_verb=restart; fi
  elif [ "$1" = restart ] || unit_is active "$2"; then
    sshd_verb=$1
  fi
}

# Ubuntu generates the socket's ports from sshd's configuration.
restart_generated_ssh_socket() {
  [ -e "$R/usr/lib/systemd/system-generators/sshd-socket-generator" ] || return 0
  { systemctl daemon-reload && systemctl reset-failed ssh.socket ssh.service && systemctl restart ssh.socket; } >/dev/null 2>&1 </dev/null 7>&-
}
