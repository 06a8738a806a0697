#!/bin/sh
# One TCP stream for three seconds through each carrier, between two network namespaces: prints its name and Mbit/s. $1: node. To be run in namespaces of its own.
set -eu
node=$1
mount -t tmpfs tmpfs /run
cd /run
umask 077
on() {
  end=$1
  shift
  nsenter "--net=/run/netns/end$end" "$@"
}
for id in 1 2; do
  ip netns add end$id
  mkdir -p $id hosts
  ln -s ../hosts $id/hosts
  openssl genrsa -traditional -out $id/rsa_key.priv 2048
  { echo "Address = 192.0.2.$id" && openssl rsa -in $id/rsa_key.priv -RSAPublicKey_out; } >hosts/end$id
  printf 'Name = end%s\nMode = switch\nInterface = tap\nConnectTo = end%s\n' $id $((3 - id)) >$id/tinc.conf
  wg genkey >$id/key
done
ip link add cable netns end1 type veth peer name cable netns end2
for id in 1 2; do
  on $id ip address add 192.0.2.$id/24 dev cable
  on $id ip link set cable up
  on $id tincd -c /run/$id --pidfile=/run/$id/pid
  on $id wireguard-go wg$id >&2
  on $id wg set wg$id private-key $id/key listen-port 51820 peer "$(wg pubkey <$((3 - id))/key)" endpoint 192.0.2.$((3 - id)):51820 allowed-ips 10.0.2.0/24
  sleep 1
  printf '%s\n' "address add 10.0.1.$id/24 dev tap" "address add 10.0.2.$id/24 dev wg$id" 'link set tap mtu 1400 up' "link set wg$id mtu 1400 up" | on $id ip -batch -
done
on 2 "$node" -e 'net.createServer((to) => stream.pipeline(fs.createReadStream("/dev/zero"), to, () => {})).listen(700)' >&2 &
# tinc sends large packets by TCP until it has measured the line.
sleep 10
for carrier in 'tinc 10.0.1.2' 'wireguard-go 10.0.2.2'; do
  on 1 "$node" -e '
    const [name, address] = process.argv[1].split(" ")
    const done = () => process.stdout.write(name + " " + Math.round(from.bytesRead * 8 / 3e6) + "\n", () => process.exit())
    const from = net.connect(700, address, () => setTimeout(done, 3000)).resume()' "$carrier"
done
