#!/bin/sh
# A test double for the NFS client programs. Install it as mount.nfs and showmount in /usr/sbin.
# An export is a folder that all nodes share, and mounting it is a bind mount. A server answers while its file "online" exists.
set -eu
PATH=/usr/sbin:/usr/bin
servers=/mnt/rehearsal/nfs
case ${0##*/} in
showmount)
  for server; do :; done
  [ -e "$servers/$server/online" ] || {
    echo 'clnt_create: RPC: Unable to receive' >&2
    exit 1
  }
  cat "$servers/$server/exports"
  ;;
mount.nfs)
  server=${1%%:/*} path=/${1#*:/}
  [ -e "$servers/$server/online" ] || {
    echo 'mount.nfs: Connection timed out' >&2
    exit 32
  }
  [ -d "$servers/$server/files$path" ] || {
    echo "mount.nfs: access denied by server while mounting $1" >&2
    exit 32
  }
  mount --bind "$servers/$server/files$path" "$2"
  ;;
esac
