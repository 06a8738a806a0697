/** This version takes over a lab from 23013cf3, which had neither maintenance nor a UPS. */
import { assertLabIsHealthy } from './harness/rented-lab.ts'
import { sequentialSuite } from './harness/sequential-suite.ts'
import { bootReleasedLab, deployWiki, rebootEachNode, takeOver, type ReleasedLab } from './takeover/released-lab.ts'

const test = sequentialSuite('a lab that an earlier release deployed')
let lab: ReleasedLab

test('the release forms the cluster', async () => {
  lab = await bootReleasedLab('23013cf3')
})

test('the release creates an HA container with backups, an API token and a port forward', () => deployWiki(lab, 'pve1'))

test('this version takes over without restarting the guest or a VPN', async () => {
  await takeOver(lab)
  await assertLabIsHealthy(lab.user, lab.nodes)
})

test('the lab survives a reboot of each node', () => rebootEachNode(lab))

test.after(() => lab.nodes.twin.close())
test.run()
