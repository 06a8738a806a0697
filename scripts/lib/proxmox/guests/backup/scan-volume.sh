# Lists what a backup could leave out of one volume of a container, which may be running. It writes nothing to the volume, and takes no lock.
# Arguments: the volume ID, the ID map as "TYPE INSIDE OUTSIDE COUNT,…", and the paths on the volume that other volumes cover.
# It prints "KIND DETAIL PATH" with the first path of each finding, and last "bytes COUNT". scan-volume.ts describes the kinds.

# Arguments: the volume's root folder, the ID map, and the covered paths. A container may rename folders meanwhile, so each one is opened
# relative to its parent, and compared with what was listed. Only the system call llistxattr needs no further package.
# shellcheck disable=SC2016 # Perl's own variables
scan='use strict; use Fcntl qw(:DEFAULT :mode); use Errno;
my ($root, $map, @covered) = @ARGV;
my %is_covered = map { ($_ eq "/" ? "" : $_) => 1 } @covered;
my @ranges = map { [split] } split /,/, $map;
my %root_id = map { $_->[1] == 0 ? ($_->[0] => $_->[2]) : () } @ranges;
my $llistxattr = (`uname -m` =~ /^x86_64/) ? 195 : 12;
my ($bytes, $names, %is_reported) = (0, "\0" x 65536);
my $device = (stat $root)[0];

