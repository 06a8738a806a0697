# What a host's shell has at hand before it reads what it is sent: as bin/sync, without a program for each of many hundred calls.
sync() {
  for sync_file; do
    case $sync_file in -*) continue ;; esac
    [ -e "$sync_file" ] || {
      printf "sync: error opening '%s': No such file or directory\n" "$sync_file" >&2
      return 1
    }
  done
}
# A host has 10 GiB free, whatever this machine has.
df() { printf 'Filesystem 1024-blocks Used Available Capacity Mounted on\n/dev/sda1 20971520 10485760 10485760 50%% /\n'; }
# pmxcfs decides what may be changed below /etc/pve; root may do everything in a plain folder.
sim_may() {
  case " $*" in *" $QUORATE_ROOT/etc/pve/"*) ;; *) return 0 ;; esac
  [ ! -e "$QUORATE_ROOT/run/sim/pmxcfs" ] || pmxcfs may "$@"
}
mkdir() { sim_may mkdir "$@" && command mkdir "$@"; }
rmdir() { sim_may rmdir "$@" && command rmdir "$@"; }
mv() { sim_may mv "$@" && command mv "$@"; }
cp() { sim_may cp "$@" && command cp "$@"; }
touch() {
  sim_may touch "$@" || return
  # A lock is only asked for by its time.
  case " $*" in *" $QUORATE_ROOT/etc/pve/priv/lock/"*) [ ! -e "$QUORATE_ROOT/run/sim/pmxcfs" ] || return 0 ;; esac
  command touch "$@"
}
rm() { sim_may rm "$@" && command rm "$@"; }
