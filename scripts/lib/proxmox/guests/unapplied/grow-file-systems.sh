# Grows the file systems of a container to the size of their volumes, and then removes the record of that.
#
#   RECORD VMID VOLUME …
#
# No command of Proxmox VE activates a volume, so this uses its Perl modules (pve-container 6.1.10, pve-storage 9.1.7). Their lock keeps the container from
# starting or stopping meanwhile.

set -eu
record=${QUORATE_ROOT-}$1
shift

# shellcheck disable=SC2016 # Perl's own variables
perl -e 'use strict; use PVE::LXC; use PVE::RPCEnvironment; use PVE::Storage;
my ($vmid, @volumes) = @ARGV;
PVE::RPCEnvironment->setup_default_cli_env();
my $storages = PVE::Storage::config();

sub grow_unmounted {
  my ($path) = @_;
  # 1 means that errors were corrected.
  system("e2fsck", "-f", "-p", $path);
  die "e2fsck cannot repair $path without asking\n" if $? != 0 && $? != 1 << 8;
  system("resize2fs", $path) == 0 or die "resize2fs failed\n";
}

sub grow_mounted {
  my ($device) = @_;
  if (-f $device) {
    open(my $list, "-|", "losetup", "--noheadings", "--output", "NAME", "--associated", $device) or die "losetup: $!\n";
    my @loops = map { split } <$list>;
    die "$device is attached to " . @loops . " loop devices instead of one\n" if @loops != 1;
    ($device) = @loops;
    system("losetup", "--set-capacity", $device) == 0 or die "losetup failed\n";
  }
  # resize2fs must see a mount of the device, and only the container has one.
  system("unshare", "--mount", "sh", "-c", q{mount "$1" /mnt && resize2fs "$1"}, "sh", $device) == 0 or die "resize2fs failed\n";
}

PVE::LXC::Config->lock_config($vmid, sub {
  PVE::LXC::Config->check_lock(PVE::LXC::Config->load_config($vmid));
  my $is_running = PVE::LXC::check_running($vmid);
  PVE::Storage::activate_volumes($storages, \@volumes);
  for my $volume (@volumes) {
    my $path = PVE::Storage::map_volume($storages, $volume) // PVE::Storage::path($storages, $volume);
    eval { $is_running ? grow_mounted($path) : grow_unmounted($path) };
    my $error = $@;
    PVE::Storage::unmap_volume($storages, $volume) if !$is_running;
    die $error if $error;
  }
});' "$@"

rm -f "$record"
