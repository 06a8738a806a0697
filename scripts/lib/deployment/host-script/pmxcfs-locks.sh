# The lock of a file below /etc/pve.
#
# Proxmox VE's own tools read such a file, work for as long as it takes, and write what they had read: "pvesm add" mounts the storage in between. So whatever
# is written without their lock may be gone afterwards. Read in pve-cluster 9.1.6 (PVE/Cluster.pm, cfs_lock): a lock is a folder that one program can make. It
# is asked for by the time 0 while somebody has it, and pmxcfs gives it up 120 s after it was made, so one that was killed keeps it no longer.

# $1 path: sets lock_name, which is empty for a file without a lock. pve-cluster 9.1.6 (cfs_lock_file), pve-ha-manager 5.2.0 (Config.pm) and pve-firewall (Firewall.pm).
find_cfs_lock_name() {
  lock_name=${1#/etc/pve/}
  case $lock_name in
  ha/*) lock_name=domain-ha ;;
  firewall/cluster.fw) lock_name=firewall-cluster ;;
  firewall/*.fw)
    lock_name=${lock_name%.fw}
    lock_name=firewall-vm-${lock_name#firewall/}
    ;;
  # Of a realm's password its tools change the realm, too.
  priv/realm/*) lock_name=file-domains_cfg ;;
  nodes/* | priv/*) lock_name= ;;
  *)
    lock_name=file-$lock_name
    while :; do
      case $lock_name in *[./]*) lock_name=${lock_name%%[./]*}_${lock_name#*[./]} ;; *) break ;; esac
    done
    ;;
  esac
}

# $1 path, $2 how often it is tried, a second apart. Fails where somebody else has the lock. Where pmxcfs lets nobody make one, it does not take the file either,
# and says why: so that is no matter of the lock.
try_cfs_lock() {
  find_cfs_lock_name "$1"
  [ -n "$lock_name" ] || return 0
  lock_folder=$R/etc/pve/priv/lock lock_tries=$2
  [ -d "$lock_folder" ] || mkdir "$lock_folder" 2>/dev/null
  while :; do
    case $(mkdir "$lock_folder/$lock_name" 2>&1) in
    '')
      shared_lock=$lock_folder/$lock_name
      return 0
      ;;
    *'File exists'*) ;;
    *) return 0 ;;
    esac
    lock_tries=$((lock_tries - 1))
    [ "$lock_tries" -gt 0 ] || return 1
    touch -d @0 "$lock_folder/$lock_name" 2>/dev/null
    sleep 1
  done
}

# $1 path. Whoever has the lock is waited for as long as Proxmox VE's own tools wait, or nearly: the timer of the step runs.
require_cfs_lock() {
  try_cfs_lock "$1" 8 || refuse held "somebody else is changing $1 right now, and has its lock, /etc/pve/priv/lock/$lock_name"
}

# $1 path, then what changes it. What is taken back waits for nobody for long: a quorum may hang on it.
with_cfs_lock() {
  lock_was=$shared_lock
  [ -n "$lock_was" ] || try_cfs_lock "$1" 2
  shift
  "$@"
  lock_ended=$?
  [ -n "$lock_was" ] || release_cfs_lock
  return "$lock_ended"
}

# $1 path, $2 what was done with it: somebody has written it since. What all nodes share others write at any moment: of that the deployer makes the new file once
# more, and tries again.
refuse_concurrent_write() {
  case $1 in /etc/pve/*) written_code=shared ;; *) written_code=changed ;; esac
  refuse "$written_code" "$1 changed since it was $2"
}

# A write below /etc/pve may hang for minutes. It has a lock of its own, so that nothing on disk waits for it.
lock_pmxcfs() {
  exec 8>"$S/lock.pmxcfs"
  flock -w "$1" 8
}
unlock_pmxcfs() { exec 8>&-; }

# $1 … a program that changes something below /etc/pve, where a write may hang.
change_pmxcfs() {
  timeout -k 2 30 "$@" 2>"$T/err" </dev/null || refuse pmxcfs "/etc/pve does not take it: $(print_excerpt "$T/err")"
}

# $1 tenths of a second, then a function and its words: carried out by a process of its own, for what is asked of pmxcfs may hang for
# minutes. Sets apart_said to what it printed; fails where that is not there in time.
run_in_background() {
  apart_number=$((apart_number + 1))
  apart_file=$G/pmxcfs.$own_pid.$apart_number
  apart_tries=$1
  shift
  rm -f "$apart_file"
  {
    unlock_rollback
    trap - EXIT
    "$@" >"$apart_file.tmp" 2>/dev/null
    mv -fT "$apart_file.tmp" "$apart_file"
  } </dev/null >/dev/null 2>&1 &
  until [ -e "$apart_file" ]; do
    [ "$apart_tries" -gt 0 ] || return 1
    apart_tries=$((apart_tries - 1))
    sleep 0.1
  done
  apart_said=$(cat "$apart_file")
  rm -f "$apart_file"
}
apart_number=0
