# Reports the state of this host.

# Input: path PATH | text PATH | need PATH [PACKAGE] | serial PATH PREFIX | key ID | guest VMID | repository KIND | unit NAME | account USER.
verb_inspect() {
  record root "${R:-/}"
  record user "$own_uid"
  read_boot_id
  read_uptime
  record clock "$up_seconds" "$boot_id"
  read_fence
  record fence "$fence_number"
  read_lease
  [ "$lease_left" -eq 0 ] || record lease "$lease_left" "$lease_owner" "$lease_run"
  find_state_file manifest.json
  [ ! -f "$state_file" ] || record manifest "$(base64 -w0 <"$state_file")"
  find_state_file deployed
  [ ! -f "$state_file" ] || show_deployed <"$state_file"
  [ ! -f "$S/failed" ] || record failed "$(base64 -w0 <"$S/failed")"
  [ ! -f "$S/left-out" ] || record left-out "$(base64 -w0 <"$S/left-out")"
  list_generations
  for each in $generations; do
    read_generation_state "$each"
    read_deadline "$each"
    record generation "$each" "$state" "$deadline_left"
    [ "$state" != reverting ] || show_rollback_error "$each"
    case $state in armed | prepared | reverting | confirmed) collect_pending_files "$each" ;; esac
  done
  read_free_space
  # If df fails, the disk counts as full, and the rest of the reply is still usable.
  record free "${free_kib:-0}"
  if [ -r "$R/etc/debian_version" ] && IFS= read -r debian_version <"$R/etc/debian_version"; then record debian "${debian_version:--}"; fi
  [ ! -e "$R/etc/network/interfaces.new" ] || record interfaces-new
  # The same test as sd_booted(3).
  [ -d "$R/run/systemd/system" ] || record no-systemd
  [ ! -e "$R/etc/quorate/wait-for-addresses.sh" ] || record address-wait
  verb_fencing
  if read_rearm_marker; then record rearm "$ha_step" "$ha_left"; fi
  show_held_units
  show_cluster
  show_left_clusters
  show_firewall_switch
  show_ceph
  show_files all
  show_file_origins
  show_unit_origins
  show_all_pending_changes
  show_next_boot_changes
  show_health
  [ ! -d "$R/etc/pve/quorate/guests" ] || show_unqueried_guests
  [ ! -f "$S/maintenance" ] || record maintenance "$(base64 -w0 <"$S/maintenance" | grep . || echo -)"
  show_running_creations
  show_relocations
  show_recoveries
  show_destructions
  show_guest_files
  show_left_ssh_keys
  [ ! -f "$S/ssh-keys.json" ] || show_ssh_key_record
  [ ! -s "$S/stopped-guests" ] || record stopped-guests "$(base64 -w0 <"$S/stopped-guests" | grep . || echo -)"
  answer_queries
}

# Reports the hash of corosync's key for each cluster that this node has left, and whose secrets it still has.
show_left_clusters() {
  set +f
  set -- "$S"/adopted/left-cluster.*/authkey
  set -f
  for left_key; do
    [ -f "$left_key" ] || continue
    hash_file "$left_key"
    record left-cluster "${content:--}"
  done
}

# Reports the markers of file-origins.sh. A leftover that was removed or edited since has been dealt with.
show_file_origins() {
  set +f
  set -- "$S"/created/* "$S"/left/*
  set -f
  for origin_marker; do
    { [ -f "$origin_marker" ] && IFS=$TAB read -r origin_path origin_hash <"$origin_marker"; } || continue
    case ${origin_marker%/*}:$origin_path in
    "$S"/created:/*) record created "$origin_path" ;;
    "$S"/left:/*) ! has_hash "$R$origin_path" "$origin_hash" || record leftover "$origin_path" ;;
    esac
  done
}

# Reports the markers of unit-origins.sh. A damaged one counts as absent.
show_unit_origins() {
  set +f
  set -- "$S"/units/*
  set -f
  for origin_marker; do
    { [ -f "$origin_marker" ] && IFS= read -r unit_origin <"$origin_marker"; } || continue
    case $unit_origin:$origin_marker in *.tmp) ;; disabled:* | enabled:* | stopped:*) record unit-origin "${origin_marker##*/}" "$unit_origin" ;; esac
  done
}

