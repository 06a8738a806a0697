# What a firewall could cut off: this host's sockets and published ports, and the configuration of Proxmox VE's own firewall.

verb_sockets() {
  ensure_temp_dir
  record_output sockets ss -Htuna
  record_output addresses ip -o addr show
  record_output routes list_host_routes
  record_nat_rules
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

# A port that DNAT publishes has no socket. k3s brings its own iptables to a host that has none.
record_nat_rules() {
  ! command -v nft >/dev/null || record_output nft list_nat_tables
  for nat_backend in nft legacy; do
    nat_program=$(command -v "xtables-$nat_backend-multi") || nat_program=$R/var/lib/rancher/k3s/data/current/bin/aux/xtables-$nat_backend-multi
    [ -x "$nat_program" ] || continue
    for nat_family in ip ip6; do
      # Asking for a legacy table would create it.
      [ "$nat_backend" = nft ] || grep -qsx nat "/proc/net/${nat_family}_tables_names" || continue
      record_output "${nat_family}tables-$nat_backend-save" save_nat_table "$nat_program" "${nat_family}tables-save"
    done
  done
}

# Prints the tables that translate addresses before routing, one on each line.
list_nat_tables() {
  nat_chains=$(nft list chains) || return
  printf '%s\n' "$nat_chains" |
    awk '$1 == "table" { table = $2 " " $3 } /type nat hook prerouting/ && table != "inet quorate_forward" && !seen[table]++ { print table }' |
    while read -r nat_table_family nat_table; do nft -j list table "$nat_table_family" "$nat_table" || exit; done
}

# iptables cannot print a table that was written with nft, which list_nat_tables has read.
save_nat_table() {
  "$@" -t nat 2>"$T/nat-errors" && return
  grep -q incompatible "$T/nat-errors" && return
  cat "$T/nat-errors" >&2
  return 1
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
