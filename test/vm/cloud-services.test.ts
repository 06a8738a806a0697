/** The services of guests on the cloud image. A second VM is the node, through which quorate reaches the guest. */
import { spawn } from 'node:child_process'
import { mkdtemp, rm } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { setTimeout as sleep } from 'node:timers/promises'
import * as assert from 'uvu/assert'
import { sequentialSuite } from '../proxmox/harness/sequential-suite.ts'
import { ensureDebianArchive } from '../tools/debian-archive.ts'
import { assertSuccess } from './deployed-lab.ts'
import { addGuestServiceTests, guestNetworks, type GuestBed } from './guest-services.ts'
import { createCloudImage } from './harness/cloud-image.ts'
import { createVmBridge, startCloudVm, type CloudVm, type CloudVmSite } from './harness/cloud-vm.ts'
import { execute } from './harness/execute.ts'
import { createNetwork } from './harness/network.ts'
import { guestAddress, startOutsideServers } from './outside-servers.ts'
import { gatewayAddress as gateway, serverAddress } from './server.ts'
import { Workstation } from './workstation.ts'

const test = sequentialSuite('services in a cloud VM')
const cleanups: (() => unknown)[] = []
let bed: GuestBed

const packages = [
  ['bind9-dnsutils', 'chrony', 'dehydrated', 'dnsmasq', 'etcd-client', 'etcd-server', 'haproxy', 'keepalived'],
  ['ldap-utils', 'nftables', 'prometheus', 'prometheus-alertmanager', 'prometheus-node-exporter', 'slapd'],
].flat()

const lab = {
  'lab.yaml': `name: bed
domain: bed.internal
platform: debian
debian: 13
packages: install
timeoutFactor: 10
management: { network: lan }
`,
  'networks.yaml': guestNetworks,
  'nodes/pve1.yaml': `id: 1\naddresses: { lan: { port: eth0, address: ${serverAddress} } }\n`,
  'guests/web.yaml': `type: vm\nvmid: 110\nnode: pve1\naddresses: { lan: ${guestAddress} }\n`,
}

async function createSite(): Promise<CloudVmSite> {
  const folder = await mkdtemp(join(tmpdir(), 'quorate-vm-'))
  const network = await createNetwork(`${gateway}/24`)
  cleanups.push(
    () => rm(folder, { recursive: true }),
    () => network.close(),
  )

  const site = { folder, network, gateway, image: join(folder, 'cloud.img'), identity: join(folder, 'id_ed25519') }
  await createCloudImage(site.image)
  await createVmBridge(site)
  await execute(['ssh-keygen', '-q', '-t', 'ed25519', '-N', '', '-C', 'test', '-f', site.identity])

  const serve = network.inside(['python3', '-m', 'http.server', '--bind', gateway, '80'])
  const mirror = spawn('env', serve, { cwd: await ensureDebianArchive(packages), stdio: 'ignore' })
  cleanups.push(() => mirror.kill())
  return site
}

async function retry({ sh }: CloudVm, script: string): Promise<string> {
  const deadline = Date.now() + 30 * 60_000
  for (;;) {
    try {
      return await sh(script)
    } catch (error) {
      if (Date.now() > deadline) throw error
      await sleep(10_000)
    }
  }
}

async function reboot(vm: CloudVm): Promise<void> {
  await vm.sh('touch /run/old-boot; systemd-run --on-active=2 systemctl reboot')
  await retry(vm, 'test ! -e /run/old-boot')
}

test('the cloud image boots with systemd-resolved and AppArmor', async () => {
  const site = await createSite()
  const outside = await startOutsideServers(join(site.folder, 'pebble'), gateway, site.network.inside([]))
  const [node, guest] = [await startCloudVm(site, 'pve1', serverAddress), await startCloudVm(site, 'web', guestAddress)]
  cleanups.push(() => outside.stop(), node.cutPower, guest.cutPower)

  const workstation = new Workstation(site.folder, site.network)
  const quorate = async (line: string) => {
    const login = /^(?:deploy|drift|trust)/.test(line) ? ['--identity', site.identity] : []
    const result = await workstation.quorate(...line.split(' '), ...login)
    assertSuccess(result)
    return result.output
  }
  const commit: GuestBed['commit'] = (files) => workstation.commit('Change the lab', files)
  const setSecret: GuestBed['setSecret'] = (name, value) => workstation.setSecret(name, value)
  bed = { type: 'vm', outside, quorate, commit, setSecret, sh: guest.sh, reboot: () => reboot(guest) }

  await workstation.init('--node', `pve1=${serverAddress}/24`, '--platform=debian', '--port=eth0')
  await rm(join(site.folder, 'my-lab/lab/services'), { recursive: true, force: true })
  await commit(lab)
  await quorate('secrets keygen')
  for (const [name, vm] of Object.entries({ pve1: node, web: guest })) {
    const key = await retry(vm, 'test -e /run/cloud-init/result.json; ssh-keygen -lf /etc/ssh/ssh_host_ed25519_key.pub')
    await quorate(`trust ${name}=${key.split(' ')[1]}`)
  }

  await guest.sh(
    `rm -f /etc/apt/sources.list.d/*; echo 'deb [trusted=yes] http://${gateway}/ ./' >/etc/apt/sources.list`,
  )
  assert.is(
    await guest.sh('readlink -f /etc/resolv.conf /sbin/resolvconf; aa-enabled'),
    '/run/systemd/resolve/stub-resolv.conf\n/usr/bin/resolvectl\nYes',
  )
})

addGuestServiceTests(test, () => bed)

test.after(async () => {
  for (const cleanup of cleanups.toReversed()) await cleanup()
})
test.run()
