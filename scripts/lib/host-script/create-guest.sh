# Creates guests on a Proxmox VE node.
#
# Each guest has a marker, /etc/pve/quorate/guests/VMID, which all nodes see. It says "making NAME" until the first start, "made NAME" after that, and "stopped
# NAME" if a run rolled back everything that it had deployed to the guest. So a destroyed guest is never mistaken for one that is yet to be created.
# It says "released NAME" once the guest has left the lab, which then does not miss it.
#
# Creation takes minutes, and a half-created guest must not be removed. So it runs as a background job. Based on pve-container
# 6.1.10, qemu-server 9.2.6 and pve-manager 9.2.11 (CLI/pveam.pm).

# $1 VMID, $2 making, made, stopped or released, $3 name.
write_guest_marker() { write_cluster_record "guests/$1" "$2 $3"; }

# $1 VMID. Starts the creation. Input:
#   script SCRIPT          this script in base64
#   tool pct|qm
#   unmanaged              if quorate does not log in to the new guest
#   user NAME              a user of the node whose SSH keys the guest accepts, besides root's
#   download ARGUMENT …    for provide_download
#   source ARGUMENT …      for check_clone_source
#   name NAME              writes the marker
#   clone VMID STORAGE
#   configure OPTION …     for configure_clone
#   template NAME STORAGE  if one is needed
#   run ARGUMENT …         each command, in order
#   idmap VALUE …          for apply_id_map
#   set LINE …             for apply_settings
verb_make() {
  check_fence
  case $1 in '' | *[!0-9]*) refuse input 'invalid VMID' ;; esac
  IFS=$TAB read -r _ create_script
  read_creation_status "$1"
  if [ "$creation_status" != running ]; then
    remember_creation_plan "$1"
    ensure_state_dir
    # It gets its own copy of the script, because steps may write theirs at the same time.
    { mkdir -p "$S/making" && printf '%s' "$create_script" | base64 -d | write_atomically "$S/making/$1.sh"; } || refuse state 'cannot write to /var/lib/quorate'
    { write_atomically "$S/making/$1.plan" && write_line_atomically "$S/making/$1" begun; } || refuse state 'cannot record the start of the task'
    start_job "quorate-make-$1" "$S/making/$1" '' "$S/making/$1.sh" making "$1"
  fi
  record making
}

# The job. $1 VMID.
verb_making() {
  # See with_usual_umask. quorate's own files stay private, because only root can enter their folder.
  (umask 022 && create_guest "$1") >"$S/making/$1.log" 2>&1 </dev/null
  write_line_atomically "$S/making/$1" "$?"
}

create_guest() {
  create_id=$1 create_name='' create_tool=pct create_template='' guest_exists=no create_is_managed=yes downloaded_volume='' create_user=''
  clone_marker=$R/etc/pve/quorate/guests/$1.clone clone_is_configured=no creation_files=$S/making/$1
  cd "$R/" || return
  find_guest_by_vmid "$1"
  # An existing guest is never created again. If it has no marker, another user has taken the VMID.
  if [ "$guest_owner" != - ]; then
    guest_exists=yes
    [ -f "$R/etc/pve/quorate/guests/$1" ] || {
      echo "another guest with VMID $1 was created on $guest_owner in the meantime"
      return 1
    }
  fi
  [ "$guest_exists" = no ] || create_addresses=$(print_cloud_init_network)
  # pvesh runs ssh for another node, which would read the rest of the plan.
  while IFS= read -r create_line; do with_fields "$create_line" run_creation_line </dev/null || return; done <"$creation_files.plan"
  if [ -f "$clone_marker" ] && [ "$clone_is_configured" = no ]; then
    echo "the guest is an unfinished clone that still has its template's addresses: write  clone: $(cat "$clone_marker")  under \"create\" again"
    return 1
  fi
  # Each call of pct or qm takes a second, and a guest that was just created is known to be stopped.
  create_guest_status=stopped
  [ "$guest_exists" = no ] || create_guest_status=$("$create_tool" status "$create_id")
  [ "$guest_exists:$create_is_managed" != yes:yes ] || prepare_corrected_start || return
  case $create_guest_status in *stopped*) "$create_tool" start "$create_id" || return ;; esac
  finish_clone || return
  case $create_tool:$create_is_managed in
  pct:yes)
    find_guest_by_vmid "$create_id"
    sync_container_mtu "$create_id" "$guest_at" running || return
    ;;
  qm:yes) capture_host_keys "$create_id" ;;
  esac
  write_guest_marker "$create_id" made "$create_name"
}

# An earlier attempt may have started the guest with settings that have been corrected since.
prepare_corrected_start() {
  find_guest_by_vmid "$create_id"
  # cloud-init generates new host keys, and prints them at the next start.
  [ "$(print_cloud_init_network)" = "$create_addresses" ] || rm -f "$R/etc/pve/quorate/guests/$create_id.keys"
  case $create_guest_status in *running*) has_pending_changes || return 0 ;; *) return 0 ;; esac
  "$create_tool" shutdown "$create_id" --timeout $((60 * timeout_factor)) --forceStop 1 && create_guest_status=stopped
}

