/**
 * Prints how long the everyday commands take on three nodes with HA, and how many programs of Proxmox VE they start. Run it
 * on an idle machine. With QUORATE_COMPARE=CHECKOUT, it also measures that version, and expects the same reports from it.
 */
import * as assert from 'uvu/assert'
import { repositoryRoot } from '../conventions/source-tree.ts'
import { createCommandTimer, type CommandTimer } from './harness/command-timer.ts'
import { bootLab, lanLab, writeLab, type ProxmoxNodes } from './harness/nodes.ts'
import { printProgress, sequentialSuite } from './harness/sequential-suite.ts'
import { createLabUser, type LabUser } from './harness/user.ts'

const test = sequentialSuite('the times of commands')
let user: LabUser
let nodes: ProxmoxNodes
let timer: CommandTimer

const otherCheckout = process.env['QUORATE_COMPARE']
const checkouts = [repositoryRoot, ...(otherCheckout === undefined ? [] : [otherCheckout])]
const reports = ['deploy', 'drift', 'status']

const formatNetworks = (mtu: number) =>
  `${lanLab(3)['networks.yaml']}mesh: { carrier: wireguard, subnets: [10.4.0.0/24], mtu: ${mtu} }\n`
const formatNode = (id: number) => `${lanLab(3)[`nodes/pve${id}.yaml`]}  mesh: 10.4.0.${id}\n`
const proxmox = `version: 9
storage:
  local-zfs: { zfspool: rpool/data, content: [images, rootdir] }
  safe: { dir: /mnt/rehearsal, shared: true, content: [backup] }
`

const findNode = (vmid: number) => `pve${(vmid % 3) + 1}`
function formatGuest(vmid: number, keys: object = {}): Record<string, string> {
  const create = { disk: '1GiB', storage: 'local-zfs' }
  const guest = { type: 'lxc', vmid, node: findNode(vmid), addresses: { lan: `192.0.2.${vmid}` }, create, ...keys }
  return { [`guests/guest${vmid}.yaml`]: JSON.stringify(guest) }
}

async function measureReports(guests: number, rounds: readonly number[]): Promise<void> {
  for (const line of ['deploy --apply', 'drift', 'status'])
    for (const [index, checkout] of checkouts.entries())
      await timer.measure(`${line}, ${guests} guests`, checkout, rounds[index]!, () => user.quorate(line))
}

/** Both versions run at once, so that they see the same cluster. A report may still catch a change, so it has two tries. */
async function assertSameReports(situation: string): Promise<void> {
  if (otherCheckout === undefined) return

  for (const line of reports.flatMap((each) => [each, `${each} --json`])) {
    const runBoth = () =>
      Promise.all(
        checkouts.map(async (checkout) => {
          user.useCheckout(checkout)
          const { exit, stdout } = await user.quorate(line, null)
          return `exit ${exit}\n${stdout.replaceAll(/\d\d:\d\d:\d\d|\d+ (?:s|min) ago|"ageSeconds": ?\d+/g, 'TIME')}`
        }),
      )
    let [ours, theirs] = await runBoth()
    if (ours !== theirs) [ours, theirs] = await runBoth()
    assert.fixture(ours!, theirs!, `${line}, ${situation}`)
  }
  user.useCheckout(repositoryRoot)
  printProgress(`the reports are the same ${situation}`)
}

test('three nodes get three containers with backups, one of them with HA', async () => {
  user = await createLabUser(null)
  writeLab(user.lab, {
    ...lanLab(3),
    ...Object.fromEntries([1, 2, 3].map((id) => [`nodes/pve${id}.yaml`, formatNode(id)])),
    'networks.yaml': formatNetworks(1420),
    'services/corosync.yaml': 'cluster: bed\nlinks: [mesh]\n',
    'services/hosts.yaml': 'network: lan\n',
    'services/proxmox.yaml': proxmox,
    'services/wireguard.yaml': 'over: lan\nnetworks: { mesh: { port: 51820 } }\n',
  })
  nodes = await bootLab(user.lab)
  await user.trust(nodes)
  user.commit({
    'services/proxmox.yaml': `${proxmox}backups: { storage: safe }\n`,
    ...formatGuest(102, { backup: 'daily' }),
    ...formatGuest(103, { backup: 'daily' }),
    ...formatGuest(104, { backup: 'daily', survives: { node: '15m' } }),
  })
  await user.quorate('deploy --apply --adopt --accept-outage watchdog')

  const backUp = (vmid: number) => `vzdump ${vmid} --storage safe --mode snapshot --compress zstd`
  await Promise.all([102, 103, 104].map((vmid) => nodes.until(findNode(vmid), backUp(vmid), 300)))
  for (const job of ['104-0', '104-1']) await nodes.until('pve3', `pvesr run --id ${job}`, 400)
  await nodes.until('pve1', "ha-manager status | grep 'ct:104 (pve3, started)'", 120)
  timer = await createCommandTimer(nodes, user)
})

// The durations are only printed, because tests do not assert on timing.
test('the reports are timed with 3 guests', () => measureReports(3, [3, 3]))

test('a change of the network that carries corosync is timed', async () => {
  for (const [index, checkout] of checkouts.entries()) {
    user.commit({ 'networks.yaml': formatNetworks(1400 - index) })
    await timer.measure('a network change', checkout, 1, async () =>
      assert.match((await user.quorate('deploy --apply')).output, 'HA rearmed'),
    )
  }
})

test('a new container is timed', async () => {
  for (const [index, checkout] of checkouts.entries()) {
    user.commit(formatGuest(105 + index))
    await timer.measure('a new container', checkout, 1, () => user.quorate('deploy --apply'))
    await nodes.sh(findNode(105 + index), `pct stop ${105 + index}`)
  }
})

test('the reports are timed with 30 guests, of which 27 are stopped', async () => {
  const vmids = Array.from({ length: 27 - checkouts.length }, (_, index) => 110 + index)
  // They never start, so they need no system.
  const create = (vmid: number) => `pvesm alloc local-zfs ${vmid} subvol-${vmid}-disk-0 1G --format subvol
    printf '%s\\n' 'arch: amd64' 'hostname: guest${vmid}' 'ostype: debian' 'rootfs: local-zfs:subvol-${vmid}-disk-0,size=1G' \\
      'net0: name=eth0,bridge=vmbr0,hwaddr=BC:24:11:00:00:${vmid - 100},ip=192.0.2.${vmid}/24,type=veth' >/etc/pve/lxc/${vmid}.conf`
  for (const vmid of vmids) await nodes.sh(findNode(vmid), create(vmid))

  user.commit(Object.assign({}, ...vmids.map((vmid) => formatGuest(vmid, { create: { existing: true } }))))
  await user.quorate('deploy --apply --adopt')
  await measureReports(30, [3, 1])
  timer.print()
  await assertSameReports('with all nodes')
})

test('the reports stay the same during a failover, with a node down, and without quorum', async () => {
  if (otherCheckout === undefined) return
  await nodes.twin.powerOff('pve3')
  await assertSameReports('during a failover')
  await nodes.until('pve1', "ha-manager status | grep 'ct:104 (pve[12], started)'", 400)
  await assertSameReports('with a node down')

  // The node with the guest would reset itself without quorum.
  await nodes.sh('pve1', 'ha-manager crm-command disarm-ha freeze')
  await nodes.until('pve1', "ha-manager status | grep '^fencing disarmed'", 180)
  await nodes.twin.powerOff('pve2')
  await nodes.until('pve1', "ha-manager status | grep 'No quorum'", 120)
  await assertSameReports('without quorum')
})

test.after(() => nodes.twin.close())
test.run()
