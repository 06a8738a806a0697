/** An update must leave those containers healthy that were healthy before it. */
import { test } from 'uvu'
import * as assert from 'uvu/assert'
import { describeProbeFailure } from '../../../scripts/lib/hosts/probe-failure.ts'
import type { UpkeepRequest } from '../../../scripts/lib/procedures/upkeep/request.ts'
import { containerProbe } from '../../engine/scripted-probes.ts'
import { createFakeUpkeepHosts, upkeepDemoLab } from '../maintenance/cluster-double.ts'

/** pve3 has an application, whose probe prints `before` until the package is updated. */
function createUpdate(before: string, after: string) {
  const { run, hosts, commands } = createFakeUpkeepHosts({ tinc: '2' })
  const health = () => ({ exit: 1, stdout: hosts['pve3']!.has['tinc'] === '2' ? after : before, stderr: '' })
  const { rendering } = upkeepDemoLab
  const bundle = rendering.hosts['pve3']!
  const parts = bundle.parts.with(0, { ...bundle.parts[0]!, probe: [containerProbe] })

  const request: Partial<UpkeepRequest> = {
    target: { ...rendering, hosts: { ...rendering.hosts, pve3: { ...bundle, parts } } },
    commands: {
      ...commands,
      query: (host, args) => (args[0] === 'health' ? Promise.resolve(health()) : commands.query(host, args)),
    },
    checkGroupHealth(groups, lost) {
      const members = groups.flatMap((group) => group.members).filter(({ host }) => !lost.includes(host))
      const probe = members.flatMap(({ up }) => up).find(({ subject }) => subject !== undefined)
      return Promise.resolve(probe === undefined ? null : describeProbeFailure(probe, health()))
    },
  }
  return () => run(request)
}

const db = 'db fails its health check\n'

test('a container that was unhealthy before does not stop an update', async () => {
  assert.is((await createUpdate(db, db)()).failure, null)
})

test('it does not hide one that the update has broken, not even from the next run', async () => {
  const update = createUpdate(db, `${db}web has exited with 1\n`)
  for (const attempt of ['first', 'second'])
    assert.match((await update()).failure?.what ?? '', /: shop: web has exited with 1$/, attempt)
})

test.run()
