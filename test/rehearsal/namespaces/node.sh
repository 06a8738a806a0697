#!/bin/sh
# One node of nodes.sh: $1 its number, $2 the folder of all, $3 that of the stand-ins.
set -eu
own=$2/pve$1
hostname "pve$1"
mount -t overlay etc -o "lowerdir=/etc,upperdir=$own/etc,workdir=$own/work" /etc
mount -t overlay lib -o "lowerdir=/var/lib,upperdir=$own/lib,workdir=$own/lib-work" /var/lib
mount --bind "$own/root" /root
mount --bind "$own/run" /run
mount --bind "$own/shm" /dev/shm
rm -rf /etc/corosync/corosync.conf /etc/corosync/authkey /etc/ssh/ssh_known_hosts
mkdir -p /etc/pve /etc/ssh /var/lib/pve-cluster /var/lib/corosync /run/lock
printf '127.0.0.1 localhost\n10.9.0.1 pve1\n10.9.0.2 pve2\n10.9.0.3 pve3\n' >/etc/hosts
printf 'PermitRootLogin yes\n' >/etc/ssh/sshd_config
printf 'ssh-rsa AAAAhost%s root@pve%s\n' "$1" "$1" >/etc/ssh/ssh_host_rsa_key.pub
printf 'ssh-rsa AAAAroot%s root@pve%s\n' "$1" "$1" >/root/.ssh/id_rsa.pub
TOP=$2 PROGRAMS=$3 "$(dirname "$0")/bin/systemctl" start pve-cluster
echo "$$" >"$own/ready.new"
mv "$own/ready.new" "$own/ready"
exec sleep infinity
