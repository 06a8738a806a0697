# Creates or joins a Proxmox VE cluster. The verb cluster-NAME runs the function cluster_NAME, in this file or in a part that it requires.
#
# Based on pve-cluster 9.1.6: PVE/CLI/pvecm.pm, PVE/API2/ClusterConfig.pm, PVE/Cluster/Setup.pm and pmxcfs.c.

# Starts "pvecm create" or "pvecm add" as a background job. These commands restart services that this connection may depend on, and
# an interrupted join costs the other nodes their quorum. Input: script SCRIPT (this script in base64); run ARGUMENT …
cluster_move() {
  ensure_temp_dir
  IFS=$TAB read -r _ pvecm_script
  IFS= read -r line
  read_pvecm_status
  [ "$pvecm_status" != running ] || refuse busy 'this node is already joining or creating a cluster'
  { printf '%s' "$pvecm_script" | base64 -d >"$T/host.sh" && install_guard "$T/host.sh"; } || refuse state 'cannot write to /var/lib/quorate'
  write_line_atomically "$S/move" begun || refuse state 'cannot record the start of the task'
  IFS=$TAB
  # shellcheck disable=SC2086
  set -- $line
  unset IFS
  shift
  start_job quorate-cluster "$S/move" '' "$S/host.sh" moving "$@"
  record moving
}

# The job. $1 … the command. pvecm refuses to run if the working directory is in /etc/pve.
verb_moving() {
  cd "$R/" || return
  with_usual_umask "$@" >"$S/move.log" 2>&1 </dev/null
  write_line_atomically "$S/move" "$?"
}

# Reports the status of that command and its last output.
cluster_moved() {
  read_pvecm_status
  record move "$pvecm_status" "$(print_job_output "$S/move.log")"
  [ "$pvecm_status" = running ] || report_pve_warnings - "$S/move.log"
}

# Finishes a create or join after the deployer has handled its result. Records the hash of corosync.conf, so that quorate may overwrite this version without
# asking.
cluster_settled() {
  merge_saved_storages
  if [ -f "$R/etc/pve/corosync.conf" ]; then
    { settled_sum=$(sha256sum <"$R/etc/pve/corosync.conf") && write_line_atomically "$S/formed" "${settled_sum%% *}"; } ||
      refuse state 'cannot write to /var/lib/quorate'
  fi
  { rm -f "$S/move" "$S/move.log" && sync "$S"; } || refuse state 'cannot remove the record of the last cluster operation'
}

# Runs a short pvecm command. Input: run ARGUMENT …
cluster_tell() {
  ensure_temp_dir
  IFS= read -r line
  IFS=$TAB
  # shellcheck disable=SC2086
  set -- $line
  unset IFS
  shift
  cd "$R/" || refuse state 'cannot change to the root directory'
  run_pve 60 pvecm "$@" >"$T/err" 2>&1 </dev/null
  record told "$?" "$(print_excerpt "$T/err" | base64 -w0)"
}

# The last step of "pvecm create". With corosync.conf in its database, pmxcfs starts in cluster mode.
cluster_restart() {
  systemctl restart corosync pve-cluster >/dev/null 2>&1 </dev/null || refuse state 'corosync and pve-cluster failed to start'
  record restarted
}

# $1 the verb without "cluster-". The fence precedes the input.
verb_cluster() {
  check_fence
  ensure_state_dir
  "cluster_$1"
}
