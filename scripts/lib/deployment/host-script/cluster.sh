# Proxmox VE's cluster, on one of its nodes.
#
# What they go by is pve-cluster 9.1.6: PVE/CLI/pvecm.pm, PVE/API2/ClusterConfig.pm, PVE/Cluster/Setup.pm and pmxcfs.c.

# One record: whether /etc/pve is there; the cluster, by the hash of the key that all its members have, "-" without one; the nodes that
# corosync.conf names, "-" without any; by node, how many guests /etc/pve holds; the hash of corosync.conf as the last node left it that joined by our doing;
# and what became of the last move (see read_move).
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
  list_guests
  read_move
  cluster_nodes=${cluster_nodes#,} cluster_formed=-
  [ ! -f "$S/formed" ] || IFS= read -r cluster_formed <"$S/formed"
  record pve "$cluster_mounted" "$cluster_key" "${cluster_nodes:--}" "${guests:--}" "$cluster_formed" "$move"
  [ ! -d "$R/etc/pve/replaced" ] || show_replaced
}

# Servers that others came for, and what was put aside of their guests' definitions (cluster_rescue).
show_replaced() {
  set +f
  for replaced in "$R"/etc/pve/replaced/* "$R"/etc/pve/replaced/*/lxc/*.conf "$R"/etc/pve/replaced/*/qemu-server/*.conf; do
    [ ! -e "$replaced" ] || record replaced "${replaced#"$R/etc/pve/replaced/"}"
  done
  set -f
}

# Sets guests: "pve1:2,pve3:1".
list_guests() {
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

# ---------------------------------------------------------------- moves

# "pvecm create" and "pvecm add" restart what this connection may hang on, and a join that breaks off costs the others their quorum. So either runs
# in a unit of its own, and how it ended is written down.

# Sets move: none; running; broken, where it began and nothing of it runs any more; or the exit code.
read_move() {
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

# Input: script, base64 of this script; run, then the program and its words.
cluster_move() {
  scratch
  IFS=$TAB read -r _ move_script
  IFS= read -r line
  read_move
  [ "$move" != running ] || refuse busy 'a node is joining or making a cluster here already'
  { printf '%s' "$move_script" | base64 -d >"$T/host.sh" && install_guard "$T/host.sh"; } || refuse state 'cannot write in /var/lib/quorate'
  durable_line "$S/move" begun || refuse state 'cannot write down that it begins'
  IFS=$TAB
  # shellcheck disable=SC2086
  set -- $line
  unset IFS
  shift
  transient quorate-cluster 1 '' "$S/host.sh" moving "$@" || {
    rm -f "$S/move"
    refuse timer "systemd does not start it: $(excerpt "$T/err")"
  }
  record moving
}

# In that unit: $1 … the program and its words. Whoever stands in /etc/pve is refused by pvecm.
verb_moving() {
  exec 4>"$S/lock.move"
  flock 4
  cd "$R/" || return
  "$@" >"$S/move.log" 2>&1 </dev/null 4>&-
  durable_line "$S/move" "$?"
  exec 4>&-
}

# How the move ended, and the last that it said.
cluster_moved() {
  read_move
  move_said=
  [ ! -f "$S/move.log" ] || move_said=$(tail -n 3 "$S/move.log" | tr -d '\r' | tr '\t\n' '  ' | head -c 600)
  record move "$move" "$(printf '%s' "${move_said:-nothing}" | base64 -w0)"
}

# It is over, and somebody has seen to what it left. corosync.conf as it is now was written for us: nobody is asked before it is written anew.
cluster_settled() {
  carry_storages
  if [ -f "$R/etc/pve/corosync.conf" ]; then
    { settled_sum=$(sha256sum <"$R/etc/pve/corosync.conf") && durable_line "$S/formed" "${settled_sum%% *}"; } ||
      refuse state 'cannot write in /var/lib/quorate'
  fi
  { rm -f "$S/move" "$S/move.log" && sync "$S"; } || refuse state 'cannot remove the note about the last move'
}

# Input: run, then the words for pvecm. For what is over in a moment.
cluster_tell() {
  scratch
  IFS= read -r line
  IFS=$TAB
  # shellcheck disable=SC2086
  set -- $line
  unset IFS
  shift
  cd "$R/" || refuse state 'there is no /'
  run_pve 60 pvecm "$@" >"$T/err" 2>&1 </dev/null
  record told "$?" "$(excerpt "$T/err" | base64 -w0)"
}

# ---------------------------------------------------------------- who may log in

# root's authorized_keys is a link into /etc/pve, whose content a join replaces, and which is not there while pmxcfs is down. sshd reads
# authorized_keys2 as well, which is on disk. Input: key, then the public key in base64, of each that the deployer has.
cluster_enter() {
  enter_files=$(sshd -T -C user=root,host=localhost,addr=127.0.0.1 2>/dev/null | sed -n 's/^authorizedkeysfile //p')
  enter_line='' enter_tree=$(readlink -f "$R/etc/pve")
  while IFS=$TAB read -r _ enter_key; do
    for enter_file in ${enter_files:-.ssh/authorized_keys}; do
      find_key "$enter_file" "$enter_key" || continue
      case $(readlink -f "$found_in") in
      "$enter_tree"/*) enter_line=$found_line ;;
      *)
        record enters "$enter_file"
        return 0
        ;;
      esac
    done
  done
  # By another way than a file that the cluster replaces.
  if [ -z "$enter_line" ]; then
    record enters elsewhere
    return 0
  fi
  case " $enter_files " in
  *' .ssh/authorized_keys2 '* | *' %h/.ssh/authorized_keys2 '*) ;;
  *) refuse way "sshd does not read /root/.ssh/authorized_keys2, where the key would outlast a join: add .ssh/authorized_keys2 to AuthorizedKeysFile in /etc/ssh/sshd_config, and reload ssh" ;;
  esac
  enter_own=$R/root/.ssh/authorized_keys2
  { [ ! -f "$enter_own" ] || cat "$enter_own"; printf '%s\n' "$enter_line"; } | durable "$enter_own" ||
    refuse state 'cannot write /root/.ssh/authorized_keys2'
  record enters .ssh/authorized_keys2
}

# $1 file as sshd names it, $2 key: sets found_in and found_line.
find_key() {
  case $1 in /*) found_in=$R$1 ;; %h/*) found_in=$R/root/${1#%h/} ;; *) found_in=$R/root/$1 ;; esac
  [ -f "$found_in" ] || return 1
  while IFS= read -r found_line || [ -n "$found_line" ]; do
    case " $found_line " in *" $2 "*) return 0 ;; esac
  done <"$found_in"
  return 1
}

# The joining node comes to the other one as root, by a key that pvecm makes where there is none. Shows its public half.
cluster_key() {
  scratch
  if [ ! -f "$R/root/.ssh/id_rsa.pub" ]; then
    { mkdir -p "$R/root/.ssh" && ssh-keygen -q -t rsa -b 4096 -N '' -f "$R/root/.ssh/id_rsa" >"$T/err" 2>&1 </dev/null; } ||
      refuse key "ssh-keygen makes no key for root: $(excerpt "$T/err")"
  fi
  record key "$(base64 -w0 <"$R/root/.ssh/id_rsa.pub")"
}

# Input: let, then base64 of a line. On the node that it comes to; afterwards the cluster itself keeps the keys of all its nodes there.
cluster_let() {
  IFS=$TAB read -r _ let_line
  let_line=$(printf '%s' "$let_line" | base64 -d)
  let_file=$R/root/.ssh/authorized_keys
  [ ! -f "$let_file" ] || ! grep -qxF -e "$let_line" "$let_file" || return 0
  # Somebody's last line may have no end.
  [ ! -s "$let_file" ] || [ -z "$(tail -c 1 "$let_file")" ] || let_line=$NL$let_line
  printf '%s\n' "$let_line" >>"$let_file" || refuse state 'cannot write /root/.ssh/authorized_keys'
}

# Input: known, then an address, a kind of key and the key: by what the joining node knows the other one, for as long as it joins. Without input
# it forgets them.
cluster_known() {
  known_file=$R/root/.ssh/known_hosts
  scratch
  [ ! -f "$known_file" ] || grep -v ' quorate-join$' "$known_file" >"$T/known"
  while IFS=$TAB read -r _ known_address known_kind known_key; do
    printf '%s %s %s quorate-join\n' "$known_address" "$known_kind" "$known_key"
  done >>"$T/known"
  { mkdir -p "$R/root/.ssh" && durable "$known_file" <"$T/known"; } || refuse state 'cannot write /root/.ssh/known_hosts'
}

# ---------------------------------------------------------------- a server that is gone for good

# Input: server, then its name; own, then a key that the deployer has, each; left, then a line for the list of guests, each; then definition FROM TO, both below
# /etc/pve, of its guests. Each is moved by one rename: whatever ends this, it is there once.
cluster_rescue() {
  scratch
  IFS=$TAB read -r _ rescue_name
  rescue_keys=
  tell_pmxcfs mkdir -p "$R/etc/pve/replaced/$rescue_name"
  : >"$T/left"
  while IFS=$TAB read -r rescue_what rescue_from rescue_to; do
    case $rescue_what in
    own)
      rescue_keys="$rescue_keys $rescue_from "
      continue
      ;;
    left)
      printf '%s\n' "$rescue_from" >>"$T/left"
      continue
      ;;
    esac
    [ ! -s "$T/left" ] || list_left
    case $rescue_from:$rescue_to in *[!A-Za-z0-9./:-]* | *..*) refuse input 'this is not where a definition is' ;; esac
    [ -f "$R/etc/pve/$rescue_from" ] || continue
    tell_pmxcfs mkdir -p "$R/etc/pve/${rescue_to%/*}"
    tell_pmxcfs mv -f "$R/etc/pve/$rescue_from" "$R/etc/pve/$rescue_to"
  done
  [ ! -s "$T/left" ] || list_left
  shut_keys=
  shut_out "$rescue_name" "$R/etc/pve/replaced/$rescue_name/authorized_keys"
  record rescued
}

# Before a definition is moved: where it was it tells whose guest it is.
list_left() {
  tell_pmxcfs cp "$T/left" "$R/etc/pve/replaced/$rescue_name/guests"
  : >"$T/left"
}

# Removes the key by which root of the server $1 logs in to all others, and keeps it in the file $2. That is the key in shut_keys, and any with that server's
# name. The deployer's keys, in rescue_keys, stay whatever they are called.
shut_out() {
  shut_file=$R/etc/pve/priv/authorized_keys
  [ -f "$shut_file" ] || return 0
  : >"$T/shut"
  while IFS= read -r shut_line || [ -n "$shut_line" ]; do
    shut_to=stays
    case "$shut_line " in *" root@$1 " | *" ${shut_keys:-root@$1} "*) shut_to=shut ;; esac
    for shut_key in $rescue_keys; do
      case " $shut_line " in *" $shut_key "*) shut_to=stays ;; esac
    done
    printf '%s\n' "$shut_line" >>"$T/$shut_to"
  done <"$shut_file"
  [ -s "$T/shut" ] || return 0
  tell_pmxcfs cp "$T/shut" "$2"
  : >>"$T/stays"
  tell_pmxcfs cp "$T/stays" "$shut_file.new"
  tell_pmxcfs mv -f "$shut_file.new" "$shut_file"
}

# $1 … a program that changes something below /etc/pve, where a write may hang.
tell_pmxcfs() {
  timeout -k 2 30 "$@" 2>"$T/err" </dev/null || refuse pmxcfs "/etc/pve does not take it: $(excerpt "$T/err")"
}

# ---------------------------------------------------------------- a join that broke off

leave_files='etc/corosync/corosync.conf etc/corosync/authkey
  var/lib/pve-cluster/config.db var/lib/pve-cluster/config.db-shm var/lib/pve-cluster/config.db-wal'

# Input: node or joined, then its name. Makes it one that is in no cluster. What it had of the cluster is kept, with the database that it had joined with.
# Who only just joined had no guests: what /etc/pve has under its name is of the server whose place it takes, and stays there on the others.
cluster_leave() {
  IFS=$TAB read -r leave_as leave_name
  list_guests
  case $leave_as,$guests in node*",$leave_name:"*) refuse guests "there are guests on it: $guests" ;; esac
  # Before anything stops: on a full disk the node stays as it is.
  read_fence
  # shellcheck disable=SC2154 # set by read_fence
  leave_to=$S/adopted/left-cluster.$fence_number
  mkdir -p "$leave_to" || refuse state 'cannot keep what it had of the cluster'
  scratch
  leave_nodes=
  if [ "$leave_as" = node ] && pmxcfs_there 2>/dev/null; then
    copy_pve_files "$leave_to/pve" 2>"$T/err" || refuse state "cannot save /etc/pve before it leaves: $(excerpt "$T/err")"
    leave_nodes=$(sed -n 's/^[[:space:]]*name:[[:space:]]*//p' "$R/etc/pve/corosync.conf" 2>/dev/null | tr '\n' ,)
  fi
  release_watchdog || {
    start_ha_again
    refuse state 'HA has not released its watchdog, which would reset the node without a quorum; the node is as before'
  }
  leave_ran=no
  ! systemctl is-active corosync >/dev/null 2>&1 </dev/null || leave_ran=yes
  systemctl stop corosync >/dev/null 2>&1 </dev/null
  ! may_be_running corosync || {
    start_ha_again
    refuse state 'its corosync does not stop'
  }
  systemctl stop pve-cluster >/dev/null 2>&1 </dev/null
  for leave_file in $leave_files; do
    [ ! -f "$R/$leave_file" ] || mv -f "$R/$leave_file" "$leave_to/" || stay_in "cannot move /$leave_file away"
  done
  sync "$leave_to" "$R/etc/corosync" || stay_in "cannot write $leave_to"
  systemctl start pve-cluster >/dev/null 2>&1 </dev/null || refuse state 'pve-cluster does not start'
  if [ "$leave_as" = node ]; then restore_after_leave "$leave_to/pve" "$leave_name" "$leave_nodes"; else restore_before_join; fi
  run_pve 100 pvecm updatecerts --silent 1 >/dev/null 2>&1 </dev/null
  # It still serves the cluster's certificate.
  ! systemctl is-active pveproxy >/dev/null 2>&1 </dev/null || systemctl --no-block restart pveproxy >/dev/null 2>&1 </dev/null
  start_ha_again
  record left
}

