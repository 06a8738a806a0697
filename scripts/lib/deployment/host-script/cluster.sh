# Proxmox VE's cluster, on one of its nodes.
#
# What they go by is pve-cluster 9.1.6: PVE/CLI/pvecm.pm, PVE/API2/ClusterConfig.pm, PVE/Cluster/Setup.pm and pmxcfs.c.

# "pvecm create" and "pvecm add" restart what this connection may hang on, and a join that breaks off costs the others their quorum. So either runs
# in a unit of its own, and how it ended is written down.

# Input: script, base64 of this script; run, then the program and its words.
cluster_move() {
  ensure_temp_dir
  IFS=$TAB read -r _ move_script
  IFS= read -r line
  read_pvecm_status
  [ "$move" != running ] || refuse busy 'a node is joining or making a cluster here already'
  { printf '%s' "$move_script" | base64 -d >"$T/host.sh" && install_guard "$T/host.sh"; } || refuse state 'cannot write in /var/lib/quorate'
  write_line_atomically "$S/move" begun || refuse state 'cannot write down that it begins'
  IFS=$TAB
  # shellcheck disable=SC2086
  set -- $line
  unset IFS
  shift
  start_transient_timer quorate-cluster 1 '' "$S/host.sh" moving "$@" || {
    rm -f "$S/move"
    refuse timer "systemd does not start it: $(print_excerpt "$T/err")"
  }
  record moving
}

# In that unit: $1 … the program and its words. Whoever stands in /etc/pve is refused by pvecm.
verb_moving() {
  exec 4>"$S/lock.move"
  flock 4
  cd "$R/" || return
  "$@" >"$S/move.log" 2>&1 </dev/null 4>&-
  write_line_atomically "$S/move" "$?"
  exec 4>&-
}

# How the move ended, and the last that it said.
cluster_moved() {
  read_pvecm_status
  move_said=
  [ ! -f "$S/move.log" ] || move_said=$(tail -n 3 "$S/move.log" | tr -d '\r' | tr '\t\n' '  ' | head -c 600)
  record move "$move" "$(printf '%s' "${move_said:-nothing}" | base64 -w0)"
}

# It is over, and somebody has seen to what it left. corosync.conf as it is now was written for us: nobody is asked before it is written anew.
cluster_settled() {
  merge_saved_storages
  if [ -f "$R/etc/pve/corosync.conf" ]; then
    { settled_sum=$(sha256sum <"$R/etc/pve/corosync.conf") && write_line_atomically "$S/formed" "${settled_sum%% *}"; } ||
      refuse state 'cannot write in /var/lib/quorate'
  fi
  { rm -f "$S/move" "$S/move.log" && sync "$S"; } || refuse state 'cannot remove the note about the last move'
}

# Input: run, then the words for pvecm. For what is over in a moment.
cluster_tell() {
  ensure_temp_dir
  IFS= read -r line
  IFS=$TAB
  # shellcheck disable=SC2086
  set -- $line
  unset IFS
  shift
  cd "$R/" || refuse state 'there is no /'
  run_pve 60 pvecm "$@" >"$T/err" 2>&1 </dev/null
  record told "$?" "$(print_excerpt "$T/err" | base64 -w0)"
}

# The last that "pvecm create" does: with corosync.conf in its database pmxcfs begins as one of a cluster.
cluster_restart() {
  systemctl restart corosync pve-cluster >/dev/null 2>&1 </dev/null || refuse state 'corosync and pve-cluster do not start'
  record restarted
}

# $1 what to do; the fence stands before the input.
verb_cluster() {
  check_fence
  ensure_state_dir
  "cluster_$1"
}
