# The replication jobs of a guest.

# $1 "pve1,pve2~rate=10~schedule=*/5", or empty. Leaves one job from the guest's current node to each other listed node. Proxmox VE creates the replicas, and
# removes that of a deleted job. The replica of a disabled job is kept, because it may be the only copy of some data. "differing" in $1 means that the jobs had
# different settings, and nothing is changed then.
sync_replication_jobs() {
  case $1 in *differing) return 0 ;; esac
  replica_nodes=,${1%%~*},
  replica_rate=${1#*rate=}
  replica_rate=${replica_rate%%~*}
  replica_schedule=$(printf '%s' "${1#*schedule=}" | tr '~' ' ')
  job_number=0
  guest_jobs=
  [ ! -f "$R/etc/pve/replication.cfg" ] || guest_jobs=$(awk -v "guest=$guest_id" -v "node=$guest_node" '
    function told() { if (index(id, guest "-") == 1 && target != "") print id, (target == node && source != "" ? source : target), off }
    /^[a-z]+:/ { told(); id = $2; target = source = ""; off = 0 }
    $1 == "source" { source = $2 }
    $1 == "target" { target = $2 }
    $1 == "disable" { off = $2 == "0" ? 0 : 1 }
    END { told() }' "$R/etc/pve/replication.cfg" 2>"$T/err") || return 1
  while IFS=' ' read -r job_id job_target job_disabled; do
    [ -n "$job_id" ] || continue
    [ "${job_id#*-}" -lt "$job_number" ] || job_number=$((${job_id#*-} + 1))
    case $replica_nodes in
    *",$job_target,"*)
      replica_nodes=${replica_nodes%%",$job_target,"*},${replica_nodes#*",$job_target,"}
      if [ "$replica_rate" = all ]; then set -- --delete remove_job,rate; else set -- --rate "$replica_rate" --delete remove_job; fi
      call_replication_api set "/$job_id" --schedule "$replica_schedule" "$@" || return 1
      ;;
    *) call_replication_api delete "/$job_id" --keep "$job_disabled" || return 1 ;;
    esac
  done <<JOBS
$guest_jobs
JOBS
  set --
  [ "$replica_rate" = all ] || set -- --rate "$replica_rate"
  while [ -n "${replica_nodes#,}" ]; do
    replica_nodes=${replica_nodes#,}
    job_target=${replica_nodes%%,*}
    replica_nodes=${replica_nodes#"$job_target"}
    case $job_target in '' | "$guest_node") continue ;; esac
    call_replication_api create '' --id "$guest_id-$job_number" --type local --target "$job_target" --schedule "$replica_schedule" "$@" || return 1
    job_number=$((job_number + 1))
  done
}

call_replication_api() {
  replication_method=$1 replication_path=$2
  shift 2
  run_pve 30 pvesh "$replication_method" "/cluster/replication$replication_path" "$@" >/dev/null 2>"$T/err" </dev/null
}
