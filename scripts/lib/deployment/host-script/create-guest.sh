# Guests that a deployment makes on a node of Proxmox VE.
#
# What became of each is one line in /etc/pve/quorate/guests/VMID, which all nodes see: "making NAME" until it has been started, "made NAME" from then on, and
# "stopped NAME" where a run took back all that it had brought there. So a guest that is gone is never taken for one that is still to come.
#
# Creating takes minutes, and a half-made guest is nothing that may be removed: so it runs in a unit of its own, which outlives the deployer. Read in
# pve-container 6.1.10, qemu-server 9.2.6 and pve-manager 9.2.11 (CLI/pveam.pm).

# $1 VMID, $2 making, made or stopped, $3 name.
write_guest_marker() {
  check_pmxcfs_mounted || return
  # It may hang where pmxcfs does. The words are the inner shell's.
  # shellcheck disable=SC2016
  timeout -k 2 30 /bin/sh -c 'mkdir -p "${1%/*}" && printf "%s\n" "$2" >"$1.new" && mv -f "$1.new" "$1"' sh "$R/etc/pve/quorate/guests/$1" "$2 $3" </dev/null
}

# $1 VMID. Input: script, base64 of this script; name NAME; tool pct or qm; template NAME STORAGE, where one is needed; run and the words of a command, in turn; set and lines for apply_settings.
verb_make() {
  check_fence
  case $1 in '' | *[!0-9]*) refuse input 'this is no VMID' ;; esac
  ensure_temp_dir
  IFS=$TAB read -r _ make_script
  read_creation_status "$1"
  if [ "$making" != running ]; then
    ensure_state_dir
    read_uptime
    # A copy of its own: steps lay theirs at the same time.
    { mkdir -p "$S/making" && printf '%s' "$make_script" | base64 -d | write_atomically "$S/making/$1.sh"; } || refuse state 'cannot write in /var/lib/quorate'
    { write_atomically "$S/making/$1.plan" && write_line_atomically "$S/making/$1" "begun $up_seconds"; } || refuse state 'cannot write down that it begins'
    start_transient_timer "quorate-make-$1" 1 '' "$S/making/$1.sh" making "$1" || {
      rm -f "$S/making/$1"
      refuse timer "systemd does not start it: $(print_excerpt "$T/err")"
    }
  fi
  record making
}

# In that unit: $1 VMID.
verb_making() {
  exec 4>"$S/making/$1.lock"
  flock 4
  # See run_pve. Its own files are in a folder that only root can enter.
  (umask 022 && create_guest "$1") >"$S/making/$1.log" 2>&1 </dev/null 4>&-
  write_line_atomically "$S/making/$1" "$?"
  exec 4>&-
}

create_guest() {
  make_id=$1 make_name='' make_tool=pct make_template='' make_done=no
  cd "$R/" || return
  find_guest_by_vmid "$1"
  # What is there is never made anew; and of what no run began to make somebody else has been quicker.
  if [ "$guest_has" != - ]; then
    make_done=yes
    [ -f "$R/etc/pve/quorate/guests/$1" ] || {
      echo "somebody has made a guest with the number $1 on $guest_has meanwhile"
      return 1
    }
  fi
  while IFS= read -r make_line; do with_fields "$make_line" run_creation_line || return; done <"$S/making/$make_id.plan"
  # Each call of pct or qm takes a second, and a guest that was just created does not run.
  make_status=stopped
  [ "$make_done" = no ] || make_status=$("$make_tool" status "$make_id")
  case $make_status in
  *running*) ;;
  *) "$make_tool" start "$make_id" || return ;;
  esac
  if [ "$make_tool" = pct ]; then
    find_guest_by_vmid "$make_id"
    sync_container_mtu "$make_id" "$guest_at" running || return
  else
    capture_host_keys "$make_id"
  fi
  write_guest_marker "$make_id" made "$make_name"
}

# $1 a word of the input of "make", then its own ones.
run_creation_line() {
  make_word=$1
  shift
  case $make_word in
  name)
    make_name=$1
    write_guest_marker "$make_id" making "$make_name"
    ;;
  tool) make_tool=$1 ;;
  template) [ "$make_done" = yes ] || find_template "$@" ;;
  run) [ "$make_done" = yes ] || run_with_placeholders "$@" ;;
  set) apply_settings "$@" ;;
  esac
}

# $1 … a command. "{template}" and "{keys}" stand for what this node knows.
run_with_placeholders() {
  make_keys=$S/making/$make_id.keys
  # Of whoever may come to the node as root. A comment is no key for pct.
  grep -v '^[[:space:]]*\(#\|$\)' "$R/root/.ssh/authorized_keys" >"$make_keys" || {
    echo "nobody may come in to this node by an SSH key, and nobody could to the guest"
    return 1
  }
  for make_word; do
    shift
    case $make_word in
    '{template}') make_word=$make_template ;;
    '{keys}') make_word=$make_keys ;;
    esac
    set -- "$@" "$make_word"
  done
  "$@"
}

