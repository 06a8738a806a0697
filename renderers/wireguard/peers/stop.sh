# shellcheck shell=sh
# Follows ip-forwarding.sh.
# Undoes start.sh. The interface goes first and the rules last, so that no packet passes unfiltered.
set -eu
name=wg-peers
state=/run/quorate-peers

if ip link show dev "$name" >/dev/null 2>&1; then ip link del dev "$name"; fi

set_claimed_interfaces
release_forwarding ipv6 "$state/ipv6"

while read -r subnet; do
  for direction in in fwd; do ip xfrm policy deleteall src "$subnet" dir "$direction"; done
done <"$state/subnets"

# If IPv6 forwarding has to stay on, the rules against routing stay too, until the next boot.
if [ -e "$state/ipv6" ]; then
  nft -f - <<RULES
table inet quorate_peers
delete table inet quorate_peers
table inet quorate_peers {
  chain forward {
    type filter hook forward priority filter; policy accept;
    ct state established,related accept
    ct status dnat accept
    $(grep -s 'nfproto ipv6' "$state/no-routing.nft")
  }
}
RULES
  rm "$state/stop.sh" "$state/subnets"
else
  nft 'table inet quorate_peers; delete table inet quorate_peers'
  rm -r "$state"
fi
