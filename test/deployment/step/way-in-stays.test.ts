/**
 * What a host needs to boot, to be reached and to be logged in to stays when a service or the host leaves the lab: seen by hosts that restart. Services that
 * only others use leave together; with QUORATE_EVERY_CASE=1 each by itself.
 */
import { appendFileSync, existsSync, readdirSync, readFileSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { suite } from 'uvu'
import * as assert from 'uvu/assert'
import { renderers } from '../../../renderers/index.ts'
import type { LabRendering } from '../../../scripts/lib/bundle/rendering.ts'
import { addEmptyBundlesForRemovedNodes } from '../../../scripts/lib/deployment/state/departing.ts'
import { startTestBench, type TestBench } from '../bench.ts'
import { renderAllServicesLab, removableServiceFiles, type LabFileOverrides } from '../labs/every-service.ts'
import { isExhaustiveRun } from '../../tools/cases.ts'

interface Context {
  bench: TestBench
  /** Services that have left by now. */
  gone: LabFileOverrides
}

const publicOnly = 'id: 1\naddresses: { public: { port: eno1, address: 192.0.2.11/24, gateway: 192.0.2.1 } }\n'

const test = suite<Context>('what leaves the lab')

/** What a host has once the service has left it, and it was restarted. */
const afterwards: Readonly<Record<string, (host: Host) => void>> = {
  custom({ has }) {
    assert.ok(has('etc/sudoers.d/anna'), 'a person who comes in has her rights')
    assert.not.ok(has('etc/page'))
  },
  firewall({ read }) {
    assert.not.match(read('run/sim/nft'), 'quorate_filter', 'it stands open, and not half shut')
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

/** What cannot stay in the lab without the service. */
const besides: Readonly<Record<string, LabFileOverrides>> = {
  custom: { 'files/nodes/etc/sudoers.d/anna': null, 'files/nodes/etc/page': null },
  tinc: { 'networks.yaml': 'public: { carrier: physical }\n', 'nodes/n1.yaml': publicOnly },
}

interface Host {
  has(path: string): boolean
  /** Empty where there is no such file. */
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

/** What is away meanwhile is not the question here. */
async function deploy(bench: TestBench, target: LabRendering): Promise<void> {
  const { exit, failure } = await bench.deploy(target, { acceptOutage: [...new Set(groups)] })
  assert.is(exit, 0, JSON.stringify(failure))
}

/** It has its network and its sshd again, and nothing of what is enabled there fails. */
async function restarts({ lab }: TestBench, name: string): Promise<void> {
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

/** As the first version of quorate wrote it: without a word of what the host may need. */
function forgetMarks({ lab }: TestBench, name: string): void {
  const file = join(lab.folder(name), 'var/lib/quorate/manifest.json')
  const young = readFileSync(file, 'utf8')
  const old = young.replaceAll(/,"stays":(?:true|"unless-taken-out")/g, '')
  assert.not.equal(old, young)
  assert.not.match(old, '"stays"')
  writeFileSync(file, old)
}

test.before(async (context) => {
  context.gone = {}
  context.bench = await startTestBench(renderAllServicesLab(), 20, renderers)
})
test.after(({ bench }) => bench?.close())

test('a node with all of them leaves: it is reached as before, and what it did for others is stopped', async ({
  bench,
}) => {
  const whole = renderAllServicesLab()
  await deploy(bench, whole)
  forgetMarks(bench, 'n2')
  // Somebody has been there since.
  appendFileSync(join(bench.lab.folder('n2'), 'etc/hosts'), '192.0.2.99 other\n')
  await deploy(bench, addEmptyBundlesForRemovedNodes(renderAllServicesLab([1]), whole.hosts))
  await restarts(bench, 'n2')
  for (const check of Object.values(afterwards)) check(hostOf(bench, 'n2'))
  assert.match(hostOf(bench, 'n2').read('etc/hosts'), 'other')
  assert.not.ok(hostOf(bench, 'n2').has('etc/tinc/services/tinc.conf'))
})

const forOthers = ['k3s', 'etcd', 'haproxy', 'prometheus', 'zerotier', 'slapd', 'dnsmasq', 'keepalived', 'time']
const together = isExhaustiveRun ? [] : forOthers
const alone = Object.keys(removableServiceFiles).filter((service) => !together.includes(service))

for (const leaving of [together, ...alone.map((service) => [service])].filter(({ length }) => length > 0)) {
  test(`${leaving.join(', ')}: no host loses its way in`, async (context) => {
    const { bench } = context
    for (const service of leaving) {
      context.gone = { ...context.gone, [`services/${service}.yaml`]: null, ...besides[service] }
    }
    await deploy(bench, renderAllServicesLab([1], context.gone))
    await restarts(bench, 'n1')
    for (const service of leaving) afterwards[service]?.(hostOf(bench, 'n1'))
  })
}

test.run()
