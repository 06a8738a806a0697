# Prints one line for each problem in sshd's configuration. $1 the user that quorate logs in as, then the step's sshd files.
command -v sshd >/dev/null || exit 127
user=$1
shift
# systemd removes this folder while the unit is stopped.
[ -d "${QUORATE_ROOT-}/run/sshd" ] || mkdir -m 0755 "${QUORATE_ROOT-}/run/sshd"

print_errors() {
  output=$(sshd -t "$@" 2>&1) && return
  printf '%s\n' "${output:-sshd -t failed}" | grep -vE '(Deprecated|Unsupported) option|: terminating, '
  return 1
}

# sshd stops at the first invalid file. Errors without a line number may be due to settings in other files.
print_errors_of_each() {
  for file; do
    case $file in *.conf | */sshd_config) print_errors -f "$file" | grep -F "$file" | grep ' line [0-9]' ;; esac
  done
}

read_setting() { printf '%s\n' "$settings" | sed -n "s/^$1 //p"; }

# $1 names, $2 patterns. Whether any name matches any pattern.
has_match() {
  for name in $1; do
    for pattern in $2; do
      # shellcheck disable=SC2254
      case $name in $pattern) return 0 ;; esac
    done
  done
  return 1
}

# Finds settings that are certain to reject the user. A rollback would not help if they are in a file that the step does not change, and that sshd has not
# loaded yet. sudo hides the addresses that Match blocks need.
print_lockouts() {
  [ -n "${SSH_CONNECTION-}" ] || ! grep -rqsiE '^\s*Match\s.*(Address|Host|Port)' /etc/ssh/sshd_config* || return 0
  set -f
  # shellcheck disable=SC2086
  set -- ${SSH_CONNECTION:-127.0.0.1 0 127.0.0.1 22}
  settings=$(sshd -T -C "user=$user,host=$1,addr=$1,laddr=$3,lport=$4" 2>/dev/null) && groups=$(id -Gn "$user" 2>/dev/null) || return 0
  [ "$(read_setting usedns)" != yes ] || return 0
  allowed_users=$(read_setting allowusers | sed 's/@.*//') allowed_groups=$(read_setting allowgroups)
  has_match "$user" "${allowed_users:-*}" || echo AllowUsers
  has_match "$groups" "${allowed_groups:-*}" || echo AllowGroups
  ! has_match "$user" "$(read_setting denyusers)" || echo DenyUsers
  ! has_match "$groups" "$(read_setting denygroups)" || echo DenyGroups
  [ "$(read_setting pubkeyauthentication)" != no ] || echo PubkeyAuthentication
  [ "$user:$(read_setting permitrootlogin)" != root:no ] || echo PermitRootLogin
}

# The step does not reload sshd with an invalid configuration.
print_not_loaded() { echo 'sshd would not start, so the new files are not loaded or tested'; }

case $1 in
/etc/*)
  if print_errors; then
    print_lockouts | while read -r keyword; do echo "$keyword would lock out $user: find it with grep -ri $keyword /etc/ssh"; done
  else
    print_errors_of_each /etc/ssh/sshd_config /etc/ssh/sshd_config.d/*.conf
    print_not_loaded
  fi
  ;;
# The host denies mounts, so these are copies, and sshd sees the live files. Errors in those that the step replaces do not count.
*)
  print_errors_of_each "$@"
  ! print_errors | grep -vF "$(for file; do echo "/etc/${file#*/etc/}"; done)" || print_not_loaded
  ;;
esac | sort -u
