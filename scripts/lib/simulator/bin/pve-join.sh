#!/bin/sh
# Simulates pvecm add --use_ssh (PVE::CLI::pvecm, PVE::Cluster::Setup), which joins this host to a cluster. Sourced by pvecm; do not execute it.
# Variables are shared with the calling program.
# shellcheck disable=SC2034,SC2154

add() {
  case $(pwd -P)/ in "$(cd "$PVE" && pwd -P)"/*) die "Navigate out of /etc/pve before running 'pvecm add', for example by running 'cd'." ;; esac
  worker join_cluster "$1"
}

fault() {
  faults="$faults* $1$NL"
}

# $1 is the address, $2 its label in the error message.
need_own_address() {
  if ! find_holder "$1" || [ "$holder" != "$QUORATE_ROOT" ]; then fault "$2: cannot use IP '$1', not found on local node!"; fi
}

# Reports all reasons that prevent a join at once.
need_joinable() {
  faults=
  [ ! -e "$AUTHKEY" ] || fault "authentication key '/etc/corosync/authkey' already exists"
  [ ! -e "$CLUSTER_CONF" ] || fault "cluster config '/etc/pve/corosync.conf' already exists"
  for guest in "$PVE"/nodes/*/qemu-server/[1-9]*.conf "$PVE"/nodes/*/lxc/[1-9]*.conf; do
    if [ -e "$guest" ]; then
      fault 'this host already contains virtual guests'
      break
    fi
  done
  ! corosync-quorumtool -l >/dev/null 2>&1 || fault 'corosync is already running, is this node already in a cluster?!'
  need_own_address "$own" 'local node address'
  for link in $links; do need_own_address "${link#*=}" "link${link%%=*}"; done
  [ -n "$faults" ] || return 0
  printf 'detected the following error(s):\n%s' "$faults"
  [ -n "$force" ] || die 'Check if node may join a cluster failed!'
  printf '\nWARNING : detected error but forced to continue!\n\n'
}

join_cluster() {
  peer=$1
  node_address "$QUORATE_ROOT" || die "can't get the address of $NODE"
  own=$address
  need_joinable
  setup_sshd_config
  setup_root_keys
  link_authorized_keys
  unshare_known_hosts
  ssh-copy-id -i /root/.ssh/id_rsa "root@$peer" >/dev/null 2>&1 || die 'unable to copy ssh ID'
  version=$(ssh "$peer" -o BatchMode=yes pvecm apiver)
  set -- ssh "$peer" -o BatchMode=yes pvecm addnode "$NODE" --force 1
  [ -z "$nodeid" ] || set -- "$@" --nodeid "$nodeid"
  [ -z "$votes" ] || set -- "$@" --votes "$votes"
  for link in $links; do set -- "$@" "--link${link%%=*}" "${link#*=}"; done
  if [ -z "$links" ]; then
    if [ "${version:-0}" -ge 1 ]; then set -- "$@" --new_node_ip "$own"; else set -- "$@" --link0 "$own"; fi
    echo "No cluster network links passed explicitly, fallback to local node IP '$own'"
  fi
  "$@" || die "unable to add node: command failed ($*)"
  aside=$QUORATE_ROOT/var/lib/pve-cluster/.pvecm_add.tmp.$$
  mkdir "$aside"
  echo 'copy corosync auth key'
  if ! ssh "$peer" -o BatchMode=yes 'cat etc/corosync/authkey' >"$aside/authkey" ||
    ! ssh "$peer" -o BatchMode=yes 'cat etc/pve/corosync.conf' >"$aside/corosync.conf"; then
    rm -rf "$aside"
    die "can't rsync data from host '$peer'"
  fi
  mkdir -p "${AUTHKEY%/*}"
  cp "$aside/authkey" "$AUTHKEY"
  cp "$aside/corosync.conf" "${AUTHKEY%/*}/corosync.conf"
  finish_join
  rm -rf "$aside"
}

finish_join() {
  echo 'stopping pve-cluster service'
  systemctl stop pve-cluster
  store=$QUORATE_ROOT/var/lib/pve-cluster
  backup=backup/config-$(date +%s).sql.gz
  echo "backup old database to '/var/lib/pve-cluster/$backup'"
  mkdir -p "$store/backup"
  tar -C "$store/tree" -czf "$store/$backup" .
  rm -f "$store/config.db"
  systemctl start pve-cluster
  systemctl start corosync || die 'starting pve-cluster failed'
  if ! is_quorate; then
    # There is no timeout.
    printf 'waiting for quorum...'
    printf '%s\n' "$$" >"$SIM/waits"
    until is_quorate; do /bin/sleep 0.1; done
    rm -f "$SIM/waits"
    echo OK
  fi
  pmxcfs look
  setup_root_keys
  update_files yes
  echo 'generated new node certificate, restart pveproxy and pvedaemon services'
  echo "successfully added node '$NODE' to cluster."
}