sub report {
  my ($kind, $detail, $path) = @_;
  return if $is_reported{"$kind $detail"}++;
  print join("\t", map { substr($_, 0, 300) =~ tr/\0-\37\177/?/r } $kind, $detail, $path || "/"), "\n";
}
sub is_mapped {
  my ($type, $id) = @_;
  return grep { $_->[0] eq $type && $id >= $_->[2] && $id < $_->[2] + $_->[3] } @ranges;
}
sub is_readable {
  my ($mode, $uid, $gid) = @_;
  return 1 if !@ranges || is_mapped("u", $uid) && is_mapped("g", $gid);
  my $needed = S_ISDIR($mode) ? 5 : S_ISREG($mode) ? 4 : 0;
  return ($mode >> ($uid == $root_id{u} ? 6 : $gid == $root_id{g} ? 3 : 0) & $needed) == $needed;
}
sub list_attributes {
  my ($name, $path) = @_;
  my $length = syscall $llistxattr, "./$name", $names, length $names;
  $length >= 0 || $!{ENOENT} || $!{EOPNOTSUPP} or die "$path: $!\n";
  return $length > 0 ? split /\0/, substr $names, 0, $length : ();
}
sub has_patterns {
  my ($name, $mode) = @_;
  S_ISREG($mode) && sysopen my $file, $name, O_RDONLY | O_NONBLOCK | O_NOFOLLOW or return !S_ISDIR($mode);
  my $length = sysread $file, my $text, 65536;
  return ($length // 65536) == 65536 || $text =~ /^[ \t]*[^\s#!]/m;
}
# Below a path that the backup omits, only the first file matters. Folders, sockets and pipes hold no data.
sub visit {
  my ($name, $path, $parent, $omission) = @_;
  my ($dev, $inode, $mode, $links, $uid, $gid, undef, $size, $blocks) = (lstat $name)[0 .. 7, 12] or return $!{ENOENT} || die "$path: $!\n";
  return if S_ISSOCK($mode);
  $omission //= ["covered", $path || "/"] if $is_covered{$path};
  $omission //= ["other-file-system", ""] if S_ISDIR($mode) && $dev != $device;
  $omission //= ["lost+found", ""] if @ranges && $name eq "lost+found";
  if ($omission) {
    return if $is_reported{"@$omission"} || S_ISFIFO($mode);
    return report(@$omission, $path) if !S_ISDIR($mode);
  } else {
    report("unreadable", "", $path) if !is_readable($mode, $uid, $gid);
    report("attribute", s/^user\..*/user.*/sr, $path) for list_attributes($name, $path);
    report("pxarexclude", "", $path) if $name eq ".pxarexclude" && has_patterns($name, $mode);
    $bytes += $size < $blocks * 512 ? $size : $blocks * 512 if S_ISREG($mode) && $links == 1;
  }
  return if !S_ISDIR($mode);
  opendir my $folder, $name or return $!{ENOENT} || $!{ENOTDIR} || die "$path: $!\n";
  return if $dev == $device && (stat $folder)[1] != $inode;
  chdir $folder or die "$path: $!\n";
  for my $entry (sort readdir $folder) {
    next if $entry eq "." || $entry eq "..";
    # With snapdir=visible, ZFS shows its snapshots in a folder that has this inode number.
    next if "$path/$entry" eq "/.zfs" && (lstat $entry)[1] == 2**48 - 1;
    visit($entry, "$path/$entry", $folder, $omission);
  }
  !$parent || chdir $parent or die "$path: $!\n";
}
chdir $root or die "$root: $!\n";
visit(".", "");
print "bytes\t$bytes\n"'

# Arguments: "activate" or "deactivate", and the volume ID. No command does this without locking the container. Prints the device or the image.
# The client of an external Ceph cluster needs the environment that pvesm sets up, and "rbd map" prints a line of its own.
# shellcheck disable=SC2016
switch_volume='my ($verb, $volume) = @ARGV;
open my $result, ">&", STDOUT and open STDOUT, ">&", STDERR or die "$!\n";
PVE::RPCEnvironment->setup_default_cli_env();
my $config = PVE::Storage::config();
if ($verb eq "deactivate") { PVE::Storage::deactivate_volumes($config, [$volume]); exit }
PVE::Storage::activate_volumes($config, [$volume]);
print $result PVE::Storage::map_volume($config, $volume) // scalar PVE::Storage::path($config, $volume)'

# A second mount of a device shares the running container's view, and has none of the container's other mounts. The kernel refuses it unless
# both are writable or both are read-only, and mount prints that refusal on stdout.
# shellcheck disable=SC2016 # the variables of the shell in with_mount
mount_shared='mount "$1" /mnt >/dev/null 2>&1 || mount -o ro "$1" /mnt'

# Through a loop device of its own, this mount does not keep the container from starting. Proxmox VE would reuse any loop device of an image,
# and so start the container read-only. It does not recognise the image behind an overlay, which most file systems support.
# shellcheck disable=SC2016
mount_separately='source=$(realpath "$1")
if [ -f "$source" ] && cd "${source%/*}" && mount -t tmpfs none /mnt; then
  if mount -t overlay -o ro,xino=off,lowerdir=.:/mnt none /mnt 2>/dev/null; then source=/mnt/${source##*/}; else umount /mnt; fi
fi
mount -o loop,ro,norecovery "$source" /mnt'

# Arguments: a script that mounts $1 on /mnt, the device, and a command. Only that command sees the mount, and it ends with the command.
with_mount() {
  mount_script=$1
  shift
  unshare --mount --propagation slave sh -ec "$mount_script"'; mount -o remount,bind,ro /mnt; shift; "$@"' sh "$@"
}

# $1 a device or an image that is not mounted. vzdump replays the journal, and so finds files that a scan without writing cannot see.
require_clean() {
  dumpe2fs -h "$1" 2>/dev/null | grep -q '^Filesystem features:.* needs_recovery' || return 0
  echo 'the volume was not unmounted cleanly. Start the container, or run "pct fsck VMID --device KEY" for this volume' >&2
  return 1
}

# $1 a block device or an image. Prints the device through which its file system is mounted in any namespace.
find_mounted_device() {
  if [ -b "$1" ]; then devices=$1; else devices=$(losetup --noheadings --output NAME --associated "$1") || return; fi
  for device in $devices; do
    # shellcheck disable=SC2016
    perl -MFcntl -e 'exit(sysopen(F, $ARGV[0], O_RDONLY | O_EXCL) || !$!{EBUSY})' "$device" || continue
    echo "$device"
    break
  done
}

volume=$1
shift
path=$(pvesm path "$volume") || exit
is_activated=
if [ ! -e "$path" ]; then
  path=$(perl -MPVE::Storage -e "$switch_volume" activate "$volume") || exit
  is_activated=1
fi
[ ! -d "$path" ] || exec perl -e "$scan" "$path" "$@"

mounted=$(find_mounted_device "$path") || exit
if [ -n "$mounted" ]; then
  with_mount "$mount_shared" "$mounted" perl -e "$scan" /mnt "$@"
  exit
fi

require_clean "$path" && with_mount "$mount_separately" "$path" perl -e "$scan" /mnt "$@"
status=$?
[ -z "$is_activated" ] || perl -MPVE::Storage -e "$switch_volume" deactivate "$volume"
exit "$status"
