# Snapshots of the running state that a step may change. The plan names the kinds, in lines "state KIND".
#
# A snapshot is a folder with the programs' raw output, because most are never read. They are kept in /run: they mean nothing after a reboot, a full disk cannot prevent
# them, and WireGuard's keys stay off the disk.

# $1 generation: sets `snapshots` to its folder in this boot.
find_snapshots() {
  read_boot_id
  snapshots=$R/run/quorate-state/$1.$boot_id
}

# Immediately before the step changes anything. Fails with the reason in $T/err.
save_state() {
  plan_has "state$TAB*" || return 0
  find_snapshots "${G##*/}"
  [ -d "$snapshots/before" ] || take_snapshot "$snapshots/before"
}

# Immediately after the step's actions, so that later changes by others can be told from its own. If this fails, the rollback takes the snapshot.
save_changed_state() {
  plan_has "state$TAB*" || return 0
  find_snapshots "${G##*/}"
  [ ! -e "$G/armed" ] || take_snapshot "$snapshots/after" || :
}

# $1 folder, which is complete or absent. A program that the host lacks is skipped, because the step cannot have used it either.
take_snapshot() {
  snapshot=$1.$own_pid
  mkdir -p "$snapshot" 2>"$T/err" || return 1
  read_plan
  for state_line in $plan; do
    case $state_line in state"$TAB"*) ;; *) continue ;; esac
    with_fields "${state_line#*"$TAB"}" read_state </dev/null 2>"$T/err" 7>&- || {
      rm -rf "$snapshot"
      return 1
    }
  done
  unset IFS
  mv -T "$snapshot" "$1" 2>"$T/err"
}

# $1 kind, then the further fields of its line.
read_state() {
  case $1 in
  sysctl) ! has_program sysctl || read_sysctl ;;
  network) ! has_program ip || read_network ;;
  nftables) ! has_program nft || read_nftables ;;
  wireguard) ! has_program wg || read_wireguard ;;
  guests) read_guest_settings ;;
  file) [ ! -e "$R$2" ] || record file "$3" "$2" present >>"$snapshot/files" ;;
  esac
}

has_program() { command -v "$1" >/dev/null; }

# sysctl may exit 1 because of a variable that cannot be read.
read_sysctl() { sysctl -a >"$snapshot/sysctl" || [ -s "$snapshot/sysctl" ]; }

# A kernel may lack IPv6 or policy routing.
read_network() {
  ip -o link show >"$snapshot/links" && ip -o address show >"$snapshot/addresses" && ip -o route show table all >"$snapshot/routes" || return 1
  ip -4 rule show >"$snapshot/rules-4" || [ ! -s "$snapshots/before/rules-4" ] || return 1
  ip -6 rule show >"$snapshot/rules-6" || [ ! -s "$snapshots/before/rules-6" ]
}

# nft cannot load what it prints of a table of iptables-nft, and warns about such tables on stderr. If nft does not work before the step, as in some containers, there is
# nothing to restore.
read_nftables() {
  if ! nft list ruleset >"$snapshot/ruleset" 2>"$snapshot/warnings"; then
    cat "$snapshot/warnings" >&2
    rm "$snapshot/ruleset"
    [ ! -e "$snapshots/before/ruleset" ]
    return
  fi
  [ -s "$snapshot/warnings" ] && has_program iptables-nft-save || return 0
  iptables-nft-save >"$snapshot/iptables" && ip6tables-nft-save >"$snapshot/ip6tables"
}

read_wireguard() { wg show all dump >"$snapshot/wireguard" || [ ! -s "$snapshots/before/wireguard" ]; }

# It runs in the background, because /etc/pve may hang.
read_guest_settings() {
  run_in_background $((100 * timeout_factor)) copy_guest_views && [ "$background_output" = copied ] && return
  echo '/etc/pve does not answer' >&2
  return 1
}

copy_guest_views() {
  check_pmxcfs_mounted || return 1
  set --
  read_plan
  for line in $plan; do
    if parse_file_line "$line" && is_guest_config "$f_path"; then set -- "$@" "$f_path"; fi
  done
  T=$snapshot
  write_guest_views "$@" && echo copied
}

# $1 snapshot. Prints its items as "KIND DEVICE NAME VALUE [OPTIONS]" between tabs, with "-" for no device, and without whatever changes by itself.
list_items() {
  [ ! -f "$1/files" ] || cat "$1/files" || return 1
  [ ! -f "$1/sysctl" ] || list_sysctls "$1/sysctl" || return 1
  [ ! -f "$1/links" ] || list_network "$1" || return 1
  [ ! -f "$1/ruleset" ] || list_tables "$1" || return 1
  [ ! -f "$1/wireguard" ] || list_peers "$1/wireguard" || return 1
  [ ! -d "$1/guests" ] || list_guest_settings "$1/guests"
}

list_sysctls() {
  awk -v 'OFS=\t' '
    $2 != "=" || $1 ~ /^fs\.(aio-nr|binfmt_misc|dentry-|file-nr|inode-|quota)|_(count|next_id)$|\.stable_secret$|^net\.(netfilter\.nf_log\.|ipv4\.tcp_fastopen_key)/ { next }
    $1 ~ /^kernel\.(hung_task_warnings|ns_last_pid|perf_event_max_sample_rate|pty\.nr|random\.|spl\.|tainted)/ { next }
    {
      value = $3
      for (i = 4; i <= NF; i++) value = value " " $i
      split($1, path, ".")
      device = $1 ~ /^net\.ipv[46]\.(conf|neigh)\./ && path[4] !~ /^(all|default)$/ ? path[4] : "-"
      gsub("/", ".", device)
      print "sysctl", device, $1, value == "" ? "\"\"" : value
    }' "$1"
}

