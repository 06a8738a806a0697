# Functions preloaded into a host's shell before it reads its input. They act like bin/sync, but avoid a process for each of several hundred calls.
sync() {
  for sync_file; do
    case $sync_file in -*) continue ;; esac
    [ -e "$sync_file" ] || {
      printf "sync: error opening '%s': No such file or directory\n" "$sync_file" >&2
      return 1
    }
  done
}
# Like bin/df, for the usual case of one file system.
df() {
  [ ! -e "$QUORATE_ROOT/run/sim/disks" ] || { command df "$@"; return; }
  if [ -e "$QUORATE_ROOT/run/sim/disk-full" ]; then set -- '20971520 0 100%'; else set -- '10485760 10485760 50%'; fi
  printf 'Filesystem 1024-blocks Used Available Capacity Mounted on\n/dev/sda1 20971520 %s /\n' "$1"
}
# pmxcfs decides which changes are allowed below /etc/pve. In a plain directory, root may change anything.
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
  # Touching a lock is only an unlock request.
  case " $*" in *" $QUORATE_ROOT/etc/pve/priv/lock/"*) [ ! -e "$QUORATE_ROOT/run/sim/pmxcfs" ] || return 0 ;; esac
  command touch "$@"
}
rm() { sim_may rm "$@" && command rm "$@"; }
