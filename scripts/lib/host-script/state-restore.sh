# Restores the running state after the files and units of a step were rolled back, and reports what still differs.

# Before the rollback changes anything. Each attempt has its own "start" snapshot, so what others change between two attempts stays.
begin_state_rollback() {
  find_snapshots "${G##*/}"
  [ -d "$snapshots/before" ] || return 0
  [ -d "$snapshots/after" ] || take_snapshot "$snapshots/after"
  start_snapshot=$snapshots/start-$(grep -c '^stuck' "$G/journal")
  [ -d "$start_snapshot" ] || take_snapshot "$start_snapshot"
}

# After the rollback's actions. Sets `differences`, which is empty if the state is as before. After a reboot there are no snapshots, and the old files have built the state.
restore_state() {
  differences=
  find_snapshots "${G##*/}"
  [ -d "$snapshots/before" ] || return 0
  [ -f "$snapshots/left" ] || : >"$snapshots/left"
  if converge_state "$G" rollback "$start_snapshot" "$snapshots/left"; then
    cp "$T/differences" "$snapshots/left"
    [ -n "$differences" ] && has_network_difference || return 0
  fi
  has_vital_error=yes
}

# An additional interface does not count. Some kernel modules create one that cannot be deleted, such as tunl0.
has_network_difference() {
  awk -F "$TAB" '!($1 ~ /^(setting|pending|file)$/ || ($1 == "sysctl" && $3 !~ /^net\./) || ($1 == "link" && $5 == "-")) { found = 1 } END { exit !found }' "$T/differences"
}

# $1 undo-first or undo, in a step that rolls confirmed steps back: restores what those changed, the newest first. Refuses if something still differs.
undo_confirmed_state() {
  undone_generations=
  read_plan
  for line in $plan; do
    case $line in undoes"$TAB"*) undone_generations="${line#*"$TAB"} $undone_generations" ;; esac
  done
  unset IFS
  for undone_generation in $undone_generations; do
    find_snapshots "${G##*/}"
    start_snapshot=$snapshots/before
    find_snapshots "$undone_generation"
    [ -d "$snapshots/before" ] || continue
    converge_state "$S/generations/$undone_generation" "$1" "$start_snapshot" /dev/null
    [ -z "$differences" ] || {
      save_changed_state
      refuse failed "the running state cannot be restored: $differences"
    }
  done
}

# The arguments of list_differences. Compares and repairs in several passes, because one repair can change other items: net.ipv4.ip_forward sets the forwarding of every
# interface. An interface gets some seconds to appear, because a VPN creates it after its unit has started. Sets `differences`; fails if the state cannot be read.
converge_state() {
  state_pass=0
  while :; do
    state_pass=$((state_pass + 1))
    compare_state "$@" || {
      differences="the running state cannot be read ($(print_excerpt "$T/err"))"
      return 1
    }
    differences=
    [ -s "$T/differences" ] || return 0
    if [ "$state_pass" -gt 3 ]; then
      if [ "$state_pass" -gt $((11 * timeout_factor)) ] || ! grep -qE "^(link|address|route)$TAB" "$T/differences"; then break; fi
      sleep 1
    fi
    [ "$2" = rollback ] || [ -e "$G/armed" ] || refuse overtaken 'the step has already been rolled back'
    for_each_difference repair_item
  done
  described=0
  for_each_difference describe_item
  [ "$described" -le 8 ] || differences="$differences; and $((described - 8)) more"
}

# Writes $T/differences. If a snapshot could not be taken at its time, the next one is used instead.
compare_state() {
  rm -rf "$T/snapshot"
  take_snapshot "$T/snapshot" || return 1
  {
    list_items "$T/snapshot" >"$T/now" && list_items "$snapshots/before" >"$T/before" &&
      if [ -d "$3" ]; then list_items "$3"; else cat "$T/now"; fi >"$T/start" &&
      if [ -d "$snapshots/after" ]; then list_items "$snapshots/after"; else cat "$T/start"; fi >"$T/after" &&
      list_differences "$@" >"$T/found" && drop_read_only <"$T/found" >"$T/differences"
  } 2>"$T/err"
}

# A kernel variable that cannot be written here is a counter, or belongs to the node of this container.
drop_read_only() {
  while IFS=$TAB read -r item_kind item_device item_name item_rest; do
    if [ "$item_kind" = sysctl ]; then
      sysctl_file=$R/proc/sys/$(printf '%s' "$item_name" | tr ./ /.)
      [ ! -e "$sysctl_file" ] || [ -w "$sysctl_file" ] || continue
    fi
    record "$item_kind" "$item_device" "$item_name" "$item_rest" || return 1
  done
}

# $1 function, called for each difference with item_… set, and with `repair` and `item_text` as find_repair sets them.
for_each_difference() {
  while IFS=$TAB read -r item_kind item_device item_name item_now item_wanted item_snapshot item_options; do
    [ "$item_options" != - ] || item_options=
    find_repair
    "$1" </dev/null
  done <"$T/differences"
}

# The next comparison shows whether it worked.
repair_item() {
  [ -n "$repair" ] || return 0
  with_fields "$repair" try_rollback_command
  append_journal "restoring: $item_text"
}

describe_item() {
  described=$((described + 1))
  [ "$described" -le 8 ] || return 0
  [ -z "$repair" ] || item_advice="run: $(with_fields "$repair" print_command)"
  differences="$differences${differences:+; }$item_text ($item_advice)"
}

