# Runs commands as if this machine were a host of the lab, with the host's files at their real paths and with its interfaces and addresses. It runs in private
# mount, network and PID namespaces, so nothing is left behind and no packet gets out.
#
#   unshare … sh as-host.sh FOLDER SECONDS
#
# FOLDER/files has the host's files by path.
# FOLDER/interfaces has one line per interface: name, kind ("bridge" or "veth") and addresses.
# FOLDER/commands has one line per command: its non-empty arguments, separated by tabs.
# The exit code and output of the command in line N are written to FOLDER/N.exit, N.out and N.err.
set -eu
folder=$1
seconds=$2

mkdir "$folder/stage"
mount -t tmpfs tmpfs "$folder/stage"
stage=$folder/stage

# Hide the state of this machine's daemons. It is not the host's, and may belong to another user.
set -- "$stage/state"
for place in /var/lib/*/; do set -- "$@" "$stage/state${place#/var/lib}"; done
mkdir "$@"
mount --bind "$stage/state" /var/lib

# $1 a top-level folder for which the overlay failed. The kernel refuses an overlay on a folder that contains a mount point, and every container mounts
# /etc/hosts. /etc is small enough to copy instead. Ownership is not kept, because root is the only user in this namespace.
bind_copy() {
  if [ "$1" != etc ]; then
    cat "$stage/why" >&2
    echo "cannot mount an overlay on /$1: is another file system mounted below it?" >&2
    return 1
  fi
  mkdir "$stage/whole" &&
    { cp -dR --preserve=mode,timestamps "/$1/." "$stage/whole" 2>"$stage/why" || ! grep 'No space' "$stage/why" >&2; } &&
    cp -dR --preserve=mode,timestamps "$stage/over/$1/." "$stage/whole" && mount --bind "$stage/whole" "/$1"
}

for top in "$folder/files"/*/; do
  top=${top%/}
  top=${top##*/}
  [ -d "/$top" ] || continue
  mkdir -p "$stage/over" "$stage/aside/$top"
  cp -a "$folder/files/$top" "$stage/over"
  mount -t overlay overlay -o "lowerdir=/$top,upperdir=$stage/over/$top,workdir=$stage/aside/$top" "/$top" 2>"$stage/why" || bind_copy "$top"
done

number=0
while read -r name kind addresses; do
  number=$((number + 1))
  if [ "$kind" = veth ]; then
    ip link add "$name" type veth peer name "far$number"
  else
    ip link add "$name" type "$kind"
  fi
  ip link set "$name" up
  for address in $addresses; do ip addr add "$address" dev "$name"; done
done <"$folder/interfaces"
ip link set lo up

# No DNS server is reachable here, and some programs would wait for one.
[ ! -f /etc/nsswitch.conf ] || sed -i 's/^hosts:.*/hosts: files/' /etc/nsswitch.conf

# Generate the keys that a real host already has: the cluster key and an SSH host key.
[ ! -d /etc/corosync ] || head -c 1024 /dev/urandom >/etc/corosync/authkey
if [ -d /etc/ssh ]; then
  rm -f /etc/ssh/ssh_host_*
  ssh-keygen -q -t ed25519 -N '' -f /etc/ssh/ssh_host_ed25519_key
fi

# Create the runtime directories that systemd would create for units, and the one that ifupdown2's package creates.
mount -t tmpfs tmpfs /run
# shellcheck disable=SC2046 # a unit may name several
(cd /run && mkdir -p network $(sed -n 's/^RuntimeDirectory=//p' /lib/systemd/system/*.service | grep -v %))

# "corosync -t" names files in /dev/shm after its PID, and aborts if a process in another namespace has the same PID. So /dev/shm gets a private tmpfs. FOLDER
# is bind-mounted elsewhere first, because it may be in /dev/shm.
mkdir /run/quorate-check
mount --rbind "$folder" /run/quorate-check
folder=/run/quorate-check
[ ! -d /dev/shm ] || mount -t tmpfs tmpfs /dev/shm

set -f
number=0
while IFS= read -r line; do
  number=$((number + 1))
  IFS='	'
  # shellcheck disable=SC2086
  set -- $line
  unset IFS
  ended=0
  timeout -k 2 "$seconds" "$@" </dev/null >"$folder/$number.out" 2>"$folder/$number.err" || ended=$?
  echo "$ended" >"$folder/$number.exit"
done <"$folder/commands"
