#!/bin/sh
# Written by quorate: edit the lab, not this file.
#
# Docker does not redirect a container that connects to a published port of its own host. docker-proxy answers it, and
# nftables cannot tell that program from any other. "watch" keeps the firewall's sets of these ports current, and
# "clear" empties them.
set -eu

# The firewall's rules include this file, so the sets survive a reload.
rules=${QUORATE_ROOT-}/run/quorate-docker-ports/ports.nft

# $1 lines such as "0.0.0.0:8080->80/tcp, [::]:9000-9002->9000-9002/udp, 443/tcp". Older versions print IPv6 without brackets.
print_rules() {
  for name in proxied proxied_ip proxied_ip6; do echo "flush set inet quorate_filter $name"; done
  printf '%s\n' "$1" | tr -s ', ' '\n' | tr -d '[]' | awk -F '->|/' '
    $1 ~ /^[0-9a-f.:]+:[0-9]+(-[0-9]+)?$/ && $3 ~ /^(tcp|udp)$/ {
      match($1, /:[^:]*$/)
      address = substr($1, 1, RSTART - 1)
      count = split(substr($1, RSTART + 1), range, "-")
      name = address ~ /:/ ? "proxied_ip6" : "proxied_ip"
      if (address == "0.0.0.0" || address == "::") { name = "proxied"; address = address == "::" ? "ipv6" : "ipv4" }
      printf "add element inet quorate_filter %s {", name
      for (port = range[1] + 0; port <= range[count] + 0; port++) printf " %s . %d . %d,", address, $3 == "tcp" ? 6 : 17, port
      print " }"
    }'
}

# The file is checked first, because an error in it would keep the firewall from loading.
load() {
  print_rules "$1" >"$rules.new" && nft -c -f "$rules.new" && mv "$rules.new" "$rules" && nft -f "$rules"
}

update() { ports=$(docker ps --format '{{.Ports}}') && load "$ports"; }

case $1 in
clear)
  rm -f "$rules"
  if nft list set inet quorate_filter proxied >/dev/null 2>&1; then print_rules '' | nft -f -; fi
  ;;
watch)
  since=$(date +%s)
  update
  # After a failure, systemd starts this script again.
  docker events --since "$since" --format '{{.Action}}' \
    --filter event=start --filter event=die --filter event=connect --filter event=disconnect |
    while read -r _; do update || kill $$; done
  ;;
esac
