# Gives a new container its lxc.idmap, for create-guest.sh. "pct create" cannot set it, and unpacks the template with the default map.
#
# $S/making/VMID.unmapped exists from before the creation until the map is written, so a container that may have run is never changed.

# $1 … the values of lxc.idmap.
apply_id_map() {
  [ -f "$creation_files.unmapped" ] || return 0
  find_guest_by_vmid "$create_id"
  [ "$guest_lock" != mounted ] || pct unmount "$create_id" || return
  if ! grep -q '^lxc\.idmap' "$guest_at"; then
    pct mount "$create_id" || return
    perl -e "$shift_owners" "$R/var/lib/lxc/$create_id/rootfs" "$@"
    shift_status=$?
    pct unmount "$create_id" && [ "$shift_status" = 0 ] && printf 'lxc.idmap: %s\n' "$@" >>"$guest_at" || return
  fi
  rm -f "$creation_files.unmapped"
}

# Arguments: the container's root, and the values of lxc.idmap. A change of owner clears the set-user-ID bit, so the mode is set again.
# shellcheck disable=SC2016 # Perl's own variables
shift_owners='use File::Find; use POSIX "lchown";
my ($root, @map) = @ARGV;
my %seen;
sub shifted {
  my ($kind, $id) = @_;
  for (@map) {
    my ($type, $inside, $outside, $count) = split;
    my $index = $id - 100000 - $inside;
    return $outside + $index if $type eq $kind && $id < 165536 && $index >= 0 && $index < $count;
  }
  return $id;
}
find({ no_chdir => 1, wanted => sub {
  my ($device, $inode, $mode, undef, $uid, $gid) = lstat or die "$_: $!\n";
  my @owner = (shifted("u", $uid), shifted("g", $gid));
  return if "@owner" eq "$uid $gid" || $seen{"$device $inode"}++;
  lchown(@owner, $_) && (-l $_ || chmod $mode & 07777, $_) or die "$_: $!\n";
} }, $root)'
