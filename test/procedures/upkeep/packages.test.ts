/** Packages that a run installs, on simulated hosts. */
import { existsSync, lstatSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { test } from 'uvu'
import * as assert from 'uvu/assert'
import { renderers } from '../../../renderers/index.ts'
import type { Clock } from '../../../scripts/lib/clock.ts'
import type { DeployEvent } from '../../../scripts/lib/hosts/event.ts'
import { deployOutcomeMarkdownBlocks } from '../../../scripts/lib/review/markdown/outcome-markdown.ts'
import { formatDeploymentOutcome } from '../../../scripts/lib/review/text/outcome-text.ts'
import { assertContract } from '../../contracts/contract.ts'
import { hostFilePath, startTestBench, type TestBench } from '../../deployment/bench.ts'
import { renderGuestLab, guestLabYaml } from '../../deployment/labs/guest-lab.ts'
import { renderSmallLab, webRenderer } from '../../deployment/labs/small-lab.ts'
import { uninstallSimulatedPackage } from '../../deployment/without-package.ts'
import { useAndClose } from '../../tools/closing.ts'
import { expectSuccess } from '../../tools/succeeded.ts'

const one = { ...renderSmallLab({ body: 'one' }), packages: 'install' } as const

const journal = (bench: TestBench, host: string) => readFileSync(hostFilePath(bench, host, 'run/sim/journal'), 'utf8')
const isActive = (bench: TestBench, host: string) =>
  readFileSync(hostFilePath(bench, host, 'run/sim/units/web.service'), 'utf8').startsWith('ActiveState=active')
/** An enabled unit is a symlink whose target is a path on the host, so it must not be followed. */
const isEnabled = (bench: TestBench, host: string) =>
  lstatSync(hostFilePath(bench, host, 'etc/systemd/system/multi-user.target.wants/web.service'), {
    throwIfNoEntry: false,
  }) !== undefined
const starts = (bench: TestBench, host: string) => journal(bench, host).match(/Started web\.service\./g)?.length ?? 0

/** A clock that calls `act` once, at a pause of the deployer while dpkg is setting the package up on n1. */
function duringSetup(bench: TestBench, act: () => Promise<void>): Clock {
  const state = hostFilePath(bench, 'n1', 'run/sim/dpkg/web')
  let acted: Promise<void> | undefined
  const sleep = async (ms: number) => {
    if (existsSync(state) && readFileSync(state, 'utf8') === 'iF\n') await (acted ??= act())
    await bench.lab.clock.sleep(Math.min(ms, 500))
  }
  return { ...bench.lab.clock, sleep }
}

async function onHosts(act: (bench: TestBench) => Promise<void>): Promise<void> {
  await useAndClose(startTestBench(one, 20, [webRenderer]), async (bench) => {
    await act(bench)
  })
}

test('a dry run lists missing packages, and --apply installs them without starting a unit before its file exists', () =>
  onHosts(async (bench) => {
    for (const host of ['n1', 'n3'])
      uninstallSimulatedPackage(bench.lab.folder(host), 'web', 'conf /etc/web/web.conf', 'script web.service')
    const looked = await bench.deploy(one, { apply: false })
    assertContract('outcome', looked)
    assert.is(looked.exit, 0, JSON.stringify(looked.failure))
    assert.equal(looked.packages, [
      { host: 'n1', state: 'lacking', packages: ['web'] },
      { host: 'n3', state: 'lacking', packages: ['web'] },
    ])
    assert.match(formatDeploymentOutcome(looked, false), 'n1  missing web; --apply installs it')
    assert.not.ok(existsSync(hostFilePath(bench, 'n1', 'usr/sbin/web')))
    const isUnknown = () =>
      bench.events.some(
        (event) =>
          event.kind === 'waiting' && /^n1 needs web, which none.* --apply updates the lists/.test(event.detail),
      )
    assert.not(isUnknown())
    const archive = hostFilePath(bench, 'n1', 'run/sim/archive/web')
    const description = readFileSync(archive, 'utf8')
    rmSync(archive)
    await bench.deploy(one, { apply: false })
    assert.ok(isUnknown(), 'the dry run reports a package that apt does not know')
    writeFileSync(archive, description)
    const done = await bench.deploy(one)
    assertContract('outcome', done)
    assert.is(done.exit, 0, JSON.stringify(done.failure))
    assert.equal(done.packages, [
      { host: 'n1', state: 'installed', packages: ['web'] },
      { host: 'n3', state: 'installed', packages: ['web'] },
    ])
    assert.is(readFileSync(hostFilePath(bench, 'n1', 'etc/web/web.conf'), 'utf8'), 'one\n')
    assert.is(readFileSync(hostFilePath(bench, 'n1', 'etc/web/web.conf.dpkg-dist'), 'utf8'), '# the default of web\n')
    assert.is(starts(bench, 'n1'), 1)
    assert.match(journal(bench, 'n1'), 'Started web.service')
    for (const left of [
      'etc/systemd/system-preset/00-quorate.preset',
      'var/lib/quorate/packages/begun',
      'var/lib/quorate/packages/held',
    ])
      assert.not.ok(existsSync(hostFilePath(bench, 'n1', left)), left)
    const again = await bench.deploy(one)
    assert.equal([again.exit, again.packages, again.steps.length], [0, undefined, 0])
  }))

test('an installation that would remove or change other packages, or fill the disk, is refused with a manual command', async () => {
  const reasons = [
    ['removes exim4', 'would remove exim4'],
    ['upgrades exim4', 'would also upgrade exim4'],
    ['depends network-manager', 'network depends on (network-manager)'],
    ['size 999999999999', 'MiB of free disk space'],
  ]
  await onHosts(async (bench) => {
    for (const name of ['exim4', 'network-manager'])
      writeFileSync(hostFilePath(bench, 'n2', `run/sim/archive/${name}`), 'path /usr/sbin/other\n')
    writeFileSync(hostFilePath(bench, 'n2', 'run/sim/archive/exim4-daemon'), 'source exim4\nunit exim4.service\n')
    for (const name of ['exim4', 'exim4-daemon'])
      writeFileSync(hostFilePath(bench, 'n2', `run/sim/dpkg/${name}`), 'ii\n')
    uninstallSimulatedPackage(bench.lab.folder('n2'), 'web')
    const description = readFileSync(hostFilePath(bench, 'n2', 'run/sim/archive/web'), 'utf8')
    for (const [line, why = ''] of reasons) {
      writeFileSync(hostFilePath(bench, 'n2', 'run/sim/archive/web'), `${description}${line}\n`)
      const refused = await bench.deploy(one)
      assert.is(refused.exit, 4)
      assert.match(refused.failure?.what ?? '', why)
      assert.match(refused.failure?.next ?? '', 'on n2: apt-get install web;')
      assert.equal(refused.packages, [{ host: 'n2', state: 'lacking', packages: ['web'] }])
    }
    assert.not.ok(existsSync(hostFilePath(bench, 'n2', 'usr/sbin/web')))
    assert.not.ok(existsSync(hostFilePath(bench, 'n1', 'etc/web/web.conf')))
  })
})

test('packages stay installed after a rollback, with their units stopped and disabled, and the outcome says so', () =>
  onHosts(async (bench) => {
    uninstallSimulatedPackage(bench.lab.folder('n1'), 'web', 'conf /etc/web/web.conf')
    const bad = { ...renderSmallLab({ body: 'one', asks: 'missing.service' }), packages: 'install' } as const
    const back = await bench.deploy(bad)
    assert.is(back.exit, 3, JSON.stringify(back.failure))
    assert.equal(back.packages, [{ host: 'n1', state: 'installed', packages: ['web'], off: ['web.service'] }])
    assert.match(formatDeploymentOutcome(back, true), 'undone, except that new packages remain installed')
    assert.match(
      deployOutcomeMarkdownBlocks(back, '').join('\n'),
      '`web installed; web.service is stopped and disabled',
    )
    assert.match(formatDeploymentOutcome(back, true), 'n1  web installed; web.service is stopped and disabled')
    assert.not.ok(existsSync(hostFilePath(bench, 'n1', 'etc/web/web.conf')))
    assert.equal([isActive(bench, 'n1'), isEnabled(bench, 'n1')], [false, false])
    assert.is((await bench.deploy(one)).exit, 0)
    assert.equal([isActive(bench, 'n1'), isEnabled(bench, 'n1')], [true, true])
  }))

test('the next run finishes an installation that a power cut interrupted, and no unit starts too early', () =>
  onHosts(async (bench) => {
    uninstallSimulatedPackage(bench.lab.folder('n1'), 'web', 'conf /etc/web/web.conf', 'waits 600')
    const lost = await bench.deploy(one, { clock: duringSetup(bench, () => bench.lab.node('n1').kill()) })
    assert.is(lost.exit, 4, JSON.stringify(lost.failure))
    assert.match(lost.failure?.what ?? '', 'n1 stopped responding while quorate waited for it to install packages')
    assert.is(readFileSync(hostFilePath(bench, 'n1', 'run/sim/dpkg/web'), 'utf8'), 'iF\n')
    const description = hostFilePath(bench, 'n1', 'run/sim/archive/web')
    writeFileSync(description, readFileSync(description, 'utf8').replace('waits 600\n', ''))
    await bench.lab.node('n1').boot()
    await expectSuccess(bench.deploy(one))
    assert.is(readFileSync(hostFilePath(bench, 'n1', 'run/sim/dpkg/web'), 'utf8'), 'ii\n')
    assert.is(starts(bench, 'n1'), 1)
    assert.is(readFileSync(hostFilePath(bench, 'n1', 'etc/web/web.conf'), 'utf8'), 'one\n')
  }))

test('an installation continues after the deployer dies, and the next run waits for it', () =>
  onHosts(async (bench) => {
    uninstallSimulatedPackage(bench.lab.folder('n1'), 'web', 'waits 2')
    const gone = new Error('the deployer is gone')
    const clock = duringSetup(bench, () => Promise.reject(gone))
    assert.is(await bench.deploy(one, { clock }).catch((error: unknown) => error), gone)
    assert.is(readFileSync(hostFilePath(bench, 'n1', 'run/sim/dpkg/web'), 'utf8'), 'iF\n')
    await expectSuccess(bench.deploy(one))
    assert.is(starts(bench, 'n1'), 1)
    assert.is(journal(bench, 'n1').match(/Started quorate-packages\.service/g)?.length, 2, 'nothing is installed twice')
  }))

test('a guest that the run creates gets its packages before its service starts', async () => {
  const files = { 'services/dnsmasq.yaml': 'network: public\nservers: { wiki: {} }\n' }
  const lab = renderGuestLab({ ...files, 'lab.yaml': `${guestLabYaml}packages: install\n` })
  await useAndClose(
    startTestBench(lab, 20, renderers, { proxmox: 'clustered', uncreatedGuests: ['wiki'] }),
    async (bench) => {
      uninstallSimulatedPackage(bench.lab.folder('wiki'), 'dnsmasq', 'conf /etc/dnsmasq.conf')
      const made = await expectSuccess(bench.deploy(lab))
      assert.equal(made.packages, [{ host: 'wiki', state: 'installed', packages: ['dnsmasq'] }])
      assert.is(journal(bench, 'wiki').match(/Started dnsmasq\.service/g)?.length, 1)
      assert.not.ok(existsSync(hostFilePath(bench, 'wiki', 'var/lib/quorate/packages/held')))
    },
  )
})

test('chrony replaces systemd-timesyncd and starts at once, so that the host always has a time daemon', async () => {
  const files = { 'guests/wiki.yaml': null, 'services/time.yaml': 'hosts: [pve1]\nservers: [ntp.example.net]\n' }
  const lab = renderGuestLab({ ...files, 'lab.yaml': `${guestLabYaml}packages: install\n` })
  await useAndClose(startTestBench(lab, 20, renderers, { proxmox: 'clustered' }), async (bench) => {
    const other = 'run/sim/dpkg/systemd-timesyncd'
    writeFileSync(hostFilePath(bench, 'pve1', other), 'ii\n')
    writeFileSync(hostFilePath(bench, 'pve1', 'run/sim/archive/systemd-timesyncd'), 'unit systemd-timesyncd.service\n')
    uninstallSimulatedPackage(bench.lab.folder('pve1'), 'chrony', 'removes systemd-timesyncd')
    let isSet = false
    const report = (event: DeployEvent) => {
      const unit = hostFilePath(bench, 'pve1', 'run/sim/units/chrony.service')
      if (event.kind === 'planned')
        isSet = existsSync(unit) && readFileSync(unit, 'utf8').startsWith('ActiveState=active')
    }
    await expectSuccess(bench.deploy(lab, { report }))
    assert.equal([isSet, existsSync(hostFilePath(bench, 'pve1', other))], [true, false])
  })
})

test('a failure of apt-get update is reported with its message, and a later run succeeds', () =>
  onHosts(async (bench) => {
    uninstallSimulatedPackage(bench.lab.folder('n2'), 'web')
    writeFileSync(hostFilePath(bench, 'n2', 'run/sim/apt-offline'), '')
    const offline = await bench.deploy(one)
    assert.is(offline.exit, 4)
    assert.match(
      offline.failure?.what ?? '',
      /web cannot be installed on n2 because "apt-get update" failed: .*Failed to fetch/,
    )
    rmSync(hostFilePath(bench, 'n2', 'run/sim/apt-offline'))
    assert.is((await bench.deploy(one)).exit, 0)
  }))

test.run()
