# Prints what qemu-img knows about a qcow2 volume, as JSON. Its VM may be running. $1 is the volume ID.

# $1 "activate" or "deactivate", $2 the volume ID. On LVM, the volume of a stopped VM has no device.
switch_volume() {
  # shellcheck disable=SC2016 # Perl's own variables
  perl -MPVE::Storage -e 'PVE::Storage->can("$ARGV[0]_volumes")->(PVE::Storage::config(), [$ARGV[1]])' "$1" "$2" >&2
}

path=$(pvesm path "$1") || exit
is_activated=
if [ ! -e "$path" ]; then
  switch_volume activate "$1" || exit
  is_activated=1
fi
qemu-img info -U -f qcow2 --output json "$path"
status=$?
[ -z "$is_activated" ] || switch_volume deactivate "$1"
exit "$status"
