/** The reports of the operations that create a container and give it its packages. Each test continues the last. */
import { existsSync, rmSync, unlinkSync } from 'node:fs'
import { suite } from 'uvu'
import * as assert from 'uvu/assert'
import { renderers } from '../../../renderers/index.ts'
import type { LabRendering } from '../../../scripts/lib/bundle/rendering.ts'
import type { DeployEvent } from '../../../scripts/lib/hosts/event.ts'
import { writeWithFolders } from '../../../scripts/lib/simulator/host-folder.ts'
import { enableUnitAtBoot, hostFilePath, startTestBench, type TestBench } from '../../deployment/bench.ts'
import { interceptMessages, type HostMessage } from '../../deployment/intercept-messages.ts'
import { customItemFiles, type CustomItem, type CustomItems } from '../../deployment/labs/custom-items.ts'
import { guestLabYaml, renderGuestLab } from '../../deployment/labs/guest-lab.ts'
import { k3sTestDoubleChecksum } from '../../deployment/labs/k3s-double.ts'
import { checkReports, onBench } from './check-reports.ts'

const onWiki = (path: string, more: object = {}): CustomItem => ({
  hosts: ['wiki'],
  layer: 'monitoring',
  files: { [path]: 'text\n' },
  ...more,
})
const motd = onWiki('/etc/motd')
const needing = (name: string, more: object = {}) =>
  onWiki(`/etc/${name}.conf`, {
    packages: { [name]: `/usr/sbin/${name}` },
    onChange: [{ unit: `${name}.service`, do: 'restart' }],
    ...more,
  })

function render(items: CustomItems, create: object = {}, files: object = {}): LabRendering {
  const wiki = { type: 'lxc', vmid: 110, node: 'pve1', addresses: { public: '192.0.2.110' } }
  return renderGuestLab({
    'lab.yaml': `${guestLabYaml}packages: install\n`,
    'nodes/pve2.yaml': null,
    'services/hosts.yaml': null,
    'guests/wiki.yaml': JSON.stringify({ ...wiki, create: { idmap: ['u 1000 1000 1', 'g 44 44 1'], ...create } }),
    ...customItemFiles(items),
    ...files,
  })
}

const test = suite<{ bench: TestBench }>('the reports of operations on a new guest')
test.before(async (context) => {
  const options = { proxmox: 'clustered', uncreatedGuests: ['wiki'] } as const
  context.bench = await startTestBench(render({ motd }), 20, renderers, options)
})
test.after(({ bench }) => bench.close())

function publish(bench: TestBench, name: string, description = `path /usr/sbin/${name}\nunit ${name}.service\n`): void {
  for (const host of ['pve1', 'wiki'])
    writeWithFolders(hostFilePath(bench, host, `run/sim/archive/${name}`), description)
}

test('a creation is reported, also if the guest is shut down again for lack of its files', async ({ bench }) => {
  const obstacle = hostFilePath(bench, 'wiki', 'etc/motd')
  writeWithFolders(`${obstacle}/own`, 'own\n')
  const expected = {
    'allow-subuids:pve1': 'done',
    'allow-subgids:pve1': 'done',
    'create-guest:wiki': 'done',
    'stop-new-guest:wiki': 'done',
  } as const
  await checkReports(onBench(bench, render({ motd })), expected, 4)

  rmSync(obstacle, { recursive: true })
  await checkReports(onBench(bench, render({ motd })), { 'create-guest:wiki': 'done' })
})

test('a guest of an earlier release gets the wait for its addresses with the next change', async ({ bench }) => {
  const onGuest = (path: string) => hostFilePath(bench, 'wiki', path)
  const links = 'etc/systemd/system/multi-user.target.wants'
  const units = ['quorate-wait-network.service', 'quorate-wait-online.service']
  for (const path of ['etc/quorate/wait-for-addresses.sh', ...units.map((unit) => `${links}/${unit}`)])
    unlinkSync(onGuest(path))
  assert.equal((await bench.deploy(render({ motd }))).operations ?? [], [])

  const changed = render({ motd: { ...motd, files: { '/etc/motd': 'other\n' } } })
  await checkReports(onBench(bench, changed), { 'wait-for-addresses:wiki': 'done' })
  const { operations = [] } = await bench.deploy(render({ motd }))
  assert.not.ok(operations.some(({ id }) => id.startsWith('wait-for-addresses')))
})

test("a new package's unit is reported as disabled again after a rollback", async ({ bench }) => {
  publish(bench, 'cache')
  const cache = needing('cache', { probe: [{ title: 'It fails', run: ['false'], withinSeconds: 1 }] })
  const expected = { 'packages:wiki': 'done', 'hold-back-units:all hosts': 'done' } as const
  // As a rollback may leave it.
  const report = ({ kind }: DeployEvent) => {
    if (kind === 'reverted') enableUnitAtBoot(bench, 'wiki', 'cache.service')
  }
  await checkReports(onBench(bench, render({ motd, cache }), { report }), expected, 3)
})

const mounts = { '/srv': { disk: '1GiB' } }

test('the inspection after a new mount is reported, and a unit that stays held back is no change', async ({
  bench,
}) => {
  await checkReports(onBench(bench, render({ motd, site: onWiki('/srv/site') }, { mounts })), {
    'inspect-guest:wiki': 'done',
    'held-back-units:all hosts': 'nothing-to-do',
  })
})

test('only the attempt that installs a package is reported as done', async ({ bench }) => {
  const source = '/etc/apt/sources.list.d/vendor.list'
  const items = { motd, source: onWiki(source), blog: needing('blog') }
  const lab = render(items, { mounts }, { 'services/firewall.yaml': 'hosts: [wiki]\n' })
  publish(bench, 'nftables', 'path /usr/sbin/nft\n')
  const report = () => {
    if (existsSync(hostFilePath(bench, 'wiki', source))) publish(bench, 'blog')
  }
  await checkReports(onBench(bench, lab, { report }), {
    'packages:wiki': 'nothing-to-do',
    'early-packages:wiki': 'done',
    'retry-packages:wiki': 'done',
  })
})

test('a record that cannot be written is reported as failed', async ({ bench }) => {
  const connect = interceptMessages(bench.connect, <T>({ verb }: HostMessage, send: () => Promise<T>) =>
    verb === 'seen' ? Promise.resolve({ exit: 1, stdout: '', stderr: 'Read-only file system' } as T) : send(),
  )
  const lab = render({}, {}, { 'guests/wiki.yaml': null })
  await checkReports(onBench(bench, lab, { connect }), { 'release-guests:pve1': 'failed' })
})

test('a program without a package, and a guest that leaves the lab, are reported', async ({ bench }) => {
  publish(bench, 'curl', 'path /usr/bin/curl\n')
  publish(bench, 'ca-certificates', 'path /usr/sbin/update-ca-certificates\n')
  const release = { version: 'v1.34.1+k3s1', sha256: [k3sTestDoubleChecksum] }
  const k3s = JSON.stringify({ network: 'public', servers: ['pve1'], release })
  const lab = render({}, {}, { 'guests/wiki.yaml': null, 'services/k3s.yaml': k3s })
  await checkReports(onBench(bench, lab), { 'programs:pve1': 'done', 'release-guests:pve1': 'done' })
})

test.run()