# Routes of routing daemons, keepalived, DHCP and router advertisements have a protocol of their own. ifupdown2 marks its gateways as the kernel's.
list_network() {
  awk -v 'OFS=\t' '
    function after(word, otherwise,  i) { for (i = 1; i < NF; i++) if ($i == word) return $(i + 1); return otherwise }
    function words(from,  i, text) {
      for (i = from; i <= NF; i++) if ($i !~ /^(linkdown|dead|offload|trap|rt_offload|rt_trap|\[detached\])$/) text = text (text == "" ? "" : " ") $i
      return text
    }
    { gsub(/\\/, " ") }
    part == "links" {
      device = $2
      sub(/[:@].*/, "", device)
      print "link", device, "-", "present"
      print "state", device, "-", $3 ~ /[<,]UP[,>]/ ? "up" : "down"
      print "mtu", device, "-", after("mtu", "-")
      print "master", device, "-", after("master", "none")
      print "mac", device, "-", after("link/ether", "-")
    }
    part == "addresses" && $4 !~ /^fe80:/ {
      options = after("brd", "") == "" ? "" : "brd " after("brd", "")
      for (i = 5; i <= NF; i++) if (index($i, $2 ":") == 1) options = options " label " $i
      if (/ (dynamic|deprecated|proto (18|keepalived)) /) options = "foreign"
      print "address", $2, $4 ($5 == "peer" ? " peer " $6 : ""), "present", options
    }
    part == "routes" && !/ table local | expires |^(local|broadcast|multicast|anycast) .* proto kernel/ {
      protocol = after("proto", "boot")
      if (protocol ~ /^(boot|static)$/ || (protocol == "kernel" && / via /)) print "route", after("dev", "-"), (/ pref / ? "-6 " : "-4 ") words(1), "present"
    }
    part ~ /^-[46]$/ && after("proto", "boot") ~ /^(boot|static|unspec)$/ { print "rule", "-", part " pref " ($1 + 0) " " words(2), "present" }
    ' part=links "$1/links" part=addresses "$1/addresses" part=routes "$1/routes" part=-4 "$1/rules-4" part=-6 "$1/rules-6"
}

# The value of a table is a checksum of its text, without counters and without the elements that packets add to a set.
list_tables() {
  awk '
    /^# Warning: table .* is managed by iptables/ { iptables[$4 " " $5] }
    part == "warnings" { next }
    /^table .* \{$/ { name = $2 " " $3; text = "" }
    /^\t(set|map|meter|chain) / { is_dynamic = 0 }
    /^\t\t(flags .*(dynamic|timeout)|timeout )/ { is_dynamic = 1 }
    is_dynamic && /^\t\telements = / { in_elements = 1 }
    in_elements { if (/\}$/) in_elements = 0; next }
    {
      gsub(/ ?(packets [0-9]+ bytes [0-9]+|used [0-9]+ ?[a-z0-9]+|used never|expires [0-9a-z]+)/, "")
      text = text $0 "\n"
    }
    /^\}/ {
      printf "table\t%s\t%s\t", name in iptables ? "iptables" : "-", name
      fflush()
      printf "%s", text | "cksum"
      close("cksum")
    }' part=warnings "$1/warnings" part=rules "$1/ruleset"
}

# Endpoints are not compared, because they follow the peer. Private and preshared keys never become items.
list_peers() {
  awk -F "$TAB" -v 'OFS=\t' '
    NF == 5 { print "port", $1, "-", $4 }
    NF == 9 {
      count = split($5, allowed, ",")
      for (i = 2; i <= count; i++) for (j = i; j > 1 && allowed[j - 1] > allowed[j]; j--) { text = allowed[j]; allowed[j] = allowed[j - 1]; allowed[j - 1] = text }
      text = allowed[1]
      for (i = 2; i <= count; i++) text = text "," allowed[i]
      print "peer", $1, $2, text " " $9
    }' "$1"
}

# $1 folder of write_guest_views. Disks, replicas and the pending removal of a container's device are left out, because the plan lists them as irreversible.
list_guest_settings() {
  set +f
  set -- "$1"/*.conf "$1"/*.waits
  set -f
  for guest_file; do
    shift
    [ ! -f "$guest_file" ] || set -- "$@" "$guest_file"
  done
  [ $# -eq 0 ] || awk -v 'OFS=\t' '
    { id = FILENAME; sub(/.*\//, "", id); sub(/\..*/, "", id) }
    /^deleted\// { if ($1 ~ /\/(mp|dev)/) ignored[id, substr($1, 9, length($1) - 9)]; next }
    /^drive\// { ignored[id, substr($1, 7, length($1) - 7)] }
    FILENAME ~ /\.waits$/ { for (i = 2; i <= NF; i++) if (!((id, $i) in ignored)) print "pending", id, $i, "present", $1 ~ /\/lxc\// ? "pct" : "qm"; next }
    !/^(alias\/.*|mac\/.*|copies|disk|lock|parent|rootfs|(disk|drive|mount|storage)\/.*|(ide|mp|sata|scsi|tpmstate|unused|virtio)[0-9]+):/ { print "setting", id, substr($1, 1, length($1) - 1), "\"" substr($0, length($1) + 2) "\"" }' "$@"
}
