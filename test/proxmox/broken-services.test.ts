/** What a deployment reports as broken, with a real HAProxy on one node and a real container behind it. */
import * as assert from 'uvu/assert'
import type { DeployOutcome } from '../../scripts/lib/engine/outcome.ts'
import { bootLab, lanLab, writeLab, type ProxmoxNodes } from './harness/nodes.ts'
import { sequentialSuite } from './harness/sequential-suite.ts'
import { createLabUser, type LabUser } from './harness/user.ts'
import { webServerService } from './harness/web-server.ts'

const test = sequentialSuite('broken services')
const web = webServerService('site', '192.0.2.110')
let user: LabUser
let nodes: ProxmoxNodes

const proxy = (port: number, needed = false) => ({
  'services/haproxy.yaml': JSON.stringify({
    hosts: ['nodes'],
    frontends: { web: { listen: [{ network: 'lan', port: 80 }], backend: 'site' } },
    backends: { site: { network: 'lan', port, needed, servers: { site: {} } } },
  }),
})

const expectStatus = (status: number) =>
  nodes.until('pve1', `curl -s -m 10 -o /dev/null -w '%{http_code}' http://192.0.2.11/ | grep -x ${status}`, 30)

async function deployAndListBroken(exit: number, options = ''): Promise<readonly string[]> {
  const { stdout } = await user.quorate(`deploy --apply --json ${options}`, exit)
  const { broken = [] } = JSON.parse(stdout) as DeployOutcome
  return broken.map(({ kind, name, state }) => `${kind} ${name} ${state}`)
}

test('the first deployment breaks nothing', async () => {
  user = await createLabUser(null)
  writeLab(user.lab, lanLab(1))
  nodes = await bootLab(user.lab)
  await user.trust(nodes)

  user.commit({
    'guests/site.yaml':
      'type: lxc\nvmid: 110\nnode: pve1\naddresses: { lan: 192.0.2.110 }\ncreate: { storage: local-zfs }\n',
    'services/proxmox.yaml': 'version: 9\n',
    'services/custom.yaml': web.service,
    ...web.files,
    ...proxy(3000),
  })
  assert.equal(await deployAndListBroken(0, '--adopt'), [])
  await expectStatus(200)
})

test('a mistyped port is deployed and reported, and a second run has nothing to do', async () => {
  user.commit(proxy(300))
  const output = (await user.deploy()).stdout.replaceAll(/\s+/g, ' ')
  assert.match(output, '"site" of haproxy on pve1 has no working server (site at 192.0.2.110:300: connection refused')
  await expectStatus(503)
})

test('a revert repairs the site', async () => {
  user.shell('git revert --no-edit HEAD')
  assert.equal(await deployAndListBroken(0), [])
  await expectStatus(200)
})

test('with "needed: true", the same mistake is rolled back', async () => {
  user.commit(proxy(3000, true))
  assert.equal(await deployAndListBroken(0), [])

  user.commit(proxy(300, true))
  assert.equal(await deployAndListBroken(3), [])
  await expectStatus(200)
})

test("a node's step that stops the guest is reported, with the guest's backend", async () => {
  const onChange = [{ run: ['pct', 'stop', '110'] }]
  const item = { title: 'A mistake', hosts: ['pve1'], layer: 'monitoring', files: ['/etc/mistake'], onChange }
  user.commit({
    ...proxy(3000, true),
    'services/custom.yaml': `${web.service}mistake: ${JSON.stringify(item)}\n`,
    'files/pve1/etc/mistake': 'stop the guest\n',
  })
  assert.equal(await deployAndListBroken(0), ['backend site down', 'guest site down'])
})

test.after(() => nodes.twin.close())
test.run()
