/**
 * After each mistake, a revert or a correction deploys with the workflow's plain "deploy --apply", and a stopped guest
 * blocks nothing. The lab starts with release 1726e8c3, which is built from the git history.
 */
import * as assert from 'uvu/assert'
import { repositoryRoot } from '../conventions/source-tree.ts'
import { checkOutCommit } from '../release/versions.ts'
import { bootLab, createScratchFolder, lanLab, writeLab, type ProxmoxNodes } from './harness/nodes.ts'
import { startPackageMirror, type PackageMirror } from './harness/package-mirror.ts'
import { assertNothingToDo, followReboot } from './harness/rented-lab.ts'
import { sequentialSuite } from './harness/sequential-suite.ts'
import { createLabUser, type LabUser } from './harness/user.ts'

const test = sequentialSuite('the merge loop')
let user: LabUser
let nodes: ProxmoxNodes
let mirror: PackageMirror

const release = '1726e8c3'
const sh = (script: string) => nodes.sh('pve1', script)
const inWiki = (command: string) => sh(`pct exec 110 -- ${command}`)
const inBlog = (command: string) => sh(`pct exec 120 -- ${command}`)

const guest = (vmid: number, { gateway = '192.0.2.1', memory = '512MiB', disk = '2GiB', boot = true } = {}) =>
  JSON.stringify({
    type: 'lxc',
    vmid,
    node: 'pve1',
    memory,
    addresses: { lan: { address: `192.0.2.${vmid}`, gateway } },
    create: { storage: 'local-zfs', disk, boot },
  })

/** The custom items of the last commit. Each has the one file /etc/NAME.conf. */
let items: Readonly<Record<string, object>> = {}

/** Returns the lab's files with this item added or replaced. */
function setItem(name: string, host: string, content: string, keys: object = {}): Readonly<Record<string, string>> {
  const path = `/etc/${name}.conf`
  items = { ...items, [name]: { title: name, hosts: [host], layer: 'monitoring', files: [path], ...keys } }
  return { 'services/custom.yaml': JSON.stringify(items), [`files/${host}${path}`]: `${content}\n` }
}

/** The command needs the item's own file, as "docker compose -f FILE up" does. */
const setScript = (name: string, content: string) =>
  setItem(name, 'wiki', content, { onChange: [{ run: ['sh', `/etc/${name}.conf`] }] })

/** Commits a mistake, whose deployment must fail with this exit code and message. Returns a function that reverts it. */
async function deployMistake(change: () => Readonly<Record<string, string>>, exit: number, cause: RegExp) {
  const before = items
  user.commit(change())
  assert.match((await user.quorate('deploy --apply', exit)).output.replaceAll(/\s+/g, ' '), cause)
  return () => {
    items = before
    user.shell('git revert --no-edit HEAD')
  }
}

test('this version frees a host on which the release cannot finish a rollback', async () => {
  const checkout = await createScratchFolder('release')
  checkOutCommit(release, checkout)
  user = await createLabUser(null, undefined, checkout)
  writeLab(user.lab, { ...lanLab(1), 'services/proxmox.yaml': 'version: 9\n' })
  nodes = await bootLab(user.lab, { preinstall: false })
  mirror = await startPackageMirror(nodes)
  await mirror.publish('greeter', 1)
  await mirror.publish('broken', 1, 'echo this cannot run in a container >&2; exit 1')
  await user.trust(nodes)
  user.commit({ 'guests/wiki.yaml': guest(110), ...setItem('app', 'wiki', 'one') })
  await user.quorate('deploy --apply')
  const revert = await deployMistake(() => setScript('stuck', 'exit 1'), 4, /stuck\.conf/)
  revert()
  assert.match((await user.quorate('deploy --apply', 4)).output, 'cannot roll back the changes of an earlier run')

  user.useCheckout(repositoryRoot)
  await user.deploy()
  await inWiki('test ! -e /etc/stuck.conf')
  await user.quorate('status')
})

test('a new item whose command fails is rolled back, and its correction deploys', async () => {
  await deployMistake(() => setScript('setup', 'exit 1'), 3, /setup\.conf/)
  await inWiki('test ! -e /etc/setup.conf')
  user.commit(setScript('setup', 'echo ran >>/srv/setup'))
  await user.deploy()
  assert.is(await inWiki('cat /srv/setup'), 'ran')
})

test('a misspelt unit is rolled back, and the revert deploys', async () => {
  const onChange = [{ unit: 'ngnix.service', do: 'restart' }]
  const revert = await deployMistake(() => setItem('app', 'wiki', 'two', { onChange }), 3, /ngnix\.service/)
  assert.is(await inWiki('cat /etc/app.conf'), 'one')
  revert()
  await user.deploy()
})

