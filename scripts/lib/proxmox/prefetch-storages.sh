# Runs on a Proxmox VE node, and answers several queries about its storages in one process. It calls the same API handlers as pvesh (pve-storage 9.1.7), but
# loads only those of the storages.
#
# $1 node, $2 which volumes to list: those of a VMID, "all", "backups", "unshared-backups" or "none"; then the volume IDs of images. Prints a line for each
# query that succeeds: the path and options that pvesh would get, a tab, and the reply in JSON.

[ -f "${QUORATE_ROOT-}/usr/share/perl5/PVE/API2/Storage/Status.pm" ] || exit 0
# shellcheck disable=SC2016 # Perl's own variables
timeout -k 2 $((60 * ${timeout_factor:-1})) perl ${QUORATE_ROOT:+"-I$QUORATE_ROOT/usr/share/perl5"} -e '
  use strict;
  use PVE::API2::Storage::Status;
  use JSON;
  my ($node, $owner, @images) = @ARGV;
  exit if $node ne PVE::INotify::nodename();
  PVE::RPCEnvironment->setup_default_cli_env();
  $| = 1;
  sub answer {
    my ($query, $class, $method, %options) = @_;
    my $reply = eval { "PVE::API2::Storage::$class"->$method({ node => $node, %options }) } or return [];
    print "/nodes/$node/storage", "$query\t", JSON->new->ascii->encode($reply), "\n";
    return $reply;
  }
  sub mounts { open(my $file, "<", "$ENV{QUORATE_ROOT}/proc/mounts") or return ""; return join "", <$file> }
  my $mounts = mounts();
  my $storages = answer(" --enabled 1", "Status", "index", enabled => 1);
  # The call that mounts a share still reports it as inactive. The later reply counts.
  $storages = answer(" --enabled 1", "Status", "index", enabled => 1) if mounts() ne $mounts;
  exit if $owner eq "none";
  my ($option, %filter) = $owner eq "all" ? ("") : (" --vmid $owner", vmid => $owner);
  my @listed = grep { $_->{active} } @$storages;
  if ($owner =~ /backups$/) {
    ($option, %filter) = (" --content backup", content => "backup");
    @listed = grep { $_->{content} =~ /\bbackup\b/ && ($owner eq "backups" || !$_->{shared}) } @listed;
  }
  for my $id (map { $_->{storage} } @listed) {
    answer("/$id/content$option", "Content", "index", storage => $id, %filter);
  }
  for my $volume (@images) {
    my ($id) = split /:/, $volume;
    answer("/$id/content/$volume", "Content", "info", storage => $id, volume => $volume);
  }' -- "$@"
# The caller asks pvesh for what is missing, also after a timeout.
exit 0
