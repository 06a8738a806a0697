# A file takes the place of another one, which a person may be saving in this very moment.

# $1 a file beside its place, $2 the place, $3 where what stood there is kept until somebody has looked at it. The place is never empty.
take_place() {
  if [ -e "$2" ]; then
    perl -e "$exchange" -- "$1" "$3" "$2"
    place_ended=$?
    case $place_ended in 9 | 127) ;; *) return "$place_ended" ;; esac
    # A link sees what is still being written, but not a file that an editor renames into the place right after it. Not every file system has links.
    { ln -T "$2" "$3" 2>/dev/null || cp -pT "$2" "$3"; } && mv -fT "$1" "$2"
  else
    mv -nT "$1" "$2" || return 1
    [ ! -e "$1" ] || {
      printf 'somebody made it at the same moment\n' >&2
      return 1
    }
  fi
}

# The new file gets the name of what is kept, and then the two swap names at once: renameat2(2) with RENAME_EXCHANGE, which mv has only since Debian 13. Every
# Debian has perl-base, and Proxmox VE calls it this way itself (PVE/Tools.pm). 9: nothing was done, as on ZFS before 2.2.
# shellcheck disable=SC2016
exchange='use Config;
my ($new, $kept, $place) = @ARGV;
my $call = { x86_64 => 316, aarch64 => 276 }->{$Config{archname} =~ s/-linux-gnu-.*//r};
$call && lstat($place) && -f _ && rename($new, $kept) or exit 9;
syscall($call, -100, $kept, -100, $place, 2) == 0 and exit;
rename($kept, $new) and exit 9;
print STDERR "$!\n";
exit 1'

# Where a step was killed before the two had swapped, what is kept is the new file, and nobody's edit: it only lies beside its place.
undo_half_exchange() {
  [ "$f_op" = put ] && [ "$f_hash" != "$f_expect" ] && holds "$was_temporary" "$f_hash" || return 0
  mv -fT "$was_temporary" "$lay_temporary"
}