const greeter = { packages: { greeter: '/usr/bin/greeter' } }

test("a new container's corrected gateway is applied before its package is tried again", async () => {
  const mistake = () => ({
    'guests/blog.yaml': guest(120, { gateway: '192.0.2.254', boot: false }),
    ...setItem('site', 'blog', 'one', greeter),
  })
  await deployMistake(mistake, 4, /greeter/)
  user.commit({ 'guests/blog.yaml': guest(120, { boot: false }) })
  await user.deploy()
  assert.match(await inBlog('ip route'), 'default via 192.0.2.1 ')
  assert.is(await inBlog('greeter'), '1')
  assert.is(await sh('grep -c :vzcreate:120: /var/log/pve/tasks/index'), '1')
})

test('a disk that stayed larger after a revert does not fail the next change', async () => {
  const failsLater = { layer: 'access', probe: [{ title: 'it runs', run: ['false'] }] }
  const mistake = () => ({
    'guests/wiki.yaml': guest(110, { disk: '3GiB' }),
    ...setItem('late', 'pve1', 'one', failsLater),
  })
  const revert = await deployMistake(mistake, 3, /it runs/)
  assert.match(await sh('pct config 110'), /^rootfs: .*size=3G/m)
  revert()
  assert.match((await user.deploy()).output, 'the disk of wiki stays at 3GiB')
  user.commit({ 'guests/wiki.yaml': guest(110, { memory: '768MiB' }) })
  await user.deploy()
  assert.match(await sh('pct config 110'), /^memory: 768$[^]*^rootfs: .*size=3G/m)
})

test('a package whose installation script fails blocks neither the revert nor the next change', async () => {
  const packages = { broken: '/usr/bin/broken' }
  const revert = await deployMistake(() => setItem('app', 'wiki', 'two', { packages }), 4, /cannot run in a container/)
  revert()
  await user.deploy()
  user.commit(setItem('app', 'wiki', 'three', greeter))
  await user.deploy()
  assert.is(await inWiki('cat /etc/app.conf'), 'three')
  assert.is(await inWiki('greeter'), '1')
})

async function assertBlogIsPending(): Promise<void> {
  for (const command of ['deploy --apply', 'status', 'drift']) {
    const { stoppedGuests } = JSON.parse((await user.quorate(`${command} --json`)).stdout)
    assert.equal(stoppedGuests.blog.pendingChanges, [{ kind: 'changed', path: '/etc/site.conf', service: 'custom' }])
  }
  assert.is(await sh('pct status 120'), 'status: stopped')
}

test('a stopped container blocks no command, and its changes are pending', async () => {
  await sh('pct shutdown 120')
  await assertNothingToDo(user)
  user.commit({
    'guests/blog.yaml': guest(120, { memory: '640MiB', boot: false }),
    ...setItem('site', 'blog', 'two', greeter),
    ...setItem('app', 'wiki', 'four', greeter),
  })
  assert.match((await user.quorate('deploy --apply')).output, 'blog is stopped, with 1 pending change')
  assert.match(await sh('pct config 120'), /^memory: 640$/m)
  assert.is(await inWiki('cat /etc/app.conf'), 'four')
  await mirror.publish('greeter', 2)
  await user.quorate('upkeep --apply')
  assert.is(await inWiki('greeter'), '2')
  await assertBlogIsPending()
})

test('after a reboot of the node, the changes are still pending and no failed step returns', async () => {
  const booted = followReboot(nodes, 'pve1')
  await nodes.run('pve1', 'systemctl reboot')
  await booted
  await nodes.until('pve1', 'pct exec 110 -- systemctl is-active ssh', 120)
  await assertBlogIsPending()
  assert.is(await inWiki('cat /etc/app.conf /srv/setup'), 'four\nran')
})

test('once the container runs, drift reports it and a plain deployment catches it up', async () => {
  await sh('pct start 120')
  await nodes.until('pve1', 'pct exec 120 -- systemctl is-active ssh', 120)
  assert.is(await inBlog('cat /etc/site.conf'), 'one')
  assert.match((await user.quorate('drift', 1)).output, /blog.*behind/)
  await user.quorate('deploy --apply')
  assert.is(await inBlog('cat /etc/site.conf'), 'two')
  await assertNothingToDo(user)
  await user.quorate('status')
})

test.after(async () => {
  mirror.close()
  await nodes.twin.close()
})
test.run()
