#!/bin/sh
# Written by quorate: edit the lab, not this file.
#
# Runs before k3s starts on the first server. The arguments are the addresses of the other servers.
# Without etcd data, "cluster-init" creates a new cluster. That is only allowed if every other server refuses the API port.
set -eu
LC_ALL=C
export LC_ALL

etcd=${QUORATE_ROOT-}/var/lib/rancher/k3s/server/db/etcd
override=${QUORATE_ROOT-}/etc/rancher/k3s/config.yaml.d/quorate-rejoin.yaml

# k3s leaves a tombstone when its member is removed, and discards the data at the next start.
if [ -d "$etcd/member/wal" ] && [ ! -e "$etcd/tombstone" ]; then exit 0; fi

unreachable=
for address; do
  # shellcheck disable=SC2016 # bash expands it.
  if error=$(timeout 5 bash -c ': <"/dev/tcp/$1/6443"' bash "$address" 2>&1); then
    mkdir -p "${override%/*}"
    printf 'cluster-init: false\nserver: https://%s:6443\n' "$address" >"$override"
    echo "This server has no data, so it joins the cluster at $address."
    exit 0
  fi
  case $error in *'Connection refused'*) ;; *) unreachable="$unreachable $address" ;; esac
done

if [ -n "$unreachable" ]; then
  echo "k3s was not started, because it has no data and these servers may have the cluster but are unreachable:$unreachable. Bring them online." >&2
  exit 1
fi
if [ -e "$override" ]; then
  echo "No other server runs k3s. This server keeps trying to join, because it has found a cluster before. To create a new one, remove $override."
else
  echo 'No other server runs k3s, so this server creates the cluster.'
fi
