/** The folders under `directories`, in whole deployments on simulated hosts. */
import { chmodSync, existsSync, mkdirSync, rmSync, statSync, symlinkSync, writeFileSync } from 'node:fs'
import { suite } from 'uvu'
import * as assert from 'uvu/assert'
import { renderers } from '../../renderers/index.ts'
import { queryLabDriftStatus } from '../../scripts/lib/procedures/status/drift.ts'
import { hostFilePath, readHostFile, startTestBench, type TestBench } from '../deployment/bench.ts'
import { renderAppLab, withDeployedApps } from '../deployment/labs/app-lab.ts'
import { newGuestConfigPaths, renderGuestLab } from '../deployment/labs/guest-lab.ts'
import { assertFailure } from '../tools/assert-refused.ts'
import { expectSuccess } from '../tools/succeeded.ts'

const test = suite('folders under directories')
let bench: TestBench

function lab(items: Readonly<Record<string, object>>, source?: string) {
  const custom = Object.entries(items).map(([name, item]) => [name, { hosts: ['pve1'], layer: 'monitoring', ...item }])
  const create = source === undefined ? {} : { bindMounts: { '/data': { source } } }
  const wiki = { type: 'lxc', vmid: 110, node: 'pve1', addresses: { public: '192.0.2.110' }, create }
  return renderGuestLab({
    'services/hosts.yaml': null,
    'guests/wiki.yaml': JSON.stringify(wiki),
    'services/custom.yaml': JSON.stringify({
      motd: { hosts: ['pve2'], files: ['/etc/a'] },
      ...Object.fromEntries(custom),
    }),
    'files/all/etc/a': 'a\n',
  })
}

const at = (path: string) => hostFilePath(bench, 'pve1', path)
const readMode = (path: string) => (statSync(at(path)).mode & 0o7777).toString(8)
const photos = (mode: string, more = {}) => ({ directories: [{ path: '/var/photos', owner: 1000, mode }], ...more })

test.before.each(async () => {
  bench = await startTestBench(lab({}), 20, renderers, { proxmox: 'clustered', uncreatedGuests: ['wiki'] })
})
test.after.each(() => bench.close())

test('only a new or changed entry sets the mode, a rollback restores that, and a removal keeps the folder', async () => {
  const files = [{ path: '/etc/a', owner: 1000 }]
  await expectSuccess(bench.deploy(lab({ photos: { files } })))
  await expectSuccess(bench.deploy(lab({ photos: photos('0750', { files }) })))
  assert.is(readMode('var/photos'), '750')

  chmodSync(at('var/photos'), 0o700)
  await expectSuccess(bench.deploy(lab({ photos: photos('0750') })))
  assert.is(readMode('var/photos'), '700')

  const seesNewMode = `[ "$(stat -c %a "$QUORATE_ROOT/var/photos")" != 775 ]`
  const last = { layer: 'interfaces', files: ['/etc/a'], check: [{ title: 'fails', run: ['sh', '-c', seesNewMode] }] }
  assert.is.not((await bench.deploy(lab({ photos: photos('0775'), last }))).exit, 0)
  assert.is(readMode('var/photos'), '700')

  await expectSuccess(bench.deploy(lab({ photos: photos('0775') })))
  await expectSuccess(bench.deploy(lab({})))
  assert.is(readMode('var/photos'), '775')
})

test('the dry run refuses a missing parent, a link and a file, and its advice works', async () => {
  const inner = { directories: [{ path: '/var/disk/db', owner: 999 }] }
  const assertRefused = async (text: string) =>
    assertFailure((await bench.deploy(lab({ inner }), { apply: false })).failure, 'prerequisite-missing', [text])
  await assertRefused('pve1 has no /var/disk')
  symlinkSync('../etc', at('var/disk'))
  await assertRefused('symbolic link /var/disk')
  rmSync(at('var/disk'))
  writeFileSync(at('var/disk'), '')
  await assertRefused('is in its way')
  rmSync(at('var/disk'))

  const outer = { layer: 'access', directories: [{ path: '/var/disk' }] }
  const user = { files: ['/etc/a'], directories: ['/var/disk/db'] }
  await expectSuccess(bench.deploy(lab({ inner, outer, a: user })))
  assert.ok(existsSync(at('var/disk/db')))
})

test('a folder that has disappeared is created again only with --override, and only in its parent', async () => {
  const target = lab({ db: { directories: [{ path: '/var/disk/db', mode: '0700' }] } })
  const override = ['pve1:/var/disk/db']
  mkdirSync(at('var/disk'))
  await expectSuccess(bench.deploy(target))
  rmSync(at('var/disk'), { recursive: true })
  const { hosts } = await queryLabDriftStatus(target, [], bench.connect)
  assert.equal(hosts['pve1']?.drift, [{ path: '/var/disk/db', kind: 'missing' }])
  assertFailure((await bench.deploy(target)).failure, 'files-drifted', ['disappeared'])
  assertFailure((await bench.deploy(target, { override })).failure, 'prerequisite-missing', ['no /var/disk'])

  mkdirSync(at('var/disk'))
  assert.equal((await bench.deploy(target)).failure?.suggests?.override, override)
  await expectSuccess(bench.deployOnce(target, { override }))
  assert.is(readMode('var/disk/db'), '700')
  await expectSuccess(bench.deploy(target))
})

test('a bind mount gets its folder in the same run, in a new container and in an existing one', async () => {
  for (const path of ['/srv/first', '/mnt/second']) {
    const target = lab({ source: { layer: 'access', directories: [{ path }] } }, path)
    const dryRun = await bench.deploy(target, { apply: false })
    assert.not.match(String(dryRun.unchecked), 'no folder')
    await expectSuccess(bench.deploy(target))
    assert.match(readHostFile(bench, 'pve1', newGuestConfigPaths.wiki), path)
  }
})

test.run()

const ofApps = suite('folders of applications')

ofApps("a project's folder is created with its parents, and a changed entry reaches the host", async () => {
  const shop = (mode: string) =>
    renderAppLab({
      'services/apps.yaml': `shop: { hosts: [docker], path: /data/apps/shop, directories: [{ path: ./db, owner: 999, mode: '${mode}' }] }\n`,
    })
  await withDeployedApps(shop('0700'), async (appBench, root) => {
    const readDbMode = () => statSync(`${root}/data/apps/shop/db`).mode & 0o777
    assert.is(readDbMode(), 0o700)
    await expectSuccess(appBench.deploy(shop('0750')))
    assert.is(readDbMode(), 0o750)
  })
})

ofApps.run()
