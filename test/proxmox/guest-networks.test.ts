/**
 * Guests in networks in which their node has no address, on one real node. The test bed's kernel has no VLANs, so
 * veth devices simulate nic0.20 and nic0.30. Tagged traffic is tested in vm/vlans.test.ts.
 */
import * as assert from 'uvu/assert'
import { useOnlyArchiveScript } from '../tools/debian-archive.ts'
import { archiveMountPoint } from './harness/extra-packages.ts'
import { bootLab, lanLab, writeLab, type ProxmoxNodes } from './harness/nodes.ts'
import { assertReimportChangesNothing } from './harness/reimport.ts'
import { sequentialSuite } from './harness/sequential-suite.ts'
import { politeBootCode, writeBootImageScript } from './harness/tiny-vm.ts'
import { createLabUser, type LabUser } from './harness/user.ts'

const test = sequentialSuite('guest networks')
let user: LabUser
let nodes: ProxmoxNodes

const sh = (script: string) => nodes.sh('pve1', script)
const nic = () => sh('grep ^net /etc/pve/lxc/110.conf')
const networks = (vlan: number) => `lan: { carrier: physical, subnets: [192.0.2.0/24], bridge: vmbr0 }
iot: { carrier: physical, bridge: vmbr0, vlan: ${vlan}, subnets: [10.20.0.0/24], gateway: 10.20.0.1 }
tenant: { carrier: physical, bridge: tenant, subnets: [10.40.0.0/24] }
`
const camera = (addresses: string) =>
  `type: lxc\nvmid: 110\nnode: pve1\naddresses: { ${addresses} }\ncreate: { storage: local-zfs }\n`
const resolver = (end: number) => ({ 'services/resolver.yaml': `hosts: [camera]\nservers: [192.0.2.${end}]\n` })
const assertDeployed = async (end: number) =>
  assert.match(await sh('pct exec 110 -- cat /etc/resolv.conf'), `nameserver 192.0.2.${end}`)

/** Proxmox VE tags only physical ports, and nic0 is a veth device here, so ip is wrapped to leave that out. */
const simulateVlans = String.raw`for tag in 20 30; do ip link add nic0.$tag type veth peer name switch$tag; done
mv /usr/bin/ip /usr/bin/ip.real
cat >/usr/bin/ip <<'END'
#!/bin/bash
case "$*" in *-json*) ;; *) exec -a ip /usr/bin/ip.real "$@" ;; esac
(exec -a ip /usr/bin/ip.real "$@") | sed 's/\("ifname":"nic0",[^{]*{\)"info_kind":"veth",/\1/'
END
chmod 755 /usr/bin/ip`

/** A bridge like an SDN VNet, with a DHCP server in a namespace of its own. */
const createTenantBridge = `${useOnlyArchiveScript(archiveMountPoint)}
apt-get update; apt-get install --yes --no-install-recommends dnsmasq-base
ip link add tenant type bridge; ip link set tenant up
systemd-run --unit dhcp -p PrivateNetwork=yes dnsmasq -k -p 0 -C /dev/null -F 10.40.0.100,10.40.0.150 -G bc:24:11:00:00:05,10.40.0.77
sleep 2; pid=$(systemctl show -P MainPID dhcp)
ip link add router type veth peer name eth0 netns $pid; ip link set router master tenant up
nsenter -t $pid -n sh -c 'ip address add 10.40.0.1/24 dev eth0; ip link set eth0 up'`

test('a tagged container is created, and gets its files although its node has no address in the VLAN', async () => {
  user = await createLabUser(null)
  writeLab(user.lab, { ...lanLab(1), 'networks.yaml': networks(20), 'services/proxmox.yaml': 'version: 9\n' })
  nodes = await bootLab(user.lab)
  await user.trust(nodes)
  await sh(simulateVlans)
  user.commit({ 'guests/camera.yaml': camera('iot: 10.20.0.5'), ...resolver(51) })
  await user.deploy()
  assert.match(await nic(), /^net0: name=eth0,bridge=vmbr0,gw=10.20.0.1,hwaddr=\S+,ip=10.20.0.5\/24,tag=20,type=veth$/)
  await assertDeployed(51)
  assert.not.match(await sh('ip address'), '10.20.0.')
})

test('changing the VLAN keeps the NIC and its MAC address', async () => {
  const before = await nic()
  user.commit({ 'networks.yaml': networks(30), ...resolver(52) })
  await user.deploy()
  assert.is(await nic(), before.replace('tag=20', 'tag=30'))
  assert.match(await sh('ip link show veth110i0'), 'master vmbr0v30')
})

