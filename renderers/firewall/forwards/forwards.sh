# shellcheck shell=sh
# Follows ip-forwarding.sh.
# Usage: forwards.sh start RULES | stop
set -eu
export LC_ALL=C
rules=${2-/dev/null}
state=/run/quorate-forwards

# $1 a kind of line at the end of the rules.
read_lines() { sed -n "s/^#$1 //p" "$rules"; }

# Both take a family.
is_wanted() { read_lines variable | grep -qF "net.$1."; }
print_claim_path() { case $1 in ipv4) echo "$state/enabled.net.ipv4.ip_forward" ;; ipv6) echo "$state/enabled.net.ipv6.conf.all.forwarding" ;; esac }

# Reads "PROTOCOL ADDRESS FIRST LAST TARGET SOURCE" lines. A tracked connection keeps its old translation, and a UDP stream would do so for ever.
forget_connections() {
  while read -r protocol address first last _ source; do
    set -- --proto "$protocol" --orig-dst "$address"
    [ "$source" = any ] || set -- "$@" --orig-src "$source"
    tracked=$(conntrack --dump "$@")
    for port in $(echo "$tracked" | awk '{ sub(/dport=/, "\t"); sub(/.*\t/, ""); print $1 }' | sort -u); do
      if [ "$port" -lt "$first" ] || [ "$port" -gt "$last" ]; then continue; fi
      # conntrack also exits with 1 if the connections have ended in the meantime.
      result=$(conntrack --delete "$@" --dport "$port" 2>&1 >/dev/null) || echo "$result" | grep -q ' 0 flow entries' || {
        echo "cannot end the connections to $protocol port $port: $result" >&2
        exit 1
      }
    done
  done
}

# A node or interface that routed before the forwards did goes on routing. Only IPv4 can be routed for single interfaces.
print_no_routing_rules() {
  read_lines drop | while read -r variable interface statement; do
    [ ! -e "$state/enabled.$variable" ] || grep -qF "/ipv4/conf/$interface/" "$state/enabled.$variable" || echo "$statement"
  done
}

load_rules() {
  for family in ipv4 ipv6; do
    ! is_wanted $family || claim_forwarding $family "$(print_claim_path $family)"
  done
  print_no_routing_rules >"$state/no-routing.nft"
  nft -f "$rules"
}

# If forwarding has to stay on, the rules against routing stay too, until the next boot.
unload_rules() {
  if [ -e "$(print_claim_path ipv4)" ] || [ -e "$(print_claim_path ipv6)" ]; then
    for chain in forwards postrouting; do nft "table inet quorate_forward; add chain inet quorate_forward $chain; flush chain inet quorate_forward $chain"; done
  else
    nft 'table inet quorate_forward; delete table inet quorate_forward'
  fi
}

mkdir -p "$state"
touch "$state/connections"
[ "$1" = stop ] || load_rules
for family in ipv4 ipv6; do
  if is_wanted $family; then enable_forwarding $family; else release_forwarding $family "$(print_claim_path $family)"; fi
done
[ "$1" = start ] || unload_rules
read_lines connection >"$state/new"
grep -vxFf "$state/new" "$state/connections" | forget_connections
grep -vxFf "$state/connections" "$state/new" | grep '^udp' | forget_connections
mv "$state/new" "$state/connections"
