# This node's cluster membership.

# One record: whether /etc/pve is there; the cluster, by the hash of the key that all its members have, "-" without one; the nodes that
# corosync.conf names, "-" without any; by node, how many guests /etc/pve holds; the hash of corosync.conf as the last node left it that joined by our doing;
# and what became of the last move (see read_pvecm_status).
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
  record pve "$cluster_mounted" "$cluster_key" "${cluster_nodes:--}" "${guests:--}" "$cluster_formed" "$move"
  [ ! -d "$R/etc/pve/replaced" ] || show_replaced_nodes
}

# Servers that others came for, and what was put aside of their guests' definitions (cluster_rescue).
show_replaced_nodes() {
  set +f
  for replaced in "$R"/etc/pve/replaced/* "$R"/etc/pve/replaced/*/lxc/*.conf "$R"/etc/pve/replaced/*/qemu-server/*.conf; do
    [ ! -e "$replaced" ] || record replaced "${replaced#"$R/etc/pve/replaced/"}"
  done
  set -f
}

# Sets guests: "pve1:2,pve3:1".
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

# Sets move: none; running; broken, where it began and nothing of it runs any more; or the exit code.
read_pvecm_status() {
  move=none
  [ -f "$S/move" ] || return 0
  move_tries=0
  while IFS= read -r move <"$S/move" && [ "$move" = begun ]; do
    if ! flock -n "$S/lock.move" true || systemctl is-active quorate-cluster.timer >/dev/null 2>&1 </dev/null; then
      move=running
      return 0
    fi
    # Between its timer and its lock nothing is seen of it.
    move_tries=$((move_tries + 1))
    [ "$move_tries" -lt 3 ] || break
    sleep 1
  done
  [ "$move" != begun ] || move=broken
}
