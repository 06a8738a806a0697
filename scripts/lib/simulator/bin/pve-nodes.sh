#!/bin/sh
# Simulates pvecm create, addnode and delnode (PVE::API2::ClusterConfig), which manage cluster membership. Sourced by pvecm; do not execute it.
# Variables are shared with the calling program.
# shellcheck disable=SC2034,SC2154

# Atomically replaces the shared corosync.conf and returns once all nodes have read it. $1 is a variable assignment for corosync-conf.awk.
change_conf() {
  awk -v "$1" -f "$HERE/corosync-conf.awk" "$CLUSTER_CONF" >"$CLUSTER_CONF.new" || die 'invalid corosync config'
  mv "$CLUSTER_CONF.new" "$CLUSTER_CONF"
  pmxcfs conf
}

need_quorum() {
  is_quorate || die 'cluster not ready - no quorum?'
}

# Takes the Proxmox cluster lock for the shared file. A single node needs no lock.
lock_conf() {
  [ "$(awk -v show=1 -f "$HERE/corosync-conf.awk" "$CLUSTER_CONF" 2>/dev/null | grep -c '^node ')" -gt 1 ] || return 0
  lock=$PVE/priv/lock/file-corosync_conf
  mkdir -p "${lock%/*}"
  tries=0
  until mkdir "$lock" 2>/dev/null; do
    tries=$((tries + 1))
    [ "$tries" -lt 100 ] || die "cfs-lock 'file-corosync_conf' error: got lock request timeout"
    /bin/sleep 0.1
  done
  trap 'rmdir "$lock" 2>/dev/null' EXIT
}

create() {
  [ ! -e "$CLUSTER_CONF" ] || die "cluster config '/etc/pve/corosync.conf' already exists"
  worker form "$1"
}

form() {
  setup_sshd_config
  setup_root_keys
  link_authorized_keys
  [ -e "$AUTHKEY" ] || corosync-keygen -l -k /etc/corosync/authkey
  node_address "$QUORATE_ROOT" || die "can't get the address of $NODE"
  own=$address
  [ -n "$links" ] || links=" 0=$own"
  echo 'Writing corosync config to /etc/pve/corosync.conf'
  {
    printf 'logging { debug: off to_syslog: yes }\nnodelist { }\nquorum { provider: corosync_votequorum }\n'
    printf 'totem { cluster_name: %s config_version: 0 ip_version: ipv4-6 link_mode: passive secauth: on token_coefficient: %s version: 2\n' \
      "$1" "${coefficient:-125}"
    for link in $links; do
      priority=
      case " $priorities" in *" ${link%%=*}="*)
        priority=${priorities#*" ${link%%=*}="}
        priority=${priority%% *}
        ;;
      esac
      printf 'interface { linknumber: %s %s }\n' "${link%%=*}" "${priority:+knet_link_priority: $priority}"
    done
    echo '}'
  } | awk -v node="$NODE ${nodeid:-1} ${votes:-1}$links" -f "$HERE/corosync-conf.awk" >"$CLUSTER_CONF.new"
  mv "$CLUSTER_CONF.new" "$CLUSTER_CONF"
  merge_keys
  node_files "$NODE" ''
  share_known_hosts "$NODE" "$own"
  echo 'Restart corosync and cluster filesystem'
  # In systemd this is one transaction, in which pve-cluster is ordered before corosync.
  systemctl stop corosync
  systemctl restart pve-cluster
  systemctl start corosync
}

add_node() {
  need_quorum
  lock_conf
  listed=$(awk -v show=1 -f "$HERE/corosync-conf.awk" "$CLUSTER_CONF" 2>/dev/null)
  case $NL$listed in
    *"$NL"fault*) die "invalid corosync.conf: $(printf '%s\n' "$listed" | sed -n 's/^fault //p')" ;;
    *"$NL"node*) ;;
    *) die 'invalid corosync.conf: no nodes found' ;;
  esac
  cluster_links='' used=' '
  while read -r word name id its_votes rings; do
    [ "$word" = node ] || continue
    used="$used$id "
    cluster_links=
    for ring in $rings; do cluster_links="$cluster_links ${ring%%=*}"; done
    if [ "$name" = "$1" ]; then
      was="$id $its_votes"
      continue
    fi
    # A duplicate address can bring the whole cluster down.
    for ring in $rings; do
      for link in $links; do
        [ "${ring#*=}" != "${link#*=}" ] || die "corosync: address '${link#*=}' already used on link ring${ring%%=*}_addr by node '$name'"
      done
    done
  done <<LIST
$listed
LIST
  match_links
  if [ -n "${was-}" ]; then
    nodeid=${nodeid:-${was% *}} votes=${votes:-${was#* }}
    if [ "$was" != "$nodeid $votes" ] || [ -z "$force" ]; then die "can't add existing node '$1'"; fi
    echo "forcing overwrite of configured node '$1'"
  elif [ -z "$nodeid" ]; then
    nodeid=1
    while :; do case $used in *" $nodeid "*) nodeid=$((nodeid + 1)) ;; *) break ;; esac; done
  fi
  node_folders "$1"
  merge_keys
  change_conf "node=$1 $nodeid ${votes:-1}$links"
}

# Sets `links` to the new node's links, one per cluster link. A single link maps to the cluster's only link regardless of its number, because the joining node sends no
# version over SSH.
match_links() {
  # shellcheck disable=SC2086
  set -- $links
  if [ $# -eq 0 ]; then
    [ -n "$fallback" ] || die 'no links and no fallback ip (new_node_ip) given, cannot join cluster'
    set -- "0=$fallback"
    is_given=
  else
    is_given=yes
  fi
  if [ $# -eq 1 ]; then
    only=${1#*=}
    # shellcheck disable=SC2086
    set -- $cluster_links
    if [ $# -ne 1 ]; then
      [ -z "$is_given" ] || die "cluster has $# links, but only 1 given"
      die 'no links given but multiple links found on other nodes, fallback only supported on single-link clusters'
    fi
    links=" $1=$only"
    return
  fi
  for link in 0 1 2 3 4 5 6 7; do
    case " $links" in *" $link="*) is_new=yes ;; *) is_new= ;; esac
    case "$cluster_links " in *" $link "*) is_there=yes ;; *) is_there= ;; esac
    [ "$is_there:$is_new" != yes: ] || die "corosync: link $link exists in cluster config but wasn't specified for new node"
    [ "$is_there:$is_new" != :yes ] || die "corosync: link $link specified for new node doesn't exist in cluster config"
  done
}

delete_node() {
  [ "$1" != "$NODE" ] || die 'Cannot delete myself from cluster!'
  need_quorum
  lock_conf
  gone=
  while read -r word name id _ rings; do
    [ "$word" = node ] || continue
    case "$name $rings " in "$1 "* | *" 0=$1 "* | *" 1=$1 "*)
      gone=$name
      gone_id=$id
      break
      ;;
    esac
  done <<LIST
$(awk -v show=1 -f "$HERE/corosync-conf.awk" "$CLUSTER_CONF" 2>/dev/null)
LIST
  [ -n "$gone" ] || die "Node/IP: $1 is not a known host of the cluster."
  echo "Killing node $gone_id"
  # Failure is ignored, because a node that is down need not be stopped.
  corosync-cfgtool -k "$gone_id" || :
  change_conf "gone=$gone"
}
