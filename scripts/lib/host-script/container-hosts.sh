# A container's own line in its /etc/hosts.
#
# Proxmox VE changes the address of a running container at once, but writes that line only at a start. The line has the IPv4 address of net0, or else its IPv6
# address, or else 127.0.1.1 (pve-container 6.1.10, Setup/Base.pm).

# $1 old and $2 new view, right after apply_guest_changes. Fails with the error in $T/err. Does nothing for a container that is stopped.
sync_container_hosts() {
  [ -n "$guest_at" ] && [ "$guest_tool" = pct ] && ! is_other_container "$guest_id" || return 0
  [ "$(grep '^card/' "$1" | sort)" != "$(grep '^card/' "$2" | sort)" ] || return 0
  container_address=$(awk "$guest_properties"'/^\[/ { exit }
    sub(/^net0: */, "") { address = property($0, "ip") ~ /\// ? property($0, "ip") : property($0, "ip6") }
    END { print (address ~ /^[0-9A-Fa-f.:]+\// ? substr(address, 1, index(address, "/") - 1) : "127.0.1.1") }' "$guest_at" 2>"$T/err") || return 1
  printf '%s\n' "$edit_own_hosts_line" | run_on_guest_node pct exec "$guest_id" -- sh -s own-hosts-line "$container_address" >"$T/hosts.out" 2>&1 && return
  ! grep -q 'not running' "$T/hosts.out" || return 0
  printf '/etc/hosts of container %s cannot get the address %s: %s\n' "$guest_id" "$container_address" "$(print_excerpt "$T/hosts.out")" >"$T/err"
  return 1
}

# $1 … a command whose words need no quoting. Logs in to another node as Proxmox VE does, because its API cannot run a command in a container.
run_on_guest_node() {
  if ! is_local_guest "$guest_at"; then
    guest_node_address=$(sed -n "s/^ *\"$guest_node\": .*\"ip\": \"\([^\"]*\)\".*/\1/p" "$R/etc/pve/.members")
    set -- ssh -o BatchMode=yes -o StrictHostKeyChecking=yes -o "HostKeyAlias=$guest_node" -o GlobalKnownHostsFile=/dev/null \
      -o "UserKnownHostsFile=/etc/pve/nodes/$guest_node/ssh_known_hosts /etc/pve/priv/known_hosts" "root@${guest_node_address:-$guest_node}" "$@"
  fi
  run_pve 60 "$@"
}

# Runs in the container, with the address in $2. It changes only the line with the container's name in the section of Proxmox VE.
# shellcheck disable=SC2016 # the container's shell expands the variables
edit_own_hosts_line='set -e
etc=${QUORATE_ROOT-}/etc
[ -f "$etc/hosts" ] && [ -f "$etc/hostname" ] && [ ! -e "$etc/.pve-ignore.hosts" ] || exit 0
name=$(head -n 1 "$etc/hostname")
case $name in "" | localhost | *[!A-Za-z0-9.-]*) exit 0 ;; esac
edit="/^# *--- *BEGIN PVE/,/^# *--- *END PVE/{/[[:space:]]$name\([[:space:]]\|\$\)/s/^[0-9A-Fa-f.:]\+/$2/;}"
[ "$(sed "$edit" "$etc/hosts")" = "$(cat "$etc/hosts")" ] || sed -i --follow-symlinks "$edit" "$etc/hosts"'
