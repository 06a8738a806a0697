# A file takes the place of another one, which a person may be saving in this very moment.

# $1 a file beside its place, $2 the place, $3 where what stood there is kept until somebody has looked at it. The place is never empty.
swap_into_place() {
  if [ ! -e "$1" ]; then
    # Exchanged with others a moment ago.
    [ -e "$3" ]
  elif [ -e "$2" ]; then
    exchange_files "$1" "$3" "$2" || return 1
    # A link sees what is still being written, but not a file that an editor renames into the place right after it. Not every file system has links.
    [ ! -e "$1" ] || { { ln -T "$2" "$3" 2>/dev/null || cp -pT "$2" "$3"; } && mv -fT "$1" "$2"; }
  else
    mv -nT "$1" "$2" || return 1
    [ ! -e "$1" ] || {
      printf 'somebody made it at the same moment\n' >&2
      return 1
    }
  fi
}

# Words in threes: a new file, the name for what is kept, and the place. The new file gets that name, and then the two swap at once: renameat2(2) with
# RENAME_EXCHANGE, which mv has only since Debian 13. Every Debian has perl-base, and Proxmox VE makes this call by its number, too (PVE/Tools.pm). A file
# that cannot be swapped, as on ZFS before 2.2, is left as it was. The number goes by the processor that Perl's ELF header names: amd64 or arm64. Fails
# where it broke off.
exchange_files() {
  # shellcheck disable=SC2016
  perl -e 'open my $program, "<", $^X or exit;
read $program, my $elf, 20;
my $call = { "2 62" => 316, "2 183" => 276 }->{join " ", unpack "x4 C x13 v", $elf} or exit;
while (my ($new, $kept, $place) = splice @ARGV, 0, 3) {
  lstat($place) && -f _ && rename($new, $kept) or next;
  syscall($call, -100, $kept, -100, $place, 2) == 0 or rename($kept, $new) or die "$!\n";
}' -- "$@"
  case $? in 0 | 127) ;; *) return 1 ;; esac
}

# Where a step was killed before the two had swapped, what is kept is the new file, and nobody's edit: it only lies beside its place.
undo_half_exchange() {
  [ "$f_op" = put ] && [ "$f_hash" != "$f_expect" ] && has_hash "$was_temporary" "$f_hash" || return 0
  mv -fT "$was_temporary" "$lay_temporary"
}