# Reports the keys in the files that quorate has written and no longer manages. A file that is older than quorate's state was left by "quorate release", and
# belongs to the administrator.
show_left_ssh_keys() {
  [ -f "$S/format" ] || return 0
  set +f
  set -- "$R"/etc/ssh/authorized_keys/*
  set -f
  for left_file; do
    case $NL$managed_files$NL$pending_files in *"$NL${left_file#"$R"}$TAB"*) continue ;; esac
    { [ -f "$left_file" ] && IFS= read -r line <"$left_file"; } || continue
    case $line in '# Written by quorate'*) ;; *) continue ;; esac
    [ -z "$(find "$S/format" -newer "$left_file")" ] || continue
    while IFS= read -r line || [ -n "$line" ]; do
      case $line in '' | '#'*) ;; *) record left-ssh-key "${left_file##*/}" "$(printf '%s' "$line" | base64 -w0)" ;; esac
    done <"$left_file"
  done
}

# Also reports the guests that were restored or rolled back since. The fields of a task's ID are UPID, node, PID, process start, start time, type and VMID.
show_ssh_key_record() {
  record ssh-keys "$(base64 -w0 <"$S/ssh-keys.json" | grep . || echo -)"
  [ -d "$R/var/log/pve/tasks" ] || return 0
  cat "$R/var/log/pve/tasks/index" "$R/var/log/pve/tasks/active" 2>/dev/null |
    awk -F : -v "since=$(printf 'x%08X' "$(date -r "$S/ssh-keys.json" +%s)")" \
      '$6 ~ /^(vz|qm)(restore|rollback)$/ && $7 ~ /^[0-9]+$/ && ("x" $5) > since { print $7 }' |
    while read -r restored_id; do record restored-guest "$restored_id"; done
}

# Whether Proxmox VE's own firewall may be enabled. Its rules are requested only then. A file that cannot be read may enable it.
show_firewall_switch() {
  [ -e "$R/etc/pve/firewall/cluster.fw" ] || return 0
  grep -qiE '^[[:space:]]*enable:[[:space:]]*0*1' "$R/etc/pve/firewall/cluster.fw" 2>/dev/null
  [ $? -eq 1 ] || record pve-firewall
}

# Reports the Ceph daemons that have data on this host, and the networks in ceph.conf. Starts no process on a host without Ceph.
show_ceph() {
  ceph_conf=$R/etc/pve/ceph.conf ceph_found=
  if [ -e "$ceph_conf" ]; then ceph_found=yes; else ceph_conf=$R/etc/ceph/ceph.conf; fi
  set +f
  # The link to /etc/pve/ceph.conf has no target while pve-cluster is down. A removed daemon may leave an empty folder.
  if [ -e "$ceph_conf" ] || [ -L "$ceph_conf" ]; then
    for ceph_kind in mon osd mgr mds; do
      for ceph_data in "$R/var/lib/ceph/$ceph_kind"/*-*; do
        set -- "$ceph_data"/*
        ceph_data=${ceph_data##*/}
        [ ! -e "$1" ] || show_ceph_daemon "$ceph_kind.${ceph_data#*-}"
      done
    done
  fi
  # cephadm keeps its daemons in a folder named after the cluster.
  for ceph_data in "$R"/var/lib/ceph/*-*/*.*/unit.run; do
    ceph_data=${ceph_data%/*}
    case ${ceph_data##*/} in mon.* | osd.* | mgr.* | mds.*) show_ceph_daemon "${ceph_data##*/}" ;; esac
  done
  set -f
  [ -n "$ceph_found" ] || return 0
  ceph_networks=$(sed -nE 's/^[[:space:]]*(public|cluster)[ _]network[[:space:]]*=//p' "$ceph_conf" 2>/dev/null | base64 -w0)
  record ceph "${ceph_networks:--}"
}

show_ceph_daemon() {
  case $1 in *[!A-Za-z0-9._-]*) return 0 ;; esac
  ceph_found=yes
  record ceph-daemon "$1"
}

