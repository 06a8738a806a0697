# Which items of the running state a rollback has to restore. Four snapshots decide that:
#
#   before  immediately before the step's first change
#   after   immediately after its last action
#   start   when the rollback begins
#   now     after the rollback's actions
#
# An item goes back to its old value if the step changed it (before and after differ), or if the rollback's own actions removed or changed it (start and now differ).
# What others changed between "after" and "start" stays. So does everything that keepalived, routing daemons, DHCP, Docker, Kubernetes, Proxmox's firewall or guests own.

# $1 generation folder, $2 mode, $3 the "start" snapshot, $4 the differences that an earlier attempt left. The items of the four snapshots are in $T. Prints the differences in
# the order of their repair, as "KIND DEVICE NAME NOW WANTED SNAPSHOT OPTIONS" between tabs. SNAPSHOT has the wanted value; "-" means absent.
#
# The mode is "rollback" for an unconfirmed step. A confirmed step is rolled back by a step of its own, which has probes for the old files. So its kernel variables are
# restored before that step's actions ("undo-first") and the rest after them ("undo"), and only items that still have the value which the step left.
list_differences() {
  collect_texts "$1" || return 1
  awk -F "$TAB" -v 'OFS=\t' -v "mode=$2" -v "before=$snapshots/before" -v "start=$3" '
    function at(part, id) { return (part, id) in value ? value[part, id] : "-" }
    function is_named(word) { return tolower(word) in named }
    function is_guest_port(device) { return device ~ /^((tap|veth|fwbr|fwln)[0-9]+i|fwpr[0-9]+p)[0-9]+$/ }
    function is_foreign(device) {
      if (device ~ /^(veth|br-)[0-9a-f]+$/) return length(device) >= 11
      return is_guest_port(device) || device ~ /^(docker[0-9_]|cni[0-9]|flannel|cali[0-9a-f]|cilium_|kube-|vrrp[.0-9]|zt[a-z0-9]+$)/
    }
    function has_virtual_address(text,  count, word, i) {
      count = split(text, word, /[ \/]/)
      for (i = 1; i <= count; i++) if (word[i] in virtual && (i == 1 || word[i - 1] == "src")) return 1
      return 0
    }
    function is_own_table(device, name) {
      if (device == "iptables" || name ~ / proxmox-firewall/) return 0
      return name ~ / quorate_/ || tolower(name) in pairs || (name ~ /^ip / && ("table " tolower(substr(name, 4))) in pairs)
    }
    function is_ours(id, kind, device, name, now, wanted) {
      if (kind == "sysctl") return now != "-" && wanted != "-" && (is_named(name) || (!is_foreign(device) && name !~ /^net\.bridge\./))
      if (kind == "setting") return now == at("after", id)
      if (kind == "pending" || kind == "file") return wanted == "-"
      if (kind == "table" || kind == "rule") return 1
      # A guest port that fell out of its bridge is the only item of a foreign interface that is restored.
      if (is_foreign(device)) return kind == "master" && is_guest_port(device) && now == "none" && wanted != "-"
      if (kind == "link") return is_named(device)
      # The attributes of an interface that is missing, or has to go, are covered by its "link" item.
      if (kind == "port" || kind == "peer") return ("now", "port\t" device "\t-") in value && ("before", "port\t" device "\t-") in value
      if (device != "-" && !(("now", "link\t" device "\t-") in value && ("before", "link\t" device "\t-") in value)) return 0
      # Bridges and taps get a random MAC address whenever they are created.
      if (kind == "mac") return is_named(now) || is_named(wanted)
      return !(id in foreign) && !has_virtual_address(name)
    }
    function rank(kind, name, wanted) {
      if (wanted == "-") return kind == "route" ? 1 : 2
      if (kind == "sysctl") return name ~ /\.(all\.|ip_forward$)/ ? 3 : 4
      if (kind == "address") return 6
      return kind != "route" ? 5 : name ~ / via / ? 8 : 7
    }
    function judge(id,  field, kind, b, a, s, n, wanted, source) {
      split(id, field, "\t")
      kind = field[1]
      b = at("before", id); a = at("after", id); s = at("start", id); n = at("now", id)
      if (mode == "undo-first" ? kind != "sysctl" : mode == "undo" && kind ~ /^(setting|pending)$/) return
      if (kind == "table" && !is_own_table(field[2], field[3])) {
        # The content of a foreign table is never compared. It is only put back if "flush ruleset" has removed it.
        if (n != "-") return
        if (s != "-") { wanted = s; source = start } else if (b != "-" && a == "-") { wanted = b; source = before }
      } else if (b != a) {
        if (mode == "rollback" || (n == a && (kind != "sysctl" || mode == "undo-first"))) { wanted = b; source = before }
      } else if (s != n && mode != "undo-first" && (kind == "sysctl" || (mode == "rollback" && s == b && (s != "-" || kind == "pending")))) {
        wanted = s; source = start
      }
      if (wanted == "" && id in left) { wanted = left[id]; source = left_source[id] }
      if (wanted == "" || wanted == n || !is_ours(id, kind, field[2], field[3], n, wanted)) return
      found[rank(kind, field[3], wanted)] = found[rank(kind, field[3], wanted)] id OFS n OFS wanted OFS source OFS (options[id] == "" ? "-" : options[id]) "\n"
    }
    part == "texts" || part == "rulesets" {
      count = split(tolower($0), word, /[^a-z0-9_.:\/-]+/)
      for (i = 1; i <= count; i++) {
        if (word[i - 1] ~ /^(table|ip|ip6|inet|arp|bridge|netdev)$/) pairs[word[i - 1] " " word[i]]
        if (part != "texts") continue
        named[word[i]]
        for (j = split(word[i], piece, "/"); j > 0; j--) named[piece[j]]
        for (j = split(word[i], piece, /[.:\/]/); j > 0; j--) named[piece[j]]
      }
    }
    part == "texts" || part == "keepalived" {
      if (/(virtual|static)_ipaddress/) in_addresses = 1
      if (in_addresses) for (i = split(tolower($0), word, /[^0-9a-z.:]+/); i > 0; i--) virtual[word[i]]
      if (/\}/) in_addresses = 0
    }
    part ~ /^(before|after|start|now|left)$/ {
      id = $1 OFS $2 OFS $3
      if (!(id in seen)) order[++items] = id
      seen[id]
      if (part == "left") { left[id] = $5; left_source[id] = $6; next }
      # Stored as a string, because awk would compare anything that looks like a number by its value.
      value[part, id] = $4 ""
      if ($5 == "foreign") foreign[id]
      else if (!(id in options)) options[id] = $5
    }
    END {
      for (item = 1; item <= items; item++) judge(order[item])
      for (item = 1; item <= 8; item++) printf "%s", found[item]
    }' part=texts "$T/texts" part=rulesets "$T/rulesets" part=keepalived "$T/keepalived" \
    part=before "$T/before" part=after "$T/after" part=start "$T/start" part=now "$T/now" part=left "$4"
}

# $1 generation folder. An interface or a table belongs to a step if its old or new files, their paths or its commands name it.
collect_texts() {
  print_files "$1/old" "$1/new" "$1/plan" >"$T/texts" &&
    print_files "$R/etc/nftables.conf" "$R/etc/nftables.d" "$R/etc/nftables" >"$T/rulesets" &&
    print_files "$R/etc/keepalived" >"$T/keepalived"
}

# $1 … files and folders, which need not exist. Binary files are skipped.
print_files() {
  for printed; do
    grep -RIhs '' "$printed"
    echo || return 1
  done
}
