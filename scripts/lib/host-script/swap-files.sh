# Replaces a file without losing an edit that a user saves at the same moment.

# $1 temporary file, $2 target, $3 where the replaced file is kept until it has been checked. An existing target is never missing in between.
swap_into_place() {
  if [ ! -e "$1" ]; then
    # It was already swapped as part of a batch.
    [ -e "$3" ]
  elif [ -e "$2" ]; then
    exchange_files "$1" "$3" "$2" || return 1
    # Fallback without the swap. A hard link keeps a write in progress, but not a file that an editor renames into place right afterwards. Not every file system
    # has hard links.
    [ ! -e "$1" ] || { { ln -T "$2" "$3" 2>/dev/null || cp -pT "$2" "$3"; } && mv -fT "$1" "$2"; }
  else
    mv -nT "$1" "$2" || return 1
    [ ! -e "$1" ] || {
      printf 'another process created the file at the same time\n' >&2
      return 1
    }
  fi
}

# Arguments in threes: new file, name for the replaced file, target. Renames the new file to the second name, and then swaps it with the target atomically. That
# is renameat2(2) with RENAME_EXCHANGE, which mv has only since Debian 13. Every Debian has perl-base, and Proxmox VE also makes this system call by number
# (PVE/Tools.pm). The number depends on the architecture in Perl's ELF header: amd64 or arm64. A file that cannot be swapped, as on ZFS before 2.2, is left as
# it was. Fails if it was interrupted.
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

# If a step was killed between the rename and the swap, replaced_temp holds the new file and not a user's edit. It gets its temporary name back.
undo_half_exchange() {
  [ "$f_op" = put ] && [ "$f_hash" != "$f_expect" ] && has_hash "$replaced_temp" "$f_hash" || return 0
  mv -fT "$replaced_temp" "$new_temp"
}
