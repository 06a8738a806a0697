/** Transcripts of `quorate maintenance`. */
import { test } from 'uvu'
import { createClusterDouble } from '../maintenance/cluster-double.ts'
import { storageServerFiles, withCluster } from './cluster-hosts.ts'

test('the start and the end of a maintenance match their transcript', () =>
  withCluster(storageServerFiles, createClusterDouble().request.commands, async ({ run, compareWith }) => {
    await run('gpu and nas cannot migrate, and app and shop have their disks on nas.', 'maintenance start pve1')
    await run('The same as JSON.', 'maintenance start pve1 --json')
    await run('The cluster cannot spare a second node.', 'maintenance start pve1 --without pve2 --apply', 4)
    await run('All nodes are up.', 'maintenance start pve1 --apply')
    await run('A second run.', 'maintenance start pve1 --apply')
    await run('Another node is in maintenance.', 'maintenance start pve2 --apply', 4)
    await run('The dry run of the end.', 'maintenance end pve1')
    await run('The end.', 'maintenance end pve1 --apply')
    await run('A second run.', 'maintenance end pve1 --apply')
    compareWith('maintenance')
  }))

test('a maintenance whose start and end fail and are resumed matches its transcript', () => {
  const { request, setup } = createClusterDouble()
  return withCluster(storageServerFiles, request.commands, async ({ run, compareWith }) => {
    setup.replicated.push('nas')
    setup.stuck.add('nas')
    await run('nas has a replica, but its migration fails.', 'maintenance start pve1 --apply', 4)
    setup.stuck.clear()
    await run('The migration works again.', 'maintenance start pve1 --apply --json')
    setup.stuck.add('cache')
    await run('cache fails to migrate back.', 'maintenance end pve1 --apply', 4)
    setup.stuck.clear()
    await run('The migration works again.', 'maintenance end pve1 --apply --json')
    compareWith('maintenance-resumed')
  })
})

test.run()
