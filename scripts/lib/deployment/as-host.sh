# Runs commands as if this machine were a host of the lab: on the host's files at their real paths, with its interfaces and addresses. In mount,
# network and process namespaces of its own, which end with it: nothing is left, and no packet gets out.
#
#   unshare … sh as-host.sh FOLDER SECONDS
#
# FOLDER/files holds the host's files by path; FOLDER/interfaces a line for each interface: its name, its kind ("bridge" or "veth") and its addresses;
# FOLDER/commands a line for each command: its words, with tabs between them, none of them empty. How the command of line N ended and what it printed is
# in FOLDER/N.exit, N.out and N.err afterwards.
set -eu
folder=$1
seconds=$2

mkdir "$folder/stage"
mount -t tmpfs tmpfs "$folder/stage"
stage=$folder/stage

# What this machine's daemons keep is none of the host's business, and may belong to somebody else than who runs this.
set -- "$stage/state"
for place in /var/lib/*/; do set -- "$@" "$stage/state${place#/var/lib}"; done
mkdir "$@"
mount --bind "$stage/state" /var/lib

# The kernel takes no folder for an overlay that something is mounted in, and every container has /etc/hosts mounted. /etc is small enough to be copied; owners
# other than root are not known here.
whole() {
  if [ "$1" != etc ]; then
    cat "$stage/why" >&2
    echo "nothing can be laid over /$1 here: is something mounted in it?" >&2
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
  mount -t overlay overlay -o "lowerdir=/$top,upperdir=$stage/over/$top,workdir=$stage/aside/$top" "/$top" 2>"$stage/why" || whole "$top"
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

# Nobody answers here, and some would wait for it.
[ ! -f /etc/nsswitch.conf ] || sed -i 's/^hosts:.*/hosts: files/' /etc/nsswitch.conf

# What an administrator gives to every member of a cluster, and what comes with a host.
[ ! -d /etc/corosync ] || head -c 1024 /dev/urandom >/etc/corosync/authkey
if [ -d /etc/ssh ]; then
  rm -f /etc/ssh/ssh_host_*
  ssh-keygen -q -t ed25519 -N '' -f /etc/ssh/ssh_host_ed25519_key
fi

# Folders that units make for their daemons; ifupdown2's package makes its own.
mount -t tmpfs tmpfs /run
# shellcheck disable=SC2046 # a unit may name several
(cd /run && mkdir -p network $(sed -n 's/^RuntimeDirectory=//p' /lib/systemd/system/*.service | grep -v %))

# "corosync -t" names files there after its process id, and aborts where one in another namespace has the same. FOLDER may lie there itself.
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
