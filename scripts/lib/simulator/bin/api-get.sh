#!/bin/sh
# Simulates pvesh get PATH [--OPTION VALUE …] from /etc/pve and from what the pct and qm test doubles have created. The real responses are in test/proxmox/contract.
# $1 is the API path. node_root is the directory of the node named in the path.
set -u
# shellcheck source=storages.sh
. "${0%/*}/storages.sh"
pve=${QUORATE_ROOT-}/etc/pve
root=${node_root-}
path=$1 vmid='' content='' task_type='' limit=50
shift
while [ $# -ge 2 ]; do
  case $1 in --vmid) vmid=$2 ;; --content) content=$2 ;; --typefilter) task_type=$2 ;; --limit) limit=$2 ;; esac
  shift 2
done
node=${path#/nodes/}
node=${node%%/*}

die() {
  printf '%s\n' "$1" >&2
  exit 255
}

# Joins the input lines into a JSON array.
json_list() { awk '{ all = all (NR > 1 ? "," : "") $0 } END { print "[" all "]" }'; }

# $1 is a file below /etc/pve, which need not exist.
show() { [ ! -f "$pve/$1" ] || cat "$pve/$1"; }

storages() { print_storages "$root" "$node"; }

# $1 is the storage. If run/sim/offline-STORAGE has a line, such as a fingerprint, the storage is online once storage.cfg or its password has that text.
is_offline() {
  [ -e "$root/run/sim/offline-$1" ] && ! grep -qsFf "$root/run/sim/offline-$1" "$pve/storage.cfg" "$pve/priv/storage/$1.pw"
}

list_storages() {
  storages | while read -r id type has shared; do
    if is_offline "$id"; then active=0; else active=1; fi
    case $has in *"$content"*)
      printf '{"active":%s,"avail":68719476736,"content":"%s","enabled":1,"shared":%s,"storage":"%s","total":137438953472,"type":"%s"}\n' "$active" "$has" "$shared" "$id" "$type"
      ;;
    esac
  done
}

# $1 is the storage. A shared one has the backups of all nodes.
list_backups() {
  for file in "${root%/*}"/*/run/backups/"$1".vzdump-*-"${vmid:+$vmid-}"*; do
    [ -f "$file" ] || continue
    case $file in "$root"/*) ;; *) storages | grep -q "^$1 .* 1\$" || continue ;; esac
    name=${file##*/"$1".}
    owner=${name#vzdump-*-}
    flags=
    [ ! -e "${file%/*/*}/protected/${file##*/}" ] || flags='"protected":1,'
    key=${file%/*/*}/encrypted/${file##*/}
    [ ! -e "$key" ] || flags="\"encrypted\":\"$(cat "$key")\",$flags"
    printf '{"content":"backup","ctime":%s,%s"size":%s,"vmid":%s,"volid":"%s:backup/%s"}\n' "$(date -r "$file" +%s)" "$flags" "$(wc -c <"$file")" "${owner%%-*}" "$1" "$name"
  done
}

# $1 is the storage. Importable images are listed for every VMID.
list_content() {
  case $content in '' | backup) list_backups "$1" ;; esac
  [ "$content" != backup ] || return 0
  for file in "$root/run/volumes/$1.vm-${vmid:+$vmid-}"*; do
    owner=${file##*.vm-}
    [ ! -f "$file" ] || printf '{"content":"images","vmid":%s,"volid":"%s:vm-%s"}\n' "${owner%%-*}" "$1" "$owner"
  done
  [ "$1" = local ] || return 0
  list_files import import
  [ -n "$vmid" ] || { list_files iso template/iso && list_files vztmpl template/cache; }
}

# $1 is the content type, $2 its folder.
list_files() {
  for file in "$root/var/lib/vz/$2"/*; do
    [ ! -f "$file" ] || printf '{"content":"%s","volid":"local:%s/%s"}\n' "$1" "$1" "${file##*/}"
  done
}

# $1 is the node's directory, $2 the VMID. The cluster's list has QEMU's run state; see new-guests.sh.
status_of() {
  if [ -e "$1/run/guests/$2" ]; then status=running; else status=stopped; fi
  run_state=$status
  [ $status = stopped ] || [ ! -f "$1/run/sim/halted-$2" ] || read -r run_state <"$1/run/sim/halted-$2"
}