# $1 why it cannot leave. What was moved goes back and what was stopped starts again: without pve-cluster the node has no /etc/pve at all.
stay_in() {
  stay_well=yes
  for leave_file in $leave_files; do
    [ ! -f "$leave_to/${leave_file##*/}" ] || mv -f "$leave_to/${leave_file##*/}" "$R/$leave_file" || stay_well=no
  done
  [ "$stay_well" = yes ] || refuse state "$1; what it had of the cluster is in $leave_to, and pve-cluster is stopped"
  systemctl start pve-cluster >/dev/null 2>&1 </dev/null || refuse state "$1; everything is back in its place, but pve-cluster does not start"
  [ "$leave_ran" = no ] || systemctl start corosync >/dev/null 2>&1 </dev/null || refuse state "$1; everything is back in its place, but corosync does not start"
  start_ha_again
  refuse state "$1; the node is as before"
}

# The last that "pvecm create" does: with corosync.conf in its database pmxcfs begins as one of a cluster.
cluster_restart() {
  systemctl restart corosync pve-cluster >/dev/null 2>&1 </dev/null || refuse state 'corosync and pve-cluster do not start'
  record restarted
}

# $1 what to do; the fence stands before the input.
verb_cluster() {
  check_fence
  make_state
  "cluster_$1"
}
