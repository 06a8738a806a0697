# The replication jobs of a guest.

# $1 "pve1,pve2~rate=10~schedule=*/5", or nothing: from where the guest is now to each other one of these. Proxmox VE makes the copies, and removes those of a job that
# leaves. What was no one thing before stays as it is now. Of a job that somebody has switched off the copy is kept: it may be all that is left of something.
sync_replication_jobs() {
  case $1 in *differing) return 0 ;; esac
  copy_nodes=,${1%%~*},
  copy_rate=${1#*rate=}
  copy_rate=${copy_rate%%~*}
  copy_schedule=$(printf '%s' "${1#*schedule=}" | tr '~' ' ')
  copy_number=0
  guest_jobs=
  [ ! -f "$R/etc/pve/replication.cfg" ] || guest_jobs=$(awk -v "guest=$guest_id" -v "node=$guest_node" '
    function told() { if (index(id, guest "-") == 1 && target != "") print id, (target == node && source != "" ? source : target), off }
    /^[a-z]+:/ { told(); id = $2; target = source = ""; off = 0 }
    $1 == "source" { source = $2 }
    $1 == "target" { target = $2 }
    $1 == "disable" { off = $2 == "0" ? 0 : 1 }
    END { told() }' "$R/etc/pve/replication.cfg" 2>"$T/err") || return 1
  while IFS=' ' read -r copy_id copy_to copy_off; do
    [ -n "$copy_id" ] || continue
    [ "${copy_id#*-}" -lt "$copy_number" ] || copy_number=$((${copy_id#*-} + 1))
    case $copy_nodes in
    *",$copy_to,"*)
      copy_nodes=${copy_nodes%%",$copy_to,"*},${copy_nodes#*",$copy_to,"}
      if [ "$copy_rate" = all ]; then set -- --delete remove_job,rate; else set -- --rate "$copy_rate" --delete remove_job; fi
      call_replication_api set "/$copy_id" --schedule "$copy_schedule" "$@" || return 1
      ;;
    *) call_replication_api delete "/$copy_id" --keep "$copy_off" || return 1 ;;
    esac
  done <<JOBS
$guest_jobs
JOBS
  set --
  [ "$copy_rate" = all ] || set -- --rate "$copy_rate"
  while [ -n "${copy_nodes#,}" ]; do
    copy_nodes=${copy_nodes#,}
    copy_to=${copy_nodes%%,*}
    copy_nodes=${copy_nodes#"$copy_to"}
    case $copy_to in '' | "$guest_node") continue ;; esac
    call_replication_api create '' --id "$guest_id-$copy_number" --type local --target "$copy_to" --schedule "$copy_schedule" "$@" || return 1
    copy_number=$((copy_number + 1))
  done
}

call_replication_api() {
  copy_call=$1 copy_path=$2
  shift 2
  run_pve 30 pvesh "$copy_call" "/cluster/replication$copy_path" "$@" >/dev/null 2>"$T/err" </dev/null
}
