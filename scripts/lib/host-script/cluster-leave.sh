# Takes this node out of its cluster, also after a failed join.

leave_files='etc/corosync/corosync.conf etc/corosync/authkey
  var/lib/pve-cluster/config.db var/lib/pve-cluster/config.db-shm var/lib/pve-cluster/config.db-wal'

# Input: "node" or "joined", then this node's name. Makes it a standalone node, and saves its cluster configuration and database. "joined" means a failed join.
# Such a node had no guests, so any under its name belong to the node that it replaces, and stay in the cluster.
cluster_leave() {
  IFS=$TAB read -r leave_as leave_name
  count_guests_by_node
  case $leave_as,$guests in node*",$leave_name:"*) refuse guests "the node still has guests: $guests" ;; esac
  # This comes before anything is stopped, so that a full disk leaves the node unchanged.
  read_fence
  # shellcheck disable=SC2154 # set by read_fence
  leave_to=$S/adopted/left-cluster.$fence_number
  mkdir -p "$leave_to" || refuse state 'cannot create a folder for the old cluster configuration'
  ensure_temp_dir
  leave_nodes=
  if [ "$leave_as" = node ] && check_pmxcfs_mounted 2>/dev/null; then
    copy_pve_files "$leave_to/pve" 2>"$T/err" || refuse state "cannot save /etc/pve before leaving the cluster: $(print_excerpt "$T/err")"
    leave_nodes=$(sed -n 's/^[[:space:]]*name:[[:space:]]*//p' "$R/etc/pve/corosync.conf" 2>/dev/null | tr '\n' ,)
  fi
  release_watchdog || {
    start_ha_services
    refuse state 'HA has not released its watchdog, which would reset the node when it loses quorum; the node is unchanged'
  }
  corosync_was_active=no
  ! systemctl is-active corosync >/dev/null 2>&1 </dev/null || corosync_was_active=yes
  systemctl stop corosync >/dev/null 2>&1 </dev/null
  ! may_be_running corosync || {
    start_ha_services
    refuse state 'corosync failed to stop'
  }
  systemctl stop pve-cluster >/dev/null 2>&1 </dev/null
  for leave_file in $leave_files; do
    [ ! -f "$R/$leave_file" ] || mv -f "$R/$leave_file" "$leave_to/" || abort_leave "cannot move /$leave_file away"
  done
  sync "$leave_to" "$R/etc/corosync" || abort_leave "cannot write $leave_to"
  systemctl start pve-cluster >/dev/null 2>&1 </dev/null || refuse state 'pve-cluster failed to start'
  if [ "$leave_as" = node ]; then restore_after_leave "$leave_to/pve" "$leave_name" "$leave_nodes"; else restore_before_join; fi
  run_pve 100 pvecm updatecerts --silent 1 >/dev/null 2>&1 </dev/null
  # pveproxy still serves the cluster's certificate.
  ! systemctl is-active pveproxy >/dev/null 2>&1 </dev/null || systemctl --no-block restart pveproxy >/dev/null 2>&1 </dev/null
  start_ha_services
  record left
}

# $1 why the node cannot leave. Moves the files back and starts the services again, because the node has no /etc/pve without pve-cluster.
abort_leave() {
  is_moved_back=yes
  for leave_file in $leave_files; do
    [ ! -f "$leave_to/${leave_file##*/}" ] || mv -f "$leave_to/${leave_file##*/}" "$R/$leave_file" || is_moved_back=no
  done
  [ "$is_moved_back" = yes ] || refuse state "$1; the old cluster configuration is in $leave_to, and pve-cluster is stopped"
  systemctl start pve-cluster >/dev/null 2>&1 </dev/null || refuse state "$1; all files were restored, but pve-cluster failed to start"
  [ "$corosync_was_active" = no ] || systemctl start corosync >/dev/null 2>&1 </dev/null || refuse state "$1; all files were restored, but corosync failed to start"
  start_ha_services
  refuse state "$1; the node is unchanged"
}

ha_units='pve-ha-lrm pve-ha-crm'

# Stops the HA services, which hold the watchdog for minutes after the last guest has gone. Without quorum the watchdog would reset the node.
# /run/watchdog-mux.active exists as long as watchdog-mux has a client (pve-ha-manager 5.2.0, watchdog-mux.c).
release_watchdog() {
  ha_stopped=
  for ha_unit in $ha_units; do
    systemctl is-active "$ha_unit" >/dev/null 2>&1 </dev/null || continue
    ha_stopped="$ha_stopped $ha_unit"
    timeout -k 2 $((120 * timeout_factor)) systemctl stop "$ha_unit" >/dev/null 2>&1 </dev/null
  done
  watchdog_polls=0
  while [ -e "$R/run/watchdog-mux.active" ]; do
    watchdog_polls=$((watchdog_polls + 1))
    [ "$watchdog_polls" -le $((60 * timeout_factor)) ] || return 1
    sleep 1
  done
}

start_ha_services() {
  for ha_unit in $ha_stopped; do systemctl --no-block start "$ha_unit" >/dev/null 2>&1 </dev/null; done
  return 0
}
ha_stopped=
