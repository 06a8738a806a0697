/** A new guest has its template's packages, which are older than the archive's, and their configuration files. */
import { createHash } from 'node:crypto'
import { existsSync, mkdirSync, rmSync, statSync, writeFileSync } from 'node:fs'
import { dirname } from 'node:path'
import { test } from 'uvu'
import * as assert from 'uvu/assert'
import { renderers } from '../../renderers/index.ts'
import { hostFilePath, readHostFile, startTestBench, type TestBench } from '../deployment/bench.ts'
import { customItemFiles, type CustomItems } from '../deployment/labs/custom-items.ts'
import { guestLabYaml, renderGuestLab } from '../deployment/labs/guest-lab.ts'
import { assertFailure } from '../tools/assert-refused.ts'
import { useAndClose } from '../tools/closing.ts'
import { expectSuccess } from '../tools/succeeded.ts'

const render = (items: CustomItems) =>
  renderGuestLab({
    'lab.yaml': `${guestLabYaml}packages: install\n`,
    'nodes/pve2.yaml': null,
    'services/hosts.yaml': null,
    'guests/wiki.yaml': 'type: lxc\nvmid: 110\nnode: pve1\naddresses: { public: 192.0.2.110 }\ncreate: {}\n',
    ...(Object.keys(items).length > 0 && customItemFiles(items)),
  })

const item = (path: string, more = {}) => ({
  hosts: ['wiki'],
  layer: 'monitoring',
  files: { [path]: 'lab\n' },
  ...more,
})
const needing = (name: string) => item(`/etc/${name}.conf`, { packages: { [name]: `/usr/sbin/${name}` } })
const [motd, rotation] = [item('/etc/motd'), item('/etc/logrotate.conf')]
const failing = item('/etc/later.conf', { layer: 'access', probe: [{ title: 'it works', run: ['false'] }] })
const stock = 'weekly\n'

function write(bench: TestBench, path: string, text: string) {
  const file = hostFilePath(bench, 'wiki', path)
  mkdirSync(dirname(file), { recursive: true })
  writeFileSync(file, text, { mode: 0o640 })
}

function withTemplate(run: (bench: TestBench) => Promise<void>) {
  const options = { proxmox: 'clustered', uncreatedGuests: ['wiki'] } as const
  return useAndClose(startTestBench(render({ motd }), 20, renderers, options), (bench) => {
    const sum = createHash('md5').update(stock).digest('hex')
    write(bench, 'etc/logrotate.conf', stock)
    write(bench, 'var/lib/dpkg/status', `Package: logrotate\nConffiles:\n /etc/logrotate.conf ${sum}\n\n`)
    write(bench, 'run/sim/archive/util-linux', 'unit fstrim.service\n')
    write(bench, 'run/sim/dpkg/util-linux', 'ii\n')
    for (const name of ['uuidd', 'rfkill'])
      write(bench, `run/sim/archive/${name}`, `path /usr/sbin/${name}\nupgrades util-linux\n`)
    return run(bench)
  })
}

const readRotation = (bench: TestBench) => readHostFile(bench, 'wiki', 'etc/logrotate.conf')

test("a package's unchanged file is replaced without --adopt, and returns after a revert and a rollback", () =>
  withTemplate(async (bench) => {
    await expectSuccess(bench.deploy(render({ motd, rotation })))
    assert.is(readRotation(bench), 'lab\n')

    assert.is((await bench.deploy(render({ motd, failing }))).exit, 3)
    assert.is(readRotation(bench), 'lab\n')
    await expectSuccess(bench.deploy(render({ motd })))
    assert.is(readRotation(bench), stock)
    assert.is(statSync(hostFilePath(bench, 'wiki', 'etc/logrotate.conf')).mode & 0o777, 0o640)

    const failed = await bench.deploy(render({ motd, rotation, failing }))
    assert.match(failed.failure?.now ?? '', 'all hosts are in their previous state')
    assert.is(readRotation(bench), stock)
  }))

test("an edited file, and a copy of a package's file, need --adopt; a file that the user deleted does not return", () =>
  withTemplate(async (bench) => {
    await expectSuccess(bench.deploy(render({ motd, rotation })))
    await expectSuccess(bench.deploy(render({ motd })))
    write(bench, 'etc/logrotate.conf', `${stock}compress\n`)
    write(bench, 'etc/copy.conf', stock)
    const { failure } = await bench.deploy(render({ motd, rotation, copy: item('/etc/copy.conf') }))
    assertFailure(failure, 'unmanaged-files', ['/etc/logrotate.conf', '/etc/copy.conf'])

    const path = hostFilePath(bench, 'wiki', 'etc/logrotate.conf')
    rmSync(path)
    await expectSuccess(bench.deploy(render({ motd, rotation })))
    await expectSuccess(bench.deploy(render({ motd })))
    assert.not(existsSync(path))
  }))

test("a new guest's daemons may be upgraded for a package, but not once it has files", () =>
  withTemplate(async (bench) => {
    await expectSuccess(bench.deploy(render({ ids: needing('uuidd') })))
    const { failure } = await bench.deploy(render({ ids: needing('uuidd'), radio: needing('rfkill') }))
    assertFailure(failure, 'package-plan-refused', ['would also upgrade util-linux'])
  }))

test('the same holds for a guest without files from an earlier run, unless quorate did not create it', () =>
  withTemplate(async (bench) => {
    await expectSuccess(bench.deploy(render({})))
    const creation = hostFilePath(bench, 'pve1', 'var/lib/quorate/making/110')
    rmSync(creation)
    assertFailure((await bench.deploy(render({ ids: needing('uuidd') }))).failure, 'package-plan-refused')
    writeFileSync(creation, '0\n')
    await expectSuccess(bench.deploy(render({ ids: needing('uuidd') })))
  }))

test("a package's file also returns if the lab began with a copy of it", () =>
  withTemplate(async (bench) => {
    const copy = { ...rotation, files: { '/etc/logrotate.conf': stock } }
    await expectSuccess(bench.deploy(render({ motd })))
    for (const items of [{ motd, rotation: copy }, { motd, rotation }, { motd }])
      await expectSuccess(bench.deploy(render(items)))
    assert.is(readRotation(bench), stock)
  }))

test.run()