print_cloud_init_network() { sed -En '/^\[/q; /^(ipconfig[0-9]+|nameserver|searchdomain):/p' "$guest_at"; }

# $1 … the fields of one input line of verb_make.
run_creation_line() {
  create_word=$1
  shift
  case $create_word in
  name)
    create_name=$1
    [ "$guest_exists" = yes ] || claim_vmid || return
    write_guest_marker "$create_id" making "$create_name"
    ;;
  tool) create_tool=$1 ;;
  user) create_user=$1 ;;
  unmanaged) create_is_managed=no ;;
  download) [ "$guest_exists" = yes ] || provide_download "$@" ;;
  source) [ "$guest_exists" = yes ] || check_clone_source "$@" ;;
  clone) [ "$guest_exists" = yes ] || clone_template "$@" ;;
  configure) configure_clone "$@" ;;
  template) [ "$guest_exists" = yes ] || find_template "$@" ;;
  run) [ "$guest_exists" = yes ] || run_with_placeholders "$@" ;;
  idmap) apply_id_map "$@" ;;
  set) rm -f "$creation_files.unmapped" && apply_settings "$@" ;;
  esac
}

# Checks the VMID again, because a download takes minutes, and removes what an earlier guest with this VMID left.
claim_vmid() {
  find_guest_by_vmid "$create_id"
  [ "$guest_owner" = - ] || {
    echo "another guest with VMID $create_id was created on $guest_owner in the meantime"
    return 1
  }
  rm -f "$clone_marker" "${clone_marker%.clone}.keys" "$R/etc/pve/quorate/volumes/$create_id" "$S/making/$create_id.earlier" && : >"$creation_files.unmapped"
}

# $1 … a command. Replaces "{template}" and "{download}" with their volumes, and "{keys}" with a file of SSH keys.
run_with_placeholders() {
  for create_word; do
    shift
    case $create_word in
    '{template}') create_word=$create_template ;;
    '{download}',* | *'import-from={download}') create_word=${create_word%%'{download}'*}$downloaded_volume${create_word#*'{download}'} ;;
    '{keys}')
      write_authorized_keys || return
      create_word=$create_keys
      ;;
    esac
    set -- "$@" "$create_word"
  done
  "$@"
}

# Sets create_keys. The guest accepts the same keys as root and create_user on this node. pct rejects comment lines.
write_authorized_keys() {
  create_keys=$S/making/$create_id.keys
  set -- "$R/root/.ssh/authorized_keys"
  if [ -n "$create_user" ]; then
    create_home=$(getent passwd "$create_user" | cut -d : -f 6)
    set -- "$@" "$R${create_home:-/home/$create_user}/.ssh/authorized_keys"
  fi
  grep -hsv '^[[:space:]]*\(#\|$\)' "$@" >"$create_keys"
  [ ! -s "$create_keys" ] || return 0
  echo "${create_user:-root} has no authorized SSH keys on this node, so the guest would have no SSH access"
  return 1
}

# $1 a template's name without its version, or a volume on a storage; $2 the storage to download it to. Sets create_template.
find_template() {
  case $1 in *:*)
    create_template=$1
    return
    ;;
  esac
  create_template=$(list_template_files "$2" | print_newest_template "$1" 1)
  [ -n "$create_template" ] || create_template=$(pveam list "$2" | print_newest_template "$1" 1)
  [ -z "$create_template" ] || return 0
  # "pveam update" and "pveam download" exit 0 if they fail, so their output stays in the log and their result is checked.
  pveam update || return
  offered_templates=$(pveam available --section system)
  template_file=$(printf '%s\n' "$offered_templates" | print_newest_template "$1" 2)
  [ -n "$template_file" ] || {
    similar_templates=$(printf '%s\n' "$offered_templates" | awk -v "name=$1" '
      { sub(/_.*/, "", $2) }
      substr($2, 1, 3) == substr(name, 1, 3) && !seen[$2]++ { printf "%s%s", count++ ? ", " : "; it offers ", $2 }')
    echo "Proxmox VE offers no template $1 (pveam available --section system)$similar_templates"
    return 1
  }
  pveam download "$2" "$template_file" || return
  create_template=$(pveam list "$2" | print_newest_template "$1" 1)
  [ -n "$create_template" ] || {
    echo "the template $template_file was not downloaded to $2"
    return 1
  }
}

# $1 storage. Prints the volume IDs of its templates, if find_storage_folder knows their folder. An unfinished download has another extension.
list_template_files() {
  find_storage_folder "$1" vztmpl || return 0
  set +f
  for template_file in "$storage_folder"/*; do
    case $template_file in *.tar | *.tar.gz | *.tar.xz | *.tar.zst | *.tar.bz2) [ ! -f "$template_file" ] || echo "$1:vztmpl/${template_file##*/}" ;; esac
  done
  set -f
}