# $1 … an argument vector: prints it for a shell.
print_command() {
  command_text=
  for command_word; do
    case $command_word in *[!A-Za-z0-9_./:=,@+-]*) command_word="'$(printf '%s' "$command_word" | sed "s/'/'\\\\''/g")'" ;; esac
    command_text="$command_text $command_word"
  done
  printf '%s' "${command_text# }"
}

# $1 … the argument vector that restores the item.
set_repair() { repair=$(record "$@"); }

# Sets item_text to what differs, and either `repair` or, if quorate cannot restore it, item_advice.
find_repair() {
  repair='' item_advice=''
  if [ "$item_wanted" = - ]; then item_is='was not there before' item_verb=del; else item_is='is missing' item_verb=add; fi
  # Word splitting of addresses, routes and rules is intended.
  # shellcheck disable=SC2086
  case $item_kind in
  sysctl)
    item_text="$item_name is $item_now instead of $item_wanted"
    set_repair sysctl -w "$item_name=${item_wanted#\"\"}"
    ;;
  address)
    item_text="the address $item_name on $item_device $item_is"
    set_repair ip address "$item_verb" $item_name dev "$item_device" $item_options
    ;;
  route | rule)
    item_text="the $item_kind \"${item_name#* }\" $item_is"
    set_repair ip "${item_name%% *}" "$item_kind" "$item_verb" ${item_name#* }
    ;;
  link | state | mtu | mac | master) find_link_repair ;;
  table) find_table_repair ;;
  port | peer) find_wireguard_repair ;;
  file)
    item_text="$item_name $item_is"
    # shellcheck disable=SC2016 # for the inner shell
    set_repair sh -c 'if systemctl is-active "$1"; then systemctl stop "$1" && rm -f "$2" && systemctl start "$1"; else rm -f "$2"; fi' sh "$item_device" "$R$item_name"
    ;;
  setting) item_text="$item_name of guest $item_device is $item_now instead of $item_wanted" item_advice='set it back in Proxmox VE' ;;
  pending) item_text="guest $item_device has a pending change of $item_name" item_advice="run: $item_options reboot $item_device" ;;
  esac
}

find_link_repair() {
  item_text="the $item_kind of $item_device is $item_now instead of $item_wanted"
  case $item_kind:$item_wanted in
  link:-)
    item_text="the interface $item_device $item_is"
    set_repair ip link del dev "$item_device"
    ;;
  link:*) item_text="the interface $item_device $item_is" item_advice='restart the service that creates it' ;;
  state:*) set_repair ip link set dev "$item_device" "$item_wanted" ;;
  mtu:*) set_repair ip link set dev "$item_device" mtu "$item_wanted" ;;
  mac:*) set_repair ip link set dev "$item_device" address "$item_wanted" ;;
  master:none) set_repair ip link set dev "$item_device" nomaster ;;
  master:*)
    # A port loses its VLANs when it leaves a bridge, and would come back in VLAN 1.
    if ip -d link show dev "$item_wanted" 2>/dev/null </dev/null | grep -q 'vlan_filtering 1'; then
      item_advice='its VLANs are not known: restart the guest or the service that it belongs to'
    else
      set_repair ip link set dev "$item_device" master "$item_wanted"
    fi
    ;;
  esac
}

# The file that restores a table stays in its snapshot, so that a person can load it too.
find_table_repair() {
  item_text="the nftables table $item_name $item_is"
  [ "$item_now" = - ] || [ "$item_wanted" = - ] || item_text="the nftables table $item_name has other rules"
  table_file=$item_snapshot/table-$(printf '%s' "$item_name" | tr -c 'A-Za-z0-9_-' -)
  case $item_wanted:$item_device in
  -:*) set_repair nft delete table "${item_name% *}" "${item_name#* }" ;;
  *:iptables)
    table_program=${item_name% *}tables
    awk -v "head=*${item_name#* }" '$0 == head, $0 == "COMMIT"' "$item_snapshot/$table_program" >"$table_file" 2>/dev/null
    set_repair "$table_program-nft-restore" "$table_file"
    ;;
  *)
    awk -v "table=table $item_name" 'BEGIN { print table; print "delete " table } $0 == table " {", /^\}/' "$item_snapshot/ruleset" >"$table_file"
    set_repair nft -f "$table_file"
    ;;
  esac
}

# A peer is restored from a file, because its preshared key must not be an argument.
find_wireguard_repair() {
  if [ "$item_kind" = port ]; then
    item_text="$item_device listens on port $item_now instead of $item_wanted"
    set_repair wg set "$item_device" listen-port "$item_wanted"
    return
  fi
  item_text="the WireGuard peer $item_name of $item_device $item_is"
  if [ "$item_wanted" = - ]; then
    set_repair wg set "$item_device" peer "$item_name" remove
    return
  fi
  [ "$item_now" = - ] || item_text="the WireGuard peer $item_name of $item_device has other settings"
  peer_file=$item_snapshot/peer-$item_device-$(printf '%s' "$item_name" | tr -dc 'A-Za-z0-9')
  awk -F "$TAB" -v "device=$item_device" -v "key=$item_name" '$1 == device && $2 == key && NF == 9 {
      print "[Peer]\nPublicKey = " $2 "\nPersistentKeepalive = " $9
      if ($3 != "(none)") print "PresharedKey = " $3
      if ($4 != "(none)") print "Endpoint = " $4
      if ($5 != "(none)") print "AllowedIPs = " $5
    }' "$item_snapshot/wireguard" >"$peer_file"
  set_repair wg addconf "$item_device" "$peer_file"
}
