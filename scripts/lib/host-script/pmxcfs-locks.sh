# Locks and timeouts for files below /etc/pve.
#
# Proxmox VE's tools read such a file, do their work, and then write back a modified version of what they read. "pvesm add" even mounts the storage in between.
# So a change made without their lock may be lost. In pve-cluster 9.1.6 (PVE/Cluster.pm, cfs_lock), a lock is a directory that only one process can create. A
# waiting process requests it by setting its mtime to 0. pmxcfs releases it 120 s after its creation, so a killed holder cannot keep it.

# $1 path. Sets lock_name, which is empty for a file without a lock. Based on pve-cluster 9.1.6 (cfs_lock_file), pve-ha-manager 5.2.0 (Config.pm) and
# pve-firewall (Firewall.pm).
find_cfs_lock_name() {
  lock_name=${1#/etc/pve/}
  case $lock_name in
  ha/*) lock_name=domain-ha ;;
  firewall/cluster.fw) lock_name=firewall-cluster ;;
  firewall/*.fw)
    lock_name=${lock_name%.fw}
    lock_name=firewall-vm-${lock_name#firewall/}
    ;;
  # Proxmox VE changes a realm's password together with the realm.
  priv/realm/*) lock_name=file-domains_cfg ;;
  priv/token.cfg) lock_name=file-priv_token_cfg ;;
  priv/shadow.cfg) lock_name=file-priv_shadow_cfg ;;
  priv/tfa.cfg) lock_name=file-priv_tfa_cfg ;;
  nodes/* | priv/*) lock_name= ;;
  *)
    lock_name=file-$lock_name
    while :; do
      case $lock_name in *[./]*) lock_name=${lock_name%%[./]*}_${lock_name#*[./]} ;; *) break ;; esac
    done
    ;;
  esac
}

# $1 path, $2 number of attempts, a second apart. Fails only if another process holds the lock. If pmxcfs refuses the lock for another reason, it also refuses
# the write, and that error says why.
try_cfs_lock() {
  find_cfs_lock_name "$1"
  [ -n "$lock_name" ] || return 0
  lock_folder=$R/etc/pve/priv/lock lock_tries=$2
  [ -d "$lock_folder" ] || mkdir "$lock_folder" 2>/dev/null
  while :; do
    case $(mkdir "$lock_folder/$lock_name" 2>&1) in
    '')
      held_cfs_lock=$lock_folder/$lock_name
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

# $1 path. Waits almost as long as Proxmox VE's own tools do, but no longer, because the rollback timer is running.
require_cfs_lock() {
  try_cfs_lock "$1" 8 || refuse held "another process is changing $1 and holds the lock /etc/pve/priv/lock/$lock_name"
}

# $1 path, then a command that changes it. The command runs even if the lock stays taken, because the quorum may depend on a prompt rollback.
with_cfs_lock() {
  outer_lock=$held_cfs_lock
  [ -n "$outer_lock" ] || try_cfs_lock "$1" 2
  shift
  "$@"
  command_exit=$?
  [ -n "$outer_lock" ] || release_cfs_lock
  return "$command_exit"
}

# $1 path that another writer has changed, $2 since when: inspected or staged. That is normal in /etc/pve, so the code "shared" makes the deployer rebuild the
# file and retry.
refuse_concurrent_write() {
  case $1 in /etc/pve/*) written_code=shared ;; *) written_code=changed ;; esac
  refuse "$written_code" "$1 changed since it was $2"
}

# $1 timeout in seconds. A write below /etc/pve may hang for minutes. It has its own lock, so that it does not block changes on disk.
lock_pmxcfs() {
  exec 8>"$S/lock.pmxcfs"
  flock -w "$1" 8
}
unlock_pmxcfs() { exec 8>&-; }

# $1 … a command that changes something below /etc/pve. It gets a timeout, because a write there may hang. It must end before pmxcfs releases the lock.
change_pmxcfs() {
  timeout -k 2 $((timeout_factor < 4 ? 30 * timeout_factor : 110)) "$@" 2>"$T/err" </dev/null || refuse pmxcfs "/etc/pve rejected the write: $(print_excerpt "$T/err")"
}

# $1 timeout in tenths of a second, then a function and its arguments. Runs it in a subprocess, because an access to pmxcfs may hang for minutes. Sets
# background_output. Fails on timeout.
run_in_background() {
  background_number=$((background_number + 1))
  background_file=$G/pmxcfs.$own_pid.$background_number
  background_tries=$1
  shift
  rm -f "$background_file"
  {
    unlock_rollback
    trap - EXIT
    "$@" >"$background_file.tmp" 2>/dev/null
    mv -fT "$background_file.tmp" "$background_file"
  } </dev/null >/dev/null 2>&1 &
  until [ -e "$background_file" ]; do
    [ "$background_tries" -gt 0 ] || return 1
    background_tries=$((background_tries - 1))
    sleep 0.1
  done
  background_output=$(cat "$background_file")
  rm -f "$background_file"
}
background_number=0
