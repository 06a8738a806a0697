# This node's cluster membership.

# Prints one "pve" record with these fields, and "-" for an empty one:
# - whether /etc/pve is mounted
# - the hash of corosync's authkey, which identifies the cluster
# - the nodes in corosync.conf
# - the number of guests on each node
# - the hash of corosync.conf after the last create or join that quorate ran here
# - the status of that pvecm command (see read_pvecm_status)
show_cluster() {
  { [ -d "$R/etc/pve" ] && command -v pvecm >/dev/null 2>&1; } || return 0
  cluster_mounted=down
  [ ! -e "$R/etc/pve/.members" ] || cluster_mounted=mounted
  cluster_key=- cluster_conf=$R/etc/pve/corosync.conf
  if [ -f "$R/etc/corosync/corosync.conf" ] && [ -f "$R/etc/corosync/authkey" ]; then
    cluster_conf=$R/etc/corosync/corosync.conf
    cluster_sum=$(sha256sum <"$R/etc/corosync/authkey") || refuse state '/etc/corosync/authkey cannot be read'
    cluster_key=${cluster_sum%% *}
  fi
  cluster_nodes=
  [ ! -f "$cluster_conf" ] || while IFS=' :	' read -r cluster_word cluster_name _; do
    [ "$cluster_word" != name ] || cluster_nodes=$cluster_nodes,$cluster_name
  done <"$cluster_conf"
  count_guests_by_node
  read_pvecm_status
  cluster_nodes=${cluster_nodes#,} cluster_formed=-
  [ ! -f "$S/formed" ] || IFS= read -r cluster_formed <"$S/formed"
  record pve "$cluster_mounted" "$cluster_key" "${cluster_nodes:--}" "${guests:--}" "$cluster_formed" "$pvecm_status"
  [ ! -d "$R/etc/pve/replaced" ] || show_replaced_nodes
  [ ! -f "$R/usr/share/perl5/PVE/pvecfg.pm" ] || show_pve_version
}

# Reports the major version of pve-manager, and whether HA groups exist. It reads the module, because pveversion is slow to start.
show_pve_version() {
  pve_sub=
  while IFS=" $TAB" read -r pve_word pve_value _; do
    [ "$pve_word" != sub ] || pve_sub=$pve_value
    [ "$pve_sub:$pve_word" != release:return ] || break
  done <"$R/usr/share/perl5/PVE/pvecfg.pm"
  # The value is quoted.
  pve_value=${pve_value#?}
  pve_value=${pve_value%%.*}
  ! is_number "$pve_value" || record major-version "$pve_value"
  [ ! -s "$R/etc/pve/ha/groups.cfg" ] || ! grep -qs '^group:' "$R/etc/pve/ha/groups.cfg" || record ha-groups
}

# Lists replaced nodes, and the guest configurations that cluster_rescue has set aside.
show_replaced_nodes() {
  set +f
  for replaced in "$R"/etc/pve/replaced/* "$R"/etc/pve/replaced/*/lxc/*.conf "$R"/etc/pve/replaced/*/qemu-server/*.conf; do
    [ ! -e "$replaced" ] || record replaced "${replaced#"$R/etc/pve/replaced/"}"
  done
  set -f
}

# Sets `guests`, for example to "pve1:2,pve3:1".
count_guests_by_node() {
  guests=
  set +f
  for guest_node in "$R"/etc/pve/nodes/*; do
    guest_count=0
    for guest_file in "$guest_node"/qemu-server/*.conf "$guest_node"/lxc/*.conf; do
      [ ! -f "$guest_file" ] || guest_count=$((guest_count + 1))
    done
    [ "$guest_count" -eq 0 ] || guests=$guests,${guest_node##*/}:$guest_count
  done
  set -f
  guests=${guests#,}
}

# Sets pvecm_status for the last "pvecm create" or "pvecm add": none, running, broken (started, but its process is gone), or the exit code.
read_pvecm_status() {
  read_begun_job_status quorate-cluster "$S/move"
  pvecm_status=$job_status
}
