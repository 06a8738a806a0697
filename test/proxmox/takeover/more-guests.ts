/** A container that uses DHCP and a VM from the cloud image, both on pve3, for a release to create. */
import { readFileSync } from 'node:fs'
import { join } from 'node:path'
import * as assert from 'uvu/assert'
import type { ProxmoxNodes } from '../harness/nodes.ts'
import type { ReleasedLab } from './released-lab.ts'

const sensor = `type: lxc
vmid: 130
node: pve3
addresses: { services: { dhcp: true, address: 10.1.0.30, mac: 'bc:24:11:00:01:30' } }
create: { storage: local-zfs }
`
const app = `type: vm
vmid: 120
node: pve3
memory: 768MiB
timeoutFactor: 10
addresses: { services: 10.1.0.21 }
create: { storage: images, disk: 4GiB, image: 'local:import/debian-13-genericcloud-amd64.qcow2' }
`

const inSensor = (nodes: ProxmoxNodes, script: string) => nodes.until('pve3', `pct exec 130 -- sh -ec '${script}'`, 120)

/** Waits for the VM, which needs minutes to boot under emulation. */
function inApp(nodes: ProxmoxNodes, script: string): Promise<string> {
  const ssh = 'ssh -o BatchMode=yes -o StrictHostKeyChecking=no -o UserKnownHostsFile=/dev/null'
  return nodes.until('pve3', `${ssh} 10.1.0.21 'set -e; ${script}'`, 600)
}

export async function deployMoreGuests({ nodes, user }: ReleasedLab): Promise<void> {
  const proxmox = readFileSync(join(user.lab, 'services/proxmox.yaml'), 'utf8')
  user.commit({
    'guests/app.yaml': app,
    'guests/sensor.yaml': sensor,
    'services/dnsmasq.yaml': 'network: services\nservers: { pve1: { ranges: [10.1.0.100-10.1.0.149] } }\n',
    'services/hosts.yaml': 'network: services\nhosts: [app, sensor]\n',
    'services/proxmox.yaml': proxmox.replace(
      /^storage:\n/m,
      '$&  images: { dir: /var/lib/images, content: [images] }\n',
    ),
  })
  await user.deploy('--adopt')

  await inSensor(nodes, 'echo kept >/srv/note')
  await inApp(nodes, 'echo kept >/srv/note; sync')
  await assertMoreGuestsWork(nodes)
}

/** Both have their data and their managed file, and the container has its reserved address. */
export async function assertMoreGuestsWork(nodes: ProxmoxNodes): Promise<void> {
  const script = 'cat /srv/note; grep -ow -m1 10.1.0.20 /etc/hosts'
  await inSensor(nodes, 'ip address show eth0 | grep "10.1.0.30/24 .*dynamic"')
  assert.is(await inSensor(nodes, script), 'kept\n10.1.0.20')
  assert.is(await inApp(nodes, script), 'kept\n10.1.0.20')
}

/** Changes when either guest restarts, or gets other settings or disks. */
export async function readMoreGuests(nodes: ProxmoxNodes): Promise<readonly string[]> {
  return [
    await nodes.sh('pve3', 'lxc-info -p -n 130; cat /etc/pve/lxc/130.conf /etc/pve/qemu-server/120.conf'),
    await inApp(nodes, 'cat /proc/sys/kernel/random/boot_id'),
  ]
}
