# A node with real nftables and iptables. The DNAT rules are test doubles for Docker and k3s, written as those write them.
set -e
mount -t tmpfs tmpfs /run
mkdir /run/upper /run/work /run/root
mount -t overlay overlay -o lowerdir=/etc,upperdir=/run/upper,workdir=/run/work /etc
mkdir -p /etc/quorate
sysctl -qw net.ipv4.ip_forward=1 net.ipv6.conf.all.forwarding=1 net.ipv6.conf.default.accept_dad=0
ip link set lo up

at() {
  name=$1
  shift
  nsenter "--net=/run/$name" "$@"
}

# $1 namespace, $2 bridge, $3 and $4 the prefixes of its addresses. The node is 11, and the namespace is 2.
attach() {
  : >"/run/$1"
  unshare -n mount --bind /proc/self/ns/net "/run/$1"
  ip link add "$2" up type bridge
  ip link add "to-$1" up master "$2" type veth peer name eth0 netns "/run/$1"
  ip addr add "${3}11/24" dev "$2"
  ip addr add "${4}11/64" dev "$2"
  at "$1" sh -ec "sysctl -qw net.ipv6.conf.eth0.accept_dad=0; ip link set eth0 up
    ip addr add ${3}2/24 dev eth0; ip addr add ${4}2/64 dev eth0
    ip route add default via ${3}11; ip route add default via ${4}11"
}

attach client vmbr0 192.0.2. 2001:db8::
attach container apps 172.18.0. fd00:18::
attach compose br-0123456789ab 172.19.0. fd00:19::
attach pod cni0 10.42.0. fd00:42::
attach routed br-lab 10.7.0. fd00:7::

for name in container compose pod routed; do
  at "$name" socat tcp6-listen:7,fork SYSTEM:'read line; echo yes' &
  at "$name" socat udp6-recvfrom:7,fork SYSTEM:'read line; echo yes' &
  until [ "$(at "$name" ss -Hlntu | wc -l)" = 2 ]; do sleep 0.05; done
done

listen_on_host() {
  socat "tcp6-listen:$1,fork" SYSTEM:'read line; echo yes' &
  until ss -Hlnt | grep -q ":$1 "; do sleep 0.05; done
}
listen_on_host 7

iptables-nft-restore <<'RULES'
*nat
:DOCKER -
:KUBE-SERVICES -
:KUBE-NODEPORTS -
:KUBE-SVC -
:KUBE-SEP -
:CNI-HOSTPORT-DNAT -
:CNI-DN -
-A PREROUTING -m comment --comment "kubernetes service portals" -j KUBE-SERVICES
-A PREROUTING -m addrtype --dst-type LOCAL -j DOCKER
-A PREROUTING -m addrtype --dst-type LOCAL -j CNI-HOSTPORT-DNAT
-A OUTPUT -m addrtype --dst-type LOCAL -j DOCKER
-A DOCKER ! -i apps -p tcp --dport 8080 -j DNAT --to-destination 172.18.0.2:7
-A DOCKER ! -i apps -p udp --dport 5353 -j DNAT --to-destination 172.18.0.2:7
-A DOCKER -d 127.0.0.1/32 ! -i apps -p tcp --dport 8083 -j DNAT --to-destination 172.18.0.2:7
-A KUBE-SERVICES -d 10.43.0.10/32 -p tcp -m comment --comment "dns cluster IP" --dport 53 -j KUBE-SVC
-A KUBE-SERVICES -d 10.43.0.1/32 -p tcp --dport 443 -j DNAT --to-destination 192.0.2.11:7
-A KUBE-SERVICES -d 198.51.100.5/32 -p tcp -m comment --comment "web loadbalancer IP" --dport 8443 -j KUBE-SVC
-A KUBE-SERVICES -m addrtype --dst-type LOCAL -j KUBE-NODEPORTS
-A KUBE-NODEPORTS -p tcp --dport 30080 -j KUBE-SVC
-A KUBE-SVC -j KUBE-SEP
-A KUBE-SEP -p tcp -j DNAT --to-destination 10.42.0.2:7
-A CNI-HOSTPORT-DNAT -p tcp -m multiport --dports 80,443 -j CNI-DN
-A CNI-DN -p tcp --dport 80 -j DNAT --to-destination 10.42.0.2:7
COMMIT
RULES
ip6tables-nft -t nat -A PREROUTING -p tcp --dport 8086 -j DNAT --to-destination '[fd00:18::2]:7'
nft -f - <<'RULES'
table ip native {
  chain service { meta l4proto tcp dnat ip to numgen random mod 1 map { 0 : 10.42.0.2 . 7 }; }
  map nodeports { type inet_proto . inet_service : verdict; elements = { tcp . 30090 : goto service }; }
  chain prerouting {
    type nat hook prerouting priority -100
    meta l4proto . th dport vmap @nodeports
    tcp dport { 9000-9002 } dnat to 172.18.0.2:7
  }
}
RULES

# Prints the name if the other side answers.
ask() {
  if echo x | at "$2" socat -t 2 - "$3,connect-timeout=2" 2>/dev/null | grep -q yes; then echo "$1"; fi
}

ask_all() {
  for port in 80 8080 9001 30080 30090; do ask "tcp $port" client "tcp:192.0.2.11:$port" & done
  ask 'udp 5353' client udp:192.0.2.11:5353 &
  ask 'tcp 8086' client 'tcp:[2001:db8::11]:8086' &
  ask 'tcp 8443' client tcp:198.51.100.5:8443 &
  ask 'container address' client tcp:172.19.0.2:7 &
  ask 'from a container' container tcp:192.0.2.11:30080 &
  ask 'from a pod' pod tcp:192.0.2.11:8080 &
  ask 'from a pod by IPv6' pod 'tcp:[2001:db8::11]:8086' &
  ask 'cluster IP' compose tcp:10.43.0.10:53 &
  ask 'cluster IP of the host' pod tcp:10.43.0.1:443 &
  ask 'pod address' routed tcp:10.42.0.2:7 &
  ask routed client tcp:10.7.0.2:7 &
  wait
}

ask_host() {
  for name in client container; do
    for address in 192.0.2.11 '[2001:db8::11]'; do
      for port in 7 8 9 10; do ask "$name $address:$port" "$name" "tcp:$address:$port" & done
    done
  done
  wait
}

# $1 a folder with the firewall's files, $2 the ports that a test double of docker lists after its only event.
report_docker_ports() {
  mkdir /run/bin /run/quorate-docker-ports
  : >/run/ports
  cat >/run/bin/docker <<'SCRIPT'
#!/bin/sh
if [ "$1" = ps ]; then cat /run/ports; else echo "$PORTS" >/run/ports && echo start; fi
SCRIPT
  chmod +x /run/bin/docker
  PORTS=$2 PATH=/run/bin:$PATH sh "$1/docker-ports.sh" watch
}

# $1 a folder with the firewall's files. The rules are loaded from their own listing, as after a rollback.
load() {
  cp "$1"/firewall* /etc/quorate
  nft -f /etc/quorate/firewall.nft
  nft list table inet quorate_filter >/run/listed
  nft delete table inet quorate_filter
  nft -f /run/listed
}