# $1 a template's name without its version, $2 the column of the input that names the file. Prints the newest one for this node's architecture.
print_newest_template() {
  awk -v "name=$1_" -v "column=$2" -v "end=_$(dpkg --print-architecture).tar" '
    { file = $column; sub(/.*\//, "", file) }
    index(file, name) == 1 && index(file, end) > 0 { print $column }' | sort -V | tail -n 1
}

# $1 VMID of a VM that has just been started. cloud-init prints the host keys on the console once, after it has run the vendor data.
# socat does not end by itself, and a pipe would hold its output back.
capture_host_keys() {
  host_keys_file=$R/etc/pve/quorate/guests/$1.keys console_log=$S/making/$1.console
  [ ! -f "$host_keys_file" ] || return 0
  find_guest_by_vmid "$1"
  console_seconds=600
  [ -z "$(print_guest_value cicustom)" ] || console_seconds=1500
  timeout $((console_seconds * timeout_factor)) socat -u "UNIX-CONNECT:/var/run/qemu-server/$1.serial0" - >"$console_log" 2>/dev/null </dev/null &
  console_pid=$! console_polls=0
  while kill -0 "$console_pid" 2>/dev/null && ! grep -qa 'END SSH HOST KEY KEYS' "$console_log"; do
    console_polls=$((console_polls + 1))
    # A guest agent can be asked for the keys at any time.
    if [ $((console_polls % 150)) -eq 0 ] && run_pve 30 qm agent "$1" ping >/dev/null 2>&1; then break; fi
    sleep 0.2
  done
  kill "$console_pid" 2>/dev/null
  tr -d '\r' <"$console_log" |
    awk '/BEGIN SSH HOST KEY KEYS/ { on = 1; next } /END SSH HOST KEY KEYS/ { exit } on && /^(ssh|ecdsa)-/ { print $1, $2 }' >"$S/making/$1.heard"
  # A VM that uses DHCP is reached at these addresses until it has a guest agent. A row is "ci-info: | eth0 | True | IP | MASK | global | MAC |".
  awk -F ' *[|] *' '/ci-info: / && $3 == "True" && $6 == "global" { print $4, $7 }' "$console_log" >"$S/making/$1.addresses"
  find_guest_by_vmid "$1"
  ! grep -qs 'ip=dhcp' "$guest_at" || timeout -k 2 $((30 * timeout_factor)) cp "$S/making/$1.addresses" "${host_keys_file%.keys}.addresses" </dev/null
  rm -f "$console_log"
  [ ! -s "$S/making/$1.heard" ] || timeout -k 2 $((30 * timeout_factor)) cp "$S/making/$1.heard" "$host_keys_file" </dev/null
}

# $1 VMID. Reports the status of the creation, its last output, and after a failure what exists of the guest.
verb_made() {
  read_creation_status "$1"
  creation_log=$S/making/$1.log
  [ "$creation_status" != running ] || [ ! -f "$S/making/$1.download" ] || creation_log=$S/making/$1.download
  record making "$creation_status" "$(print_job_output "$creation_log")"
  [ "$creation_status" = running ] || report_pve_warnings "$1" "$creation_log"
  case $creation_status in running | 0) ;; *) show_guest "$1" ;; esac
}

# Writes markers. Input:
#   seen VMID NAME        for a guest that quorate did not create, so that it never recreates that either
#   unfinished VMID NAME  for a new guest that has started, but is unreachable
#   released VMID NAME    for a guest that has left the lab
verb_seen() {
  check_fence
  while IFS=$TAB read -r seen_state seen_id seen_name; do
    case $seen_id in '' | *[!0-9]*) refuse input 'invalid VMID' ;; esac
    case $seen_state in unfinished) seen_state=making ;; released) ;; *) seen_state=made ;; esac
    write_guest_marker "$seen_id" "$seen_state" "$seen_name" || refuse pmxcfs 'cannot write to /etc/pve'
  done
  record seen
}

# $1 pct or qm, $2 VMID. Input: name NAME. Shuts down a guest that this run created but deployed nothing to. The guest is not destroyed.
verb_stop() {
  check_fence
  ensure_temp_dir
  IFS=$TAB read -r _ stop_name
  case $1 in pct | qm) ;; *) refuse input 'the guest tool must be pct or qm' ;; esac
  run_pve 100 "$1" shutdown "$2" --timeout $((60 * timeout_factor)) --forceStop 1 >"$T/err" 2>&1 </dev/null || grep -q 'not running' "$T/err" ||
    refuse guests "$1 shutdown $2: $(print_excerpt "$T/err")"
  write_guest_marker "$2" stopped "$stop_name" || refuse pmxcfs 'cannot write to /etc/pve'
  record stopped
}
