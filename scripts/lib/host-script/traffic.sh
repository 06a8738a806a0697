# What a firewall could cut off: this host's sockets, and the configuration of Proxmox VE's own firewall.

verb_sockets() {
  ensure_temp_dir
  record_output sockets ss -Htuna
  record_output addresses ip -o addr show
  record_output routes list_host_routes
  # sudo does not pass this variable on.
  record client "${SSH_CONNECTION:--}"
  [ -f "$R/etc/pve/ceph.conf" ] || return 0
  record_output ceph sed -nE '/^[[:space:]]*(public|cluster)[ _]network[[:space:]]*=/p' "$R/etc/pve/ceph.conf"
}

# Input: node NAME | guest VMID.
verb_pvefirewall() {
  ensure_temp_dir
  record_output addresses ip -o addr show
  [ ! -f "$R/etc/services" ] || record_output services cat "$R/etc/services"
  record_firewall_file /etc/pve/firewall/cluster.fw
  while IFS=$TAB read -r firewall_kind firewall_name; do
    if [ "$firewall_kind" = node ]; then
      record_firewall_file "/etc/pve/nodes/$firewall_name/host.fw"
      record_output resolved resolve_node_name "$firewall_name"
    elif [ -e "$R/etc/pve/firewall/$firewall_name.fw" ]; then
      record_firewall_file "/etc/pve/firewall/$firewall_name.fw"
      find_guest_by_path "/etc/pve/nodes/any/lxc/$firewall_name.conf" || find_guest_by_path "/etc/pve/nodes/any/qemu-server/$firewall_name.conf" || continue
      # Snapshots and pending changes follow the first section header.
      record_output "nics-$firewall_name" sed -n '/^\[/q; /^net[0-9]*:/p' "$guest_at"
    fi
  done
}

# A router may have a million other routes. IPv6 may be disabled.
list_host_routes() {
  { ip -o -4 route show; ip -o -6 route show; } | sed -n '/^[0-9a-f.:]* /p'
}

resolve_node_name() {
  timeout $((5 * timeout_factor)) getent ahostsv4 "$1" || timeout $((5 * timeout_factor)) getent ahostsv6 "$1"
}

# $1 path.
record_firewall_file() {
  [ ! -e "$R$1" ] || record_output "$1" cat "$R$1"
}

# $1 a name for the output, then the command: its exit code, its output and the end of its errors.
record_output() {
  output_name=$1
  shift
  "$@" >"$T/out" 2>"$T/err" </dev/null
  output_exit=$?
  output_text=$(base64 -w0 <"$T/out") || refuse state "the output of $1 cannot be read (is /run full?)"
  output_errors=
  [ ! -s "$T/err" ] || output_errors=$(tail -c 300 "$T/err" | base64 -w0)
  record output "$output_name" "$output_exit" "${output_text:--}" "${output_errors:--}"
}
