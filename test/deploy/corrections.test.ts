/** After a mistake in a commit, its revert and its correction both deploy, wherever the correction is. */
import { existsSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { test } from 'uvu'
import * as assert from 'uvu/assert'
import { renderers } from '../../renderers/index.ts'
import type { LabRendering } from '../../scripts/lib/bundle/rendering.ts'
import { describeInstallState } from '../../scripts/lib/review/text/outcome-text.ts'
import { assertContract } from '../contracts/contract.ts'
import { assertFailure } from '../tools/assert-refused.ts'
import { useAndClose } from '../tools/closing.ts'
import { expectSuccess } from '../tools/succeeded.ts'
import { hostFilePath, readHostFile, startTestBench, type TestBench } from '../deployment/bench.ts'
import { interceptMessages, neverSettles } from '../deployment/intercept-messages.ts'
import { customItemFiles, type CustomItems } from '../deployment/labs/custom-items.ts'
import { guestLabYaml, newGuestConfigPaths, renderGuestLab } from '../deployment/labs/guest-lab.ts'
import { withFailingProbe } from '../deployment/labs/small-lab.ts'
import { fakeCheckout } from '../tools/fake-checkout.ts'

/** A node and the container wiki. `wiki` has further keys of its file. */
function render(items: CustomItems, wiki: object = {}, files: object = {}): LabRendering {
  const guest = { type: 'lxc', vmid: 110, node: 'pve1', addresses: { public: '192.0.2.110' }, create: {}, ...wiki }
  return renderGuestLab({
    'lab.yaml': `${guestLabYaml}packages: install\n`,
    'nodes/pve2.yaml': null,
    'services/hosts.yaml': null,
    'guests/wiki.yaml': JSON.stringify(guest),
    ...customItemFiles(items),
    ...files,
  })
}

const item = (path: string, text: string, more: object = {}) => ({
  hosts: ['wiki'],
  layer: 'monitoring',
  files: { [path]: text },
  ...more,
})
const motd = item('/etc/motd', 'hello\n')
const needing = (name: string) =>
  item('/etc/blog.conf', `${name}\n`, {
    packages: { [name]: `/usr/sbin/${name}` },
    onChange: [{ unit: `${name}.service`, do: 'restart' }],
  })
const gateway = (address: string) => ({ addresses: { public: { address: '192.0.2.110', gateway: address } } })
const nat = (text: string) => item('/etc/nat.conf', text, { hosts: ['pve1'], layer: 'access' })

const at = (bench: TestBench, path: string) => hostFilePath(bench, 'wiki', path)
const readConfig = (bench: TestBench) => readHostFile(bench, 'pve1', newGuestConfigPaths.wiki)
const has = (path: string, text: string) => existsSync(path) && readFileSync(path, 'utf8').includes(text)
const publish = (bench: TestBench, name: string, more = '') =>
  writeFileSync(at(bench, `run/sim/archive/${name}`), `path /usr/sbin/${name}\nunit ${name}.service\n${more}`)
const isRunning = (bench: TestBench, name: string) => has(at(bench, `run/sim/units/${name}.service`), '=active')

function withNewGuest(run: (bench: TestBench) => Promise<void>): Promise<void> {
  const options = { proxmox: 'clustered', uncreatedGuests: ['wiki'] } as const
  return useAndClose(startTestBench(render({ motd }), 20, renderers, options), run)
}

/** The guest reaches no package source while `isCutOff` holds. */
function deployWithMirror(bench: TestBench, lab: LabRendering, isCutOff: () => boolean) {
  const path = at(bench, 'run/sim/apt-offline')
  return bench.deploy(lab, { report: () => (isCutOff() ? writeFileSync(path, '') : rmSync(path, { force: true })) })
}

test("a new guest gets its corrected gateway, disk and node's NAT before its packages are tried again", () =>
  withNewGuest(async (bench) => {
    publish(bench, 'blog')
    const isCutOff = () =>
      !has(hostFilePath(bench, 'pve1', newGuestConfigPaths.wiki), 'gw=192.0.2.1,') ||
      !has(hostFilePath(bench, 'pve1', 'etc/nat.conf'), 'on')
    const wrong = render({ blog: needing('blog') }, { ...gateway('192.0.2.77'), create: { disk: '80GiB' } })
    const { failure } = await deployWithMirror(bench, wrong, isCutOff)
    assertFailure(failure, 'package-sources-failed')
    assert.match(
      failure?.now ?? '',
      'no step remains applied; wiki: container 110 is running on pve1 without its files',
    )
    assert.match(failure?.next ?? '', 'if the gateway, DNS server')
    const right = render(
      { blog: needing('blog'), nat: nat('on\n') },
      { ...gateway('192.0.2.1'), create: { disk: '8GiB' } },
    )
    await expectSuccess(deployWithMirror(bench, right, isCutOff))
    assert.ok(isRunning(bench, 'blog'))
    assert.match(readConfig(bench), 'size=80G')
  }))

test("a new guest gets its apt proxy before its packages, and an existing one its gateway and its node's NAT", () =>
  withNewGuest(async (bench) => {
    for (const name of ['cache', 'blog']) publish(bench, name)
    const first = {
      cache: { ...needing('cache'), files: { '/etc/cache.conf': 'one\n' } },
      proxy: item('/etc/apt/apt.conf.d/proxy', 'proxy\n', { layer: 'access' }),
    }
    const lacksProxy = () => !existsSync(at(bench, 'etc/apt/apt.conf.d/proxy'))
    await expectSuccess(deployWithMirror(bench, render(first, gateway('192.0.2.77')), lacksProxy))
    assert.ok(isRunning(bench, 'cache'))

    const isCutOff = () =>
      !readConfig(bench).includes('gw=192.0.2.1,') || !has(hostFilePath(bench, 'pve1', 'etc/nat.conf'), 'on')
    const site = item('/etc/site.conf', 'site\n', { onChange: [{ unit: 'blog.service', do: 'restart' }] })
    const items = { ...first, blog: needing('blog'), site, nat: nat('on\n') }
    const failed = await deployWithMirror(bench, render(items, gateway('192.0.2.77')), isCutOff)
    assertFailure(failed.failure, 'package-install-failed', ['Failed to fetch'])
    assert.equal(failed.steps, [], 'the first failure precedes every step')
    const done = await expectSuccess(deployWithMirror(bench, render(items, gateway('192.0.2.1')), isCutOff))
    assertContract('outcome', done)
    assert.equal(done.packages, [{ host: 'wiki', state: 'installed', packages: ['blog'] }])
    assert.ok(isRunning(bench, 'blog'))
  }))

const source = '/etc/apt/sources.list.d/vendor.list'

/** The firewall's step needs nftables before the step that adds the source of blog. */
function renderVendorLab(bench: TestBench): LabRendering {
  writeFileSync(at(bench, 'run/sim/archive/nftables'), 'path /usr/sbin/nft\n')
  const items = { motd, source: item(source, 'deb https://mirror.example trixie main\n'), blog: needing('blog') }
  return render(items, {}, { 'services/firewall.yaml': 'hosts: [wiki]\n' })
}

const publishAfterSource = (bench: TestBench) => () => {
  if (existsSync(at(bench, source))) publish(bench, 'blog')
}

test("a vendor's package waits for its apt source, although the firewall comes first and needs a package too", () =>
  withNewGuest(async (bench) => {
    const done = await expectSuccess(bench.deploy(renderVendorLab(bench), { report: publishAfterSource(bench) }))
    assertContract('outcome', done)
    assert.equal(done.packages, [{ host: 'wiki', state: 'installed', packages: ['nftables', 'blog'] }])
    assert.ok(isRunning(bench, 'blog'))
  }))

test("if a vendor's package fails after the firewall's was installed, the outcome lists both, and a revert deploys", () =>
  withNewGuest(async (bench) => {
    await expectSuccess(bench.deploy(render({ motd })))
    const failed = await bench.deploy(renderVendorLab(bench))
    assertFailure(failed.failure, 'package-install-failed')
    assertContract('outcome', failed)
    assert.equal(failed.packages, [{ host: 'wiki', state: 'installed', packages: ['nftables'], missing: ['blog'] }])
    assert.is(describeInstallState(failed.packages![0]!, true), 'nftables installed; still missing blog')
    assert.not(existsSync(at(bench, source)))
    assert.is((await expectSuccess(bench.deploy(render({ motd })))).packages, undefined)
  }))

for (const next of ['repeated', 'reverted'])
  test(`a run that is killed between the firewall's package and the vendor's can be ${next}`, () =>
    withNewGuest(async (bench) => {
      await expectSuccess(bench.deploy(render({ motd })))
      const lab = renderVendorLab(bench)
      await new Promise<void>((resolve) => {
        const connect = interceptMessages(bench.connect, (_message, send) => {
          if (!existsSync(at(bench, source))) return send()
          resolve()
          return neverSettles
        })
        void bench.deployOnce(lab, { connect, leaseSeconds: 30 })
      })
      assert.ok(existsSync(at(bench, 'usr/sbin/nft')))

      const isRepeated = next === 'repeated'
      await expectSuccess(bench.deploy(isRepeated ? lab : render({ motd }), { report: publishAfterSource(bench) }))
      assert.equal([isRunning(bench, 'blog'), existsSync(at(bench, source))], [isRepeated, isRepeated])
    }))

test('a package that cannot be configured is removed, and blocks neither a revert nor another package', () =>
  withNewGuest(async (bench) => {
    await expectSuccess(bench.deploy(render({ motd })))
    publish(bench, 'blog')
    publish(bench, 'wrong', 'breaks its script fails\n')
    const { failure } = await bench.deploy(render({ motd, blog: needing('wrong') }))
    assertFailure(failure, 'package-install-failed')
    assert.match(failure?.now ?? '', 'quorate has removed wrong from wiki again')
    assert.match(failure?.next ?? '', 'remove wrong from the lab')
    for (const left of ['usr/sbin/wrong', 'var/lib/quorate/packages/begun']) assert.not(existsSync(at(bench, left)))
    assert.is((await expectSuccess(bench.deploy(render({ motd })))).operations, undefined)
    await expectSuccess(bench.deploy(render({ motd, blog: needing('blog') })))
    assert.ok(isRunning(bench, 'blog'))

    // As an earlier release leaves it: nothing shows any more that quorate has added the package.
    writeFileSync(at(bench, 'run/sim/dpkg/wrong'), 'iF\n')
    writeFileSync(at(bench, 'var/lib/quorate/packages/begun'), 'begun\n')
    writeFileSync(at(bench, 'var/lib/quorate/packages/fresh'), 'path /etc/motd\n')
    const needed = await bench.deploy(render({ motd, blog: needing('wrong') }))
    assertFailure(needed.failure, 'package-install-failed')
    assert.match(needed.failure?.what ?? '', 'wrong (--configure): its script fails')
    assert.match(needed.failure?.next ?? '', /^repair the packages on wiki: run "dpkg --configure -a"/)
    const warned = await expectSuccess(bench.deployOnce(render({ motd, blog: needing('blog') }), {}))
    assert.match(warned.warnings?.join() ?? '', 'cannot configure wrong; repair the packages on wiki')
    assert.ok(existsSync(at(bench, 'run/sim/dpkg/wrong')))
    rmSync(at(bench, 'run/sim/dpkg/wrong'))
    await expectSuccess(bench.deploy(render({ motd, blog: needing('blog') })))
    assert.is(readHostFile(bench, 'wiki', 'etc/motd'), 'hello\n')
  }))

test('a disk that a failed run has enlarged keeps its size, with a warning, and blocks no later change', () =>
  withNewGuest(async (bench) => {
    const sized = (disk: string, mount: string, memory = '1GiB') => ({
      memory,
      create: { disk, mounts: { '/srv': { disk: mount } } },
    })
    await expectSuccess(bench.deploy(render({}, sized('8GiB', '1GiB'))))
    const late = { ...nat('on\n'), check: [{ title: 'It fails', run: ['false'] }] }
    assert.is((await bench.deploy(render({ late }, sized('12GiB', '2GiB')))).exit, 3)
    const { warnings } = await expectSuccess(bench.deploy(render({}, sized('8GiB', '1GiB', '2GiB'))))
    assert.match(
      warnings?.join() ?? '',
      /disk of wiki stays at 12GiB instead of 8GiB.*disk at \/srv of wiki stays at 2GiB/,
    )
    for (const line of ['memory: 2048', 'size=12G', 'size=2G']) assert.match(readConfig(bench), line)

    // The step fails after the disk has grown, so the host rolls it back and records nothing.
    const both = sized('16GiB', '2GiB', '2GiB')
    assert.is((await bench.deploy(withFailingProbe(render({}, both), 'proxmox.guest.wiki'))).exit, 3)
    await expectSuccess(bench.deploy(render({}, sized('8GiB', '1GiB', '2GiB'))))
    assert.match(readConfig(bench), 'size=16G')
  }))

test("a step that has failed is repeated after the correction in its guest's node", () =>
  withNewGuest(async (bench) => {
    const reaches = ['sh', '-c', 'test -e "$QUORATE_ROOT/../pve1/etc/nat.conf"']
    const blog = item('/etc/blog.conf', 'one\n', { probe: [{ title: 'It reaches its database', run: reaches }] })
    await expectSuccess(bench.deploy(render({ motd })))
    const failed = await bench.deploy(render({ motd, blog }), { checkout: fakeCheckout() })
    assert.equal(failed.failedFiles, ['wiki:/etc/blog.conf'])
    await expectSuccess(bench.deploy(render({ motd, blog, nat: nat('on\n') }), { commit: 'b'.repeat(40) }))
  }))

test('a failed run sends nothing to a new guest after it has shut the guest down', () =>
  withNewGuest(async (bench) => {
    const messages: string[] = []
    const connect = interceptMessages(bench.connect, ({ host, verb }, send) => {
      messages.push(`${host} ${verb}`)
      return send()
    })
    const broken = render({ motd: { ...motd, probe: [{ title: 'It fails', run: ['false'], withinSeconds: 0 }] } })
    assert.is((await bench.deploy(broken, { connect, checkout: fakeCheckout() })).exit, 3)
    assert.ok(messages.includes('pve1 stop'), messages.join())
    const afterShutdown = messages.slice(messages.indexOf('pve1 stop'))
    assert.equal(
      afterShutdown.filter((message) => message.startsWith('wiki ')),
      [],
    )
    await expectSuccess(bench.deploy(render({ motd }), { commit: 'b'.repeat(40) }))
  }))

test('the type of a new guest can be corrected if its creation has left nothing', () =>
  withNewGuest(async (bench) => {
    const wrong = render({}, { type: 'vm', create: { image: 'local:import/debian.qcow2' } })
    const previousRoutes = { wiki: wrong.hosts['wiki']!.way }
    const failing = render({}, { create: { template: 'debain-13-standard' } })
    assertFailure((await bench.deploy(failing)).failure, 'guest-create-failed')
    await expectSuccess(bench.deployOnce(render({}), { previousRoutes }))
    assert.match(readConfig(bench), 'hostname: wiki')
  }))

test.run()
