#!/bin/sh
# Three Proxmox nodes without machines: each has network, mounts and a name of its own, the real corosync, and the stand-ins for pmxcfs, pvecm,
# systemctl and ssh. Runs in namespaces of its own, as PID 1 of one, and ends with all it started. $1: the folder of the stand-ins; $2: commands,
# which have `on` and `until_true`.
set -eu
PROGRAMS=$1
HERE=$(cd "$(dirname "$0")" && pwd)
TOP=$(mktemp -d)
mount -t tmpfs nodes "$TOP"
mkdir -p /run/netns
mount -t tmpfs netns /run/netns
ip link set lo up
ip link add lan type bridge
ip link set lan up

for n in 1 2 3; do
  own=$TOP/pve$n
  mkdir -p "$own/etc" "$own/work" "$own/lib" "$own/lib-work" "$own/root/.ssh" "$own/run" "$own/shm"
  ip netns add "pve$n"
  ip link add "port$n" type veth peer name eth0 netns "pve$n"
  ip link set "port$n" master lan up
  ip -n "pve$n" addr add "10.9.0.$n/24" dev eth0
  ip -n "pve$n" link set eth0 up
  ip -n "pve$n" link set lo up
  ip netns exec "pve$n" unshare --mount --uts --propagation private sh "$HERE/node.sh" "$n" "$TOP" "$PROGRAMS" &
  while [ ! -e "$own/ready" ]; do sleep 0.1; done
done

# on NODE COMMAND: its output, of both kinds; ends with what it ends with.
on() {
  nsenter --target "$(cat "$TOP/pve$1/ready")" --mount --net --uts env TOP="$TOP" PROGRAMS="$PROGRAMS" PATH="$HERE/bin:$PATH" HOME=/root \
    PYTHONDONTWRITEBYTECODE=1 LC_ALL=C sh -c "cd / && $2" 2>&1
}

# until_true NODE COMMAND: half a minute at most.
# shellcheck disable=SC2317 # it is what the commands have
until_true() {
  tries=0
  until on "$1" "$2" >/dev/null; do
    tries=$((tries + 1))
    if [ "$tries" -gt 60 ]; then
      echo "never: $1: $2"
      cat "$TOP"/pve*/log >&2
      exit 1
    fi
    sleep 0.5
  done
}

# until_writable NODE: corosync says that there is a quorum up to 6 s before /etc/pve takes a change.
# shellcheck disable=SC2317 # it is what the commands have
until_writable() {
  until_true "$1" 'mkdir /etc/pve/settled && rmdir /etc/pve/settled'
}

# one_cluster LINKS: all three come into one; LINKS: the options of pvecm about them, with N for the node's number.
# shellcheck disable=SC2317 # it is what the commands have
one_cluster() {
  on 1 "pvecm create small --nodeid 1 --votes 1 $(echo "$1" | sed 's/N/1/g')" >/dev/null
  until_writable 1
  for n in 2 3; do
    on 1 "echo '$(on "$n" 'cat /root/.ssh/id_rsa.pub')' >>/etc/pve/priv/authorized_keys"
    on "$n" 'echo 10.9.0.1 key >>/root/.ssh/known_hosts'
    on "$n" "pvecm add 10.9.0.1 --use_ssh 1 --nodeid $n --votes 1 $(echo "$1" | sed "s/N/$n/g")" >/dev/null
  done
  for n in 1 2 3; do until_true "$n" 'corosync-quorumtool -s | grep -q "^Total votes: *3"'; done
}

# As the first start of the web interface leaves them.
for n in 1 2 3; do on "$n" 'pvecm updatecerts' >/dev/null; done
set +e
eval "$2"
exit 0
