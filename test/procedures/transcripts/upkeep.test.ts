/** Transcripts of `quorate upkeep`. */
import { test } from 'uvu'
import { createClusterDouble, createFakeUpkeepHosts } from '../maintenance/cluster-double.ts'
import { storageServerFiles, withCluster } from './cluster-hosts.ts'

const createOutdatedHosts = () => createFakeUpkeepHosts({ corosync: '2', 'linux-image-2': '2', tinc: '2' })

test('a rolling update of packages and kernels matches its transcript', () =>
  withCluster({}, createOutdatedHosts().commands, async ({ run, compareWith }) => {
    await run('Every node has three updates. pve1 has an HA guest (110) and a replicated one (111).', 'upkeep')
    await run('The same as JSON.', 'upkeep --json')
    await run('All nodes are up.', 'upkeep --apply')
    await run('A second run.', 'upkeep --apply')
    compareWith('upkeep')
  }))

test('a refused update matches its transcript', () =>
  withCluster({}, createOutdatedHosts().commands, async ({ run, compareWith }) => {
    await run('The cluster cannot spare a second node.', 'upkeep --without pve3 --apply', 4)
    compareWith('upkeep-refused')
  }))

test('an update that fails and is resumed matches its transcript', () => {
  const { hosts, commands } = createOutdatedHosts()
  return withCluster({}, commands, async ({ run, compareWith }) => {
    hosts['pve1']!.says = { install: 'E: Sub-process /usr/bin/dpkg returned an error code (1)' }
    await run('dpkg fails after the HA guest has left pve1.', 'upkeep --only pve1 --apply', 4)
    await run('The update of pve1 is unfinished.', 'upkeep --only pve1')
    hosts['pve1']!.says = {}
    await run('dpkg works again.', 'upkeep --only pve1 --apply --json')
    compareWith('upkeep-resumed')
  })
})

test('the reboot of a node with a storage server and HA guests matches its transcript', () =>
  withCluster(storageServerFiles, createClusterDouble().request.commands, async ({ run, compareWith }) => {
    await run('pve1 needs a reboot. gpu cannot migrate, and app and shop have their disks on nas.', 'upkeep')
    await run('The reboot.', 'upkeep --apply')
    compareWith('upkeep-drain')
  }))

test.run()
