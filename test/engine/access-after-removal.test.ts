/**
 * Files that a host needs for booting, networking and login remain when a service or the host is removed from the lab.
 * The tests reboot the hosts to verify this. Services that only others use are removed together, or one by one with
 * QUORATE_EVERY_CASE=1.
 */
import { appendFileSync, existsSync, readdirSync, readFileSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { suite } from 'uvu'
import * as assert from 'uvu/assert'
import { renderers } from '../../renderers/index.ts'
import type { LabRendering } from '../../scripts/lib/bundle/rendering.ts'
import { addRemovedNodes } from '../../scripts/lib/hosts/state/removals.ts'
import { startTestBench, type TestBench } from '../deployment/bench.ts'
import { renderAllServicesLab, removableServiceFiles, type LabFileOverrides } from '../deployment/labs/every-service.ts'
import { isExhaustiveRun } from '../tools/cases.ts'

interface Context {
  bench: TestBench
  /** The services removed so far. */
  gone: LabFileOverrides
}

const publicOnly = 'id: 1\naddresses: { public: { port: eno1, address: 192.0.2.11/24, gateway: 192.0.2.1 } }\n'

const test = suite<Context>('removing services and hosts')

/** For each service, assertions on a host after the service was removed and the host rebooted. */
const checksAfterRemoval: Readonly<Record<string, (host: Host) => void>> = {
  custom({ has }) {
    assert.not.ok(has('etc/page'))
  },
  firewall({ read }) {
    assert.not.match(read('run/sim/nft'), 'quorate_filter', 'the firewall is removed completely')
  },
  hosts({ has }) {
    assert.ok(has('etc/hosts'))
  },
  interfaces({ has }) {
    assert.ok(has('etc/network/interfaces'))
  },
  resolver({ has }) {
    assert.ok(has('etc/resolv.conf'))
  },
  sysctl({ read }) {
    assert.match(read('run/sim/sysctl'), 'net.ipv4.ip_forward=1')
  },
}

/** Lab files that must be changed or removed together with the service. */
const relatedFiles: Readonly<Record<string, LabFileOverrides>> = {
  custom: { 'files/nodes/etc/sudoers.d/anna': null, 'files/nodes/etc/page': null },
  tinc: { 'networks.yaml': 'public: { carrier: physical }\n', 'nodes/n1.yaml': publicOnly },
}

interface Host {
  has(path: string): boolean
  /** Returns an empty string if the file does not exist. */
  read(path: string): string
}

function hostOf({ lab }: TestBench, name: string): Host {
  const at = (path: string) => join(lab.folder(name), path)
  return {
    has: (path) => existsSync(at(path)),
    read: (path) => (existsSync(at(path)) ? readFileSync(at(path), 'utf8') : ''),
  }
}

const groups = Object.values(renderAllServicesLab().hosts).flatMap((bundle) => bundle.groups.map(({ id }) => id))

/** Accepts all outages, because they are not under test here. */
async function deploy(bench: TestBench, target: LabRendering): Promise<void> {
  const { exit, failure } = await bench.deploy(target, { acceptOutage: [...new Set(groups)] })
  assert.is(exit, 0, JSON.stringify(failure))
}

/** Reboots the host and asserts that its network and sshd come back and that no enabled unit fails. */
async function assertReachableAfterReboot({ lab }: TestBench, name: string): Promise<void> {
  const node = lab.node(name)
  await node.kill()
  await node.boot()
  assert.ok(node.reachable(), `${name} is reached after a restart`)
  const way = await lab.dial(`192.0.2.1${name.slice(1)}`, 2222)
  way.destroy()
  const units = join(lab.folder(name), 'run/sim/units')
  const failed = readdirSync(units).filter((unit) => readFileSync(join(units, unit), 'utf8').includes('=failed'))
  assert.equal(failed, [])
}

/** Removes the "stays" marks from the manifest, because a manifest from an older release lacks them. */
function forgetMarks({ lab }: TestBench, name: string): void {
  const file = join(lab.folder(name), 'var/lib/quorate/manifest.json')
  const current = readFileSync(file, 'utf8')
  const old = current.replaceAll(/,"stays":(?:true|"unless-taken-out")/g, '')
  assert.not.equal(old, current)
  assert.not.match(old, '"stays"')
  writeFileSync(file, old)
}

test.before(async (context) => {
  context.gone = {}
  context.bench = await startTestBench(renderAllServicesLab(), 20, renderers)
})
test.after(({ bench }) => bench?.close())

test('a node with every service can leave the lab: it stays reachable after a reboot, and its VPN is removed', async ({
  bench,
}) => {
  const whole = renderAllServicesLab()
  await deploy(bench, whole)
  forgetMarks(bench, 'n2')
  // Simulates a manual edit since the deployment.
  appendFileSync(join(bench.lab.folder('n2'), 'etc/hosts'), '192.0.2.99 other\n')
  await deploy(bench, addRemovedNodes(renderAllServicesLab([1]), whole.hosts))
  await assertReachableAfterReboot(bench, 'n2')
  for (const check of Object.values(checksAfterRemoval)) check(hostOf(bench, 'n2'))
  assert.ok(hostOf(bench, 'n2').has('etc/sudoers.d/anna'), 'a host that leaves keeps its sudo rules')
  assert.match(hostOf(bench, 'n2').read('etc/hosts'), 'other')
  assert.not.ok(hostOf(bench, 'n2').has('etc/tinc/services/tinc.conf'))
})

const forOthers = ['k3s', 'etcd', 'haproxy', 'prometheus', 'zerotier', 'slapd', 'dnsmasq', 'keepalived', 'time']
const together = isExhaustiveRun ? [] : forOthers
const alone = Object.keys(removableServiceFiles).filter((service) => !together.includes(service))

for (const leaving of [together, ...alone.map((service) => [service])].filter(({ length }) => length > 0)) {
  test(`a host is still reachable after removing ${leaving.join(', ')} and rebooting`, async (context) => {
    const { bench } = context
    for (const service of leaving) {
      context.gone = { ...context.gone, [`services/${service}.yaml`]: null, ...relatedFiles[service] }
    }
    await deploy(bench, renderAllServicesLab([1], context.gone))
    await assertReachableAfterReboot(bench, 'n1')
    for (const service of leaving) checksAfterRemoval[service]?.(hostOf(bench, 'n1'))
    assert.is(hostOf(bench, 'n1').has('etc/sudoers.d/anna'), context.gone['services/custom.yaml'] !== null)
  })
}

test.run()
