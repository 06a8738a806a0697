/**
 * Prints how long the everyday commands take on three nodes with HA, and how many programs of Proxmox VE they start. Run it
 * on an idle machine. With QUORATE_COMPARE=CHECKOUT, it also measures that version.
 */
import * as assert from 'uvu/assert'
import { repositoryRoot } from '../../conventions/source-tree.ts'
import { createCommandTimer, type CommandTimer } from '../harness/command-timer.ts'
import { deployEverydayLab, findNode, formatGuest, formatNetworks } from '../harness/everyday-lab.ts'
import type { ProxmoxNodes } from '../harness/nodes.ts'
import { sequentialSuite } from '../harness/sequential-suite.ts'
import type { LabUser } from '../harness/user.ts'

const test = sequentialSuite('the times of commands')
let user: LabUser
let nodes: ProxmoxNodes
let timer: CommandTimer

const otherCheckout = process.env['QUORATE_COMPARE']
const checkouts = [repositoryRoot, ...(otherCheckout === undefined ? [] : [otherCheckout])]

async function measureReports(guests: number, rounds: readonly number[]): Promise<void> {
  for (const line of ['deploy --apply', 'drift', 'status'])
    for (const [index, checkout] of checkouts.entries())
      await timer.measure(`${line}, ${guests} guests`, checkout, rounds[index]!, () => user.quorate(line))
}

test('three nodes get three containers with backups, one of them with HA', async () => {
  ;({ user, nodes } = await deployEverydayLab())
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
    printf '%s\\n' 'arch: amd64' 'hostname: guest${vmid}' 'ostype: debian' 'unprivileged: 1' 'rootfs: local-zfs:subvol-${vmid}-disk-0,size=1G' \\
      'net0: name=eth0,bridge=vmbr0,hwaddr=BC:24:11:00:00:${vmid - 100},ip=192.0.2.${vmid}/24,type=veth' >/etc/pve/lxc/${vmid}.conf`
  for (const vmid of vmids) await nodes.sh(findNode(vmid), create(vmid))

  user.commit(Object.assign({}, ...vmids.map((vmid) => formatGuest(vmid, { create: { existing: true } }))))
  await user.quorate('deploy --apply --adopt')
  await measureReports(30, [3, 1])
  timer.print()
})

test.after(() => nodes.twin.close())
test.run()
