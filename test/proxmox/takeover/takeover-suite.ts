/** This version takes over a lab from a release, in the middle of a maintenance. NUT simulates the UPS. */
import * as assert from 'uvu/assert'
import { setStatus, upsFile } from '../downtime/battery.ts'
import { powerFile } from '../downtime/lab.ts'
import { assertLabIsHealthy, waitForWiki } from '../harness/rented-lab.ts'
import { sequentialSuite } from '../harness/sequential-suite.ts'
import { assertMoreGuestsWork, deployMoreGuests, readMoreGuests } from './more-guests.ts'
import {
  bootReleasedLab,
  deployWiki,
  deployWithoutRestarts,
  readStored,
  readUnitInvocations,
  rebootEachNode,
  takeOver,
  type ReleasedLab,
} from './released-lab.ts'

export function createTakeoverSuite(release: string, { hasMoreGuests = false } = {}) {
  const test = sequentialSuite(`a lab that release ${release} deployed`)
  let lab: ReleasedLab
  let storedBeforeMaintenance: string
  let moreGuestsBefore: readonly string[]

  test('the release forms the cluster', async () => {
    lab = await bootReleasedLab(release)
  })

  test('the release deploys an HA container with backups, and a UPS', async () => {
    setStatus(lab.nodes, 'OL')
    await deployWiki(lab, 'pve2', { 'services/power.yaml': powerFile(), 'services/ups.yaml': upsFile })
    await assertUpsIsMonitored(lab)
  })

  if (hasMoreGuests)
    test('the release creates a container that uses DHCP, and a cloud VM', async () => {
      await deployMoreGuests(lab)
      moreGuestsBefore = await readMoreGuests(lab.nodes)
    })

  test("the release takes the container's node into maintenance", async () => {
    storedBeforeMaintenance = await readStored(lab.nodes)
    assert.match((await lab.user.quorate('maintenance start pve2 --apply')).stdout, 'safe to power off')
    assert.is.not(await waitForWiki(lab.nodes), 'pve2')
  })

  test('this version takes over without restarting the guest or a VPN, and the maintenance continues', async () => {
    // The changelog's step for a service without a password on a public address.
    const acceptance = 'acceptWarnings: [{ rule: service-exposed, subject: ups.host, reason: The provider filters. }]'
    lab.user.shell(`echo '${acceptance}' >>lab/lab.yaml`)
    lab.user.commit()
    await takeOver(lab)
    assert.match((await lab.user.quorate('status')).stdout, 'maintenance end pve2')
    await assertUpsIsMonitored(lab)
  })

  test('this version ends the maintenance, which moves the container back, and then updates the node', async () => {
    const { nodes, user } = lab
    // The maintenance has stopped keepalived.
    const readOtherUnits = async () => (await readUnitInvocations(nodes)).join('\n').replaceAll(/^keepalived .*/gm, '')
    const before = await readOtherUnits()
    await user.quorate('maintenance end pve2 --apply')
    assert.is(await waitForWiki(nodes), 'pve2')
    assert.not.match(await nodes.sh('pve1', 'cat /etc/pve/ha/manager_status'), '"maintenance"')
    await deployWithoutRestarts(lab)
    await assertLabIsHealthy(user, nodes)
    assert.not.match((await user.quorate('status')).stdout, 'maintenance')
    assert.is(await readOtherUnits(), before)
    // The other guests now get backups by default.
    const inJob = hasMoreGuests ? 'vmid 110,120,130' : 'vmid 110'
    assert.is(await readStored(nodes), storedBeforeMaintenance.replace('vmid 110', inJob))
  })

  if (hasMoreGuests)
    test('the other container and the VM have neither restarted nor changed', async () => {
      assert.equal(await readMoreGuests(lab.nodes), moreGuestsBefore)
      await assertMoreGuestsWork(lab.nodes)
    })

  test('the lab survives a reboot of each node', async () => {
    await rebootEachNode(lab, hasMoreGuests ? assertMoreGuestsWork : undefined)
    await assertUpsIsMonitored(lab)
  })

  test.after(() => lab.nodes.twin.close())
  return test
}

async function assertUpsIsMonitored({ nodes }: ReleasedLab) {
  const listClients = 'upsc ups | grep -x "ups.status: OL"; test "$(upsc -c ups | wc -l)" = 3'
  await nodes.until('pve1', listClients, 120)
  for (const node of nodes.names) await nodes.sh(node, 'systemctl is-active nut-monitor')
  for (const node of ['pve2', 'pve3']) await nodes.sh(node, 'systemctl is-active quorate-battery-shutdown.path')
}
