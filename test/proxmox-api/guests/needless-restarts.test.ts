/** Guests that were created by hand are neither restarted nor logged in to without a reason. */
import { mkdirSync, writeFileSync } from 'node:fs'
import { dirname } from 'node:path'
import { test } from 'uvu'
import * as assert from 'uvu/assert'
import { renderers } from '../../../renderers/index.ts'
import type { DeployOutcome } from '../../../scripts/lib/engine/outcome.ts'
import { useAndClose } from '../../tools/closing.ts'
import { expectSuccess } from '../../tools/succeeded.ts'
import { hostFilePath, readHostFile, startTestBench, type TestBench } from '../../deployment/bench.ts'
import { renderGuestLab } from '../../deployment/labs/guest-lab.ts'

const render = (keys: object) =>
  renderGuestLab({
    'services/hosts.yaml': null,
    'guests/wiki.yaml': JSON.stringify({ vmid: 110, node: 'pve1', addresses: { public: 'dhcp' }, ...keys }),
  })
const container = (...features: string[]) =>
  render({ type: 'lxc', memory: '2GiB', addresses: { public: '192.0.2.110' }, create: { features } })
const vm = (address: string) =>
  render({ type: 'vm', os: 'other', addresses: { public: address }, create: { existing: true } })

async function listRestarts({ events }: TestBench, run: Promise<DeployOutcome>) {
  await expectSuccess(run)
  const steps = events.splice(0).flatMap((event) => (event.kind === 'planned' ? event.rollout.waves.flat() : []))
  return steps.flatMap(({ restarts = [] }) => restarts)
}

function writeGuest(bench: TestBench, folder: string, config: string): void {
  for (const [path, text] of [
    [`etc/pve/nodes/pve1/${folder}/110.conf`, config],
    ['run/guests/110', 'first boot'],
  ] as const) {
    mkdirSync(dirname(hostFilePath(bench, 'pve1', path)), { recursive: true })
    writeFileSync(hostFilePath(bench, 'pve1', path), text)
  }
}

test('a container restarts only for a setting that it lacks, and quorate does not log in to check the restart', () =>
  useAndClose(startTestBench(container('nesting'), 20, renderers, { proxmox: 'clustered' }), async (bench) => {
    const nic = 'net0: name=eth0,bridge=vmbr0,ip=192.0.2.110/24'
    writeGuest(bench, 'lxc', `features: nesting=1,keyctl=1\nhostname: wiki\nmemory: 512\n${nic}\n`)
    const logins = new Set<string>()
    const connect: TestBench['connect'] = (host, ...route) => (logins.add(host), bench.connect(host, ...route))
    assert.equal(await listRestarts(bench, bench.deploy(container('keyctl', 'nesting'), { connect })), [])
    const restarts = await listRestarts(bench, bench.deploy(container('fuse', 'keyctl', 'nesting'), { connect }))
    assert.equal([restarts, logins.has('wiki')], [['wiki'], false])
    assert.is.not(readHostFile(bench, 'pve1', 'run/guests/110'), 'first boot')
  }))

test('a new address changes a VM only if it has a cloud-init drive', () =>
  useAndClose(startTestBench(vm('dhcp'), 20, renderers, { proxmox: 'clustered' }), async (bench) => {
    const config = 'name: wiki\nnet0: virtio=BC:24:11:00:00:01,bridge=vmbr0\n'
    writeGuest(bench, 'qemu-server', config)
    await expectSuccess(bench.deploy(vm('dhcp')))
    for (const address of ['192.0.2.1', '192.0.2.1', 'dhcp']) {
      const { failure, steps } = await bench.deploy(vm(address))
      assert.equal([failure, steps], [null, []])
    }
    writeGuest(bench, 'qemu-server', `ide2: local-lvm:vm-110-cloudinit,media=cdrom\n${config}`)
    assert.equal(await listRestarts(bench, bench.deploy(vm('192.0.2.1'), { apply: false })), ['wiki'])
  }))

test.run()