# $1 a template's name without its version, or a file on a storage; $2 the storage to which one is fetched. Sets make_template.
find_template() {
  case $1 in *:*)
    make_template=$1
    return
    ;;
  esac
  make_template=$(pveam list "$2" | print_newest_template "$1" 1)
  [ -z "$make_template" ] || return 0
  # "pveam update" and "pveam download" exit 0 if they fail, so their output stays in the log and their result is checked.
  pveam update || return
  make_file=$(pveam available --section system | print_newest_template "$1" 2)
  [ -n "$make_file" ] || {
    echo "Proxmox VE offers no template $1 (pveam available --section system)"
    return 1
  }
  pveam download "$2" "$make_file" || return
  make_template=$(pveam list "$2" | print_newest_template "$1" 1)
  [ -n "$make_template" ] || {
    echo "the template $make_file was not downloaded to $2"
    return 1
  }
}

# $1 a template's name without its version, $2 the column of the input that names the file. Prints the newest one for this node's architecture.
print_newest_template() {
  awk -v "name=$1_" -v "column=$2" -v "end=_$(dpkg --print-architecture).tar" '
    { file = $column; sub(/.*\//, "", file) }
    index(file, name) == 1 && index(file, end) > 0 { print $column }' | sort -V | tail -n 1
}

# $1 … lines "key: value" as in guests.sh, which creating does not set or does not check: the size of an imported disk, and replication jobs.
apply_settings() {
  case $make_tool in pct) f_path=lxc ;; *) f_path=qemu-server ;; esac
  f_path=/etc/pve/nodes/-/$f_path/$make_id.conf
  write_guest_views "$f_path" && printf '%s\n' "$@" >"$T/wanted" || return 1
  awk -F: 'FNR == NR { wanted[$1]; next } $1 in wanted' "$T/wanted" "$T/guests/$make_id.conf" >"$T/current" || return 1
  apply_guest_changes "$T/current" "$T/wanted" forth && return
  cat "$T/err"
  return 1
}

# $1 VMID of a VM that has just been started. cloud-init prints the host keys on the console once. socat does not end by itself, and a pipe would hold its output back.
capture_host_keys() {
  hear_at=$R/etc/pve/quorate/guests/$1.keys hear_log=$S/making/$1.console
  [ ! -f "$hear_at" ] || return 0
  timeout 600 socat -u "UNIX-CONNECT:/var/run/qemu-server/$1.serial0" - >"$hear_log" 2>/dev/null </dev/null &
  hear_pid=$! hear_polls=0
  while kill -0 "$hear_pid" 2>/dev/null && ! grep -qa 'END SSH HOST KEY KEYS' "$hear_log"; do
    hear_polls=$((hear_polls + 1))
    # A guest agent can be asked for the keys at any time.
    if [ $((hear_polls % 150)) -eq 0 ] && run_pve 30 qm agent "$1" ping >/dev/null 2>&1; then break; fi
    sleep 0.2
  done
  kill "$hear_pid" 2>/dev/null
  tr -d '\r' <"$hear_log" |
    awk '/BEGIN SSH HOST KEY KEYS/ { on = 1; next } /END SSH HOST KEY KEYS/ { exit } on && /^(ssh|ecdsa)-/ { print $1, $2 }' >"$S/making/$1.heard"
  rm -f "$hear_log"
  [ ! -s "$S/making/$1.heard" ] || timeout -k 2 30 cp "$S/making/$1.heard" "$hear_at" </dev/null
}

# $1 VMID: how it ended, its last output, and after a failure what exists of the guest.
verb_made() {
  read_creation_status "$1"
  made_said=
  [ ! -f "$S/making/$1.log" ] || made_said=$(tail -n 3 "$S/making/$1.log" | tr -d '\r' | tr '\t\n' '  ' | head -c 600)
  record making "$making" "$(printf '%s' "${made_said:-nothing}" | base64 -w0)"
  case $making in running | 0) ;; *) show_guest "$1" ;; esac
}

# Input: seen VMID NAME. Guests that somebody else made, and that are never to be made anew either.
verb_seen() {
  check_fence
  while IFS=$TAB read -r _ seen_id seen_name; do
    case $seen_id in '' | *[!0-9]*) refuse input 'this is no VMID' ;; esac
    write_guest_marker "$seen_id" made "$seen_name" || refuse pmxcfs '/etc/pve takes no change'
  done
  record seen
}

# $1 pct or qm, $2 VMID. Input: name NAME. What a run has made and brought nothing to is stopped, and stays.
verb_stop() {
  check_fence
  ensure_temp_dir
  IFS=$TAB read -r _ stop_name
  case $1 in pct | qm) ;; *) refuse input 'this is no tool for guests' ;; esac
  run_pve 100 "$1" shutdown "$2" --timeout 60 --forceStop 1 >"$T/err" 2>&1 </dev/null || grep -q 'not running' "$T/err" ||
    refuse guests "$1 shutdown $2: $(print_excerpt "$T/err")"
  write_guest_marker "$2" stopped "$stop_name" || refuse pmxcfs '/etc/pve takes no change'
  record stopped
}