list_guests() {
  for file in "$pve"/nodes/*/lxc/*.conf "$pve"/nodes/*/qemu-server/*.conf; do
    [ -f "$file" ] || continue
    home=${file%/*/*} id=${file##*/}
    case $file in */lxc/*) type=lxc ;; *) type=qemu ;; esac
    status_of "${root%/*}/${home##*/}" "${id%.conf}"
    ha=$(show ha/resources.cfg | awk -v "id=${id%.conf}" '
      /^[a-z]/ { is_own = $2 == id; if (is_own) state = "started" }
      is_own && $1 == "state" { state = $2 }
      END { if (state != "") printf "\"hastate\":\"%s\",", state }')
    awk -v "fields=$ha\"node\":\"${home##*/}\",\"status\":\"$run_state\",\"type\":\"$type\",\"vmid\":${id%.conf}" '
      BEGIN { memory = 512 }
      /^\[/ { exit }
      $1 == "memory:" { memory = $2 }
      $1 == "lock:" || $1 == "tags:" { fields = fields ",\"" substr($1, 1, 4) "\":\"" $2 "\"" }
      END { printf "{\"maxmem\":%.0f,%s}\n", memory * 1048576, fields }' "$file"
  done
}

# Every job has just run, or at the time in run/sim/last-sync, and fails only with run/sim/fails-to-replicate. migration.sh describes run/sim/replicating.
list_jobs() {
  failures=0 pid='' left=0 synced=
  [ ! -s "$root/run/sim/last-sync" ] || read -r synced <"$root/run/sim/last-sync"
  [ ! -e "$root/run/sim/fails-to-replicate" ] || failures=1
  [ ! -s "$root/run/sim/replicating" ] || read -r left <"$root/run/sim/replicating"
  [ "$left" -eq 0 ] || { pid=',"pid":1000' && echo $((left - 1)) >"$root/run/sim/replicating"; }
  show replication.cfg | awk '/^[a-z]+:/ { id = $2 } $1 == "target" { print id, $2 }' | while read -r id target; do
    [ -f "$pve/nodes/$node/lxc/${id%-*}.conf" ] || [ -f "$pve/nodes/$node/qemu-server/${id%-*}.conf" ] || continue
    printf '{"fail_count":%s,"guest":%s,"id":"%s","last_sync":%s%s,"target":"%s"}\n' "$failures" "${id%-*}" "$id" "${synced:-$(date +%s)}" "$pid" "$target"
  done
}

# Only migrations are recorded, and starts for a query of their type. The newest comes first.
list_tasks() {
  case $task_type in *start)
    grep -nsx "$vmid" "$root/run/sim/starts" | tac | head -n "$limit" |
      sed "s/\\(.*\\):.*/{\"id\":\"$vmid\",\"status\":\"OK\",\"type\":\"$task_type\",\"upid\":\"UPID:$node:\\1:\"}/"
    return
    ;;
  esac
  [ ! -f "$root/run/sim/tasks" ] || awk -v "node=$node" -v "vmid=$vmid" -v "type=$task_type" '
    $1 == vmid && (type == "" || $2 == type) {
      printf "{\"id\":\"%s\",\"status\":\"%s\",\"type\":\"%s\",\"upid\":\"UPID:%s:%08X:\"}\n", $1, substr($0, length($1 $2) + 3), $2, node, NR
    }' "$root/run/sim/tasks" | tac | head -n "$limit"
}

list_backup_jobs() {
  show jobs.cfg | awk '
    function end_job() { if (job != "") print "{" job "}"; job = "" }
    /^[a-z]/ { end_job(); if ($1 == "vzdump:") job = "\"id\":\"" $2 "\"" }
    job != "" && $1 ~ /^(all|enabled|exclude|node|pool|storage|vmid)$/ { job = job ",\"" $1 "\":" ($1 ~ /^(all|enabled)$/ ? $2 : "\"" $2 "\"") }
    END { end_job() }'
}

case $path in
/nodes/*/storage) list_storages | json_list ;;
/nodes/*/storage/*/content)
  storage=${path%/content}
  storage=${storage##*/}
  storages | grep -q "^$storage " || die "storage '$storage' does not exist"
  ! is_offline "$storage" || die "unable to activate storage '$storage'"
  list_content "$storage" | json_list
  ;;
# Every file has the minimum disk size. A rehearsal cannot know the real nodes' files, so it has them all.
/nodes/*/storage/*/content/*:*/*)
  [ -z "$root" ] || has_file "$root" "${path#*/content/}" || die "volume_size_info on '${path#*/content/}' failed - no format"
  echo '{"size":1073741824}'
  ;;
/nodes/*/status/current)
  id=${path%/status/current}
  status_of "$root" "${id##*/}"
  case $path in */qemu/*) more=",\"qmpstatus\":\"$run_state\"" ;; *) more= ;; esac
  printf '{"mem":0%s,"status":"%s"}\n' "$more" "$status"
  ;;
/nodes/*/lxc/*/config | /nodes/*/qemu/*/config)
  file=$(echo "${path#/}" | sed 's,/qemu/,/qemu-server/,;s,/config$,.conf,')
  [ -f "$pve/$file" ] || die "Configuration file '$file' does not exist"
  printf '{%s}\n' "$(sed -n '/^\[/q;s/["\\]/\\&/g;s/^\([a-z0-9_-]*\): *\(.*\)/"\1":"\2"/p' "$pve/$file" | paste -s -d ,)"
  ;;
/nodes/*/replication) list_jobs | json_list ;;
/nodes/*/tasks) list_tasks | json_list ;;
"/nodes/$node/status") echo '{"memory":{"total":68719476736,"used":4294967296}}' ;;
/cluster/backup) list_backup_jobs | json_list ;;
/cluster/resources) list_guests | json_list ;;
/cluster/options) printf '{%s}\n' "$(show datacenter.cfg | sed -n 's/^bwlimit: *\(.*\)/"bwlimit":"\1"/p')" ;;
*) die "pvesh get $path is not implemented by this test double" ;;
esac