test('after the tagged container is imported into a new lab, a deployment changes nothing', async () => {
  // The container's own records would show that it belongs to another lab.
  await sh('pct exec 110 -- mv /var/lib/quorate /root/records')
  const { guests } = await assertReimportChangesNothing(nodes, ['camera'])
  await sh('pct exec 110 -- sh -c "rm -rf /var/lib/quorate; mv /root/records /var/lib/quorate"')
  assert.equal(guests['camera']?.addresses, { vlan30: { address: '10.20.0.5', gateway: '10.20.0.1' } })
})

test('a bridge that the lab does not manage must exist, and the container is reached on it', async () => {
  const before = await nic()
  user.commit({ 'guests/camera.yaml': camera('tenant: 10.40.0.5'), ...resolver(53) })
  assert.match((await user.quorate('deploy --apply', 4)).output, 'pve1 has no bridge tenant')
  assert.is(await nic(), before)
  await sh(createTenantBridge)
  await user.deploy()
  assert.match(await nic(), /^net0: name=eth0,bridge=tenant,hwaddr=\S+,ip=10.40.0.5\/24,type=veth$/)
  await assertDeployed(53)
})

test('the container gets an address by DHCP, and is reached although the lab does not know it', async () => {
  const addresses = "tenant: { dhcp: true, mac: 'bc:24:11:00:00:05' }"
  user.commit({ 'guests/camera.yaml': camera(addresses), ...resolver(54) })
  await user.deploy()
  assert.is(await nic(), 'net0: name=eth0,bridge=tenant,hwaddr=BC:24:11:00:00:05,ip=dhcp,type=veth')
  await nodes.until('pve1', 'pct exec 110 -- ip address | grep 10.40.0.77/24', 60)
  await assertDeployed(54)
  await user.quorate('status', 0)
})

const routerNics = async () =>
  (await sh('grep ^net /etc/pve/qemu-server/120.conf')).replaceAll(/ virtio=[^,]*,bridge=/g, '').split('\n')
const routerPid = () => sh('cat /run/qemu-server/120.pid')

/** Returns the plan, and whether the deployment has rebooted the VM. */
async function changeRouter(addresses: object) {
  const create = { iso: 'local:iso/router.iso', storage: 'disks', disk: '1GiB' }
  const before = await routerPid().catch(() => '')
  const router = { type: 'vm', vmid: 120, node: 'pve1', os: 'other', memory: '128MiB', addresses, create }
  user.commit({ 'guests/router.yaml': JSON.stringify(router) })
  const { output } = await user.quorate('plan --base HEAD~1')
  await user.deploy()
  return { plan: output.replaceAll(/\s+/g, ' '), isRebooted: (await routerPid()) !== before }
}

test('the NICs of a new VM have the numbers that the plan shows', async () => {
  await sh(`pvesm add dir disks --path /var/lib/disks --content images
    cd /tmp; ${writeBootImageScript('boot', politeBootCode)}; truncate -s 2K boot
    genisoimage -quiet -o /var/lib/vz/template/iso/router.iso -b boot -no-emul-boot boot`)
  const { plan } = await changeRouter({ tenant: '10.40.0.2', lan: '192.0.2.120', iot: '10.20.0.2' })
  assert.match(plan, 'net0 is in iot, net1 is in lan, net2 is in tenant')
  assert.equal(await routerNics(), ['net0:vmbr0,tag=30', 'net1:vmbr0', 'net2:tenant'])
})

test('a VM without a cloud-init drive is not rebooted for an address or a removed NIC, as the plan says', async () => {
  const addresses = { tenant: '10.40.0.2', lan: '192.0.2.121' }
  const { plan, isRebooted } = await changeRouter(addresses)
  assert.match(plan, /router is disconnected from iot.*is not rebooted/)
  assert.equal([/reboots/i.test(plan), isRebooted], [false, false])
  assert.equal(await routerNics(), ['net1:vmbr0', 'net2:tenant'])
  assert.not.match(await sh('cat /etc/pve/qemu-server/120.conf; ip link'), /PENDING|tap120i0/)
  await changeRouter({ ...addresses, iot: '10.20.0.2' })
  assert.equal(await routerNics(), ['net0:vmbr0,tag=30', 'net1:vmbr0', 'net2:tenant'])
})

test.after(() => nodes.twin.close())
test.run()