# Standard input is a short JSON text. It needs no base64, because its newlines can be replaced by spaces.
show_deployed() {
  deployed_text=
  while IFS= read -r line || [ -n "$line" ]; do deployed_text="$deployed_text $line"; done
  record deployed "${deployed_text:--}"
}

# $1 an unfinished generation. Adds the paths and hashes of its files to pending_files, so that they are not reported as drift.
collect_pending_files() {
  select_generation "$1"
  read_plan
  for line in $plan; do
    parse_file_line "$line" || continue
    case $f_op in
    put) pending_files=$pending_files$f_path$TAB$f_hash$NL ;;
    remove) pending_files=$pending_files$f_path${TAB}absent$NL ;;
    esac
  done
}

# Sets free_kib to the free space on the file system of the state folder.
read_free_space() {
  free_at=$S
  while [ ! -d "$free_at" ]; do free_at=${free_at%/*}; done
  free_lines=$(df -Pk "${free_at:-/}")
  IFS=' ' read -r _ _ _ free_kib _ <<LINE
${free_lines##*"$NL"}
LINE
}

# $1 a generation in the state "reverting". Reports what the last attempt could not restore, and whether it will be retried. Only the timers of earlier
# versions give up.
show_rollback_error() {
  last_error=$(sed -n 's/^stuck *//p' "$S/generations/$1/journal" 2>/dev/null | tail -n 1)
  [ -n "$last_error" ] || return 0
  if grep -qx 'given up' "$S/generations/$1/journal"; then retry_state=given-up; else retry_state=again; fi
  record trouble "$1" "$(printf '%s' "$last_error" | base64 -w0)" "$retry_state"
}

# Reports unfinished work, and the problems that the host's own health check has found.
show_health() {
  ! is_task_running || record task-running
  [ ! -e "$R/run/quorate-sshd-reduced" ] || sshd -t >/dev/null 2>&1 </dev/null || record sshd-reduced
  ! is_upkeep_open || record upkeep-open "$(base64 -w0 <"$S/upkeep/note" | grep . || echo -)"
  [ ! -e "$R/run/quorate-power/shutdown" ] || record shutting-down
  if [ -f "$R/var/lib/quorate-power/problems.json" ] || [ -f "$R/var/lib/quorate-power/record.json" ] || [ -f "$R/etc/pve/quorate/power/disarmed" ]; then
    record startup-problems "$(timeout 30 python3 -B "$R/etc/quorate/power/main.py" status 2>/dev/null </dev/null | base64 -w0 | grep . || echo -)"
  fi
  [ ! -f "$S/upkeep/noout" ] || record upkeep-noout "$(base64 -w0 <"$S/upkeep/noout" | grep . || echo -)"
  [ ! -f "$S/upkeep/pinned" ] || show_kernel_pin
  [ -f "$R/etc/quorate/promises.json" ] || return 0
  [ ! -f "$R/run/quorate-notify/status" ] || record troubles "$(show_notify_status | base64 -w0 | grep . || echo -)"
  record health "$(date -r "$R/run/quorate-health" +%s 2>/dev/null || echo -)" "$(date +%s)" \
    "$(head -c 65536 "$R/run/quorate-health" 2>/dev/null | base64 -w0 | grep . || echo -)"
}

# The sender rewrites its status after every run.
show_notify_status() {
  if [ -n "$(find "$R/run/quorate-notify/status" -mmin -10)" ]; then
    head -c 16384 "$R/run/quorate-notify/status"
  else
    echo 'this node has stopped sending alerts; see "systemctl status quorate-notify.timer quorate-notify.service"'
  fi
}

# The kernel that upkeep has pinned, and the one that failed its trial; "-" for what is not known.
show_kernel_pin() {
  IFS=' ' read -r _ pinned_kernel <"$S/upkeep/pinned"
  failed_kernel=$(sed -n 's/.*"badKernel":"\([^"]*\)".*/\1/p' "$S/upkeep/note" 2>/dev/null)
  [ -e "$R/boot/vmlinuz-$failed_kernel" ] || failed_kernel=
  record kernel-pin "${pinned_kernel:--}" "${failed_kernel:--}"
}
