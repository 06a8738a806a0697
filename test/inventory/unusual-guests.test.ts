/** `import` keeps every guest for which a file is possible, and the first deployment changes none of them. */
import { mkdirSync, readFileSync, writeFileSync } from 'node:fs'
import { dirname, join } from 'node:path'
import { test } from 'uvu'
import * as assert from 'uvu/assert'
import { parse } from 'yaml'
import { renderers } from '../../renderers/index.ts'
import { startTestBench } from '../deployment/bench.ts'
import { useAndClose } from '../tools/closing.ts'
import { guestConfigPath, importNodeWithGuests, nodeInterfaces } from './guest-configs.ts'

const container = (vmid: number, name: string, nic: string | null, more = '') => ({
  [guestConfigPath('lxc', vmid)]:
    `hostname: ${name}\n${nic === null ? '' : `net0: name=eth0,bridge=vmbr0,${nic}\n`}ostype: debian\nrootfs: tank:subvol-${vmid}-disk-0,size=8G\n${more}`,
})

const configs = {
  ...container(101, 'narrow', 'gw=10.0.1.1,ip=10.0.1.101/32,mtu=1400', 'tags: 1.10;Blue;blue;k8s.node\n'),
  ...container(102, 'rented', 'gw=203.0.113.1,ip=203.0.113.77/32'),
  ...container(103, 'six', 'ip=10.0.1.103/24,ip6=2001:db8::5/64'),
  ...container(104, 'manual', 'ip=manual'),
  ...container(105, 'offline', null),
  ...container(106, 'twin', 'ip=10.0.1.103/24'),
  ...container(107, 'my_box', 'hwaddr=02:00:00:00:00:07,ip=10.0.1.107/24'),
  ...container(108, 'same-mac', 'hwaddr=02:00:00:00:00:07,ip=10.0.1.108/24'),
  [guestConfigPath('vm', 109)]: 'name: appliance\nmemory: 1024\n',
}
const { definition, rendering, sources, remarks } = importNodeWithGuests({
  ...configs,
  '/etc/network/interfaces': nodeInterfaces.replace('\tbridge-fd 0\n', '$&\tmtu 1400\n'),
})
const readGuest = (name: string) =>
  parse(sources.find(({ path }) => path === `guests/${name}.yaml`)?.text ?? '{}') as Record<string, unknown>
const report = remarks.map(({ message }) => message).join('\n')

test('each guest gets a file with "create"', () => {
  assert.equal(definition.errors, [])
  const vmids = Object.values(definition.lab?.hosts ?? {}).flatMap(({ guest }) => (guest?.create ? [guest.vmid] : []))
  assert.equal(
    vmids.toSorted((a, b) => a - b),
    [101, 102, 103, 104, 105, 106, 107, 108, 109],
    report,
  )
})

test('an address that does not fit its network, and any tag, is imported as it is', () => {
  const { addresses, tags } = readGuest('narrow')
  assert.equal(addresses, {
    public: { address: '10.0.1.101/32', gateway: '10.0.1.1', inherit: false, options: { mtu: 1400 } },
  })
  assert.equal(tags, ['1.10', 'Blue', 'blue', 'k8s.node'])
  assert.not.match(report, /narrow|rented/)
})

test('a guest without a usable address is left alone, and the report says what to do', () => {
  for (const name of ['manual', 'offline', 'twin', 'appliance']) {
    const { os, addresses, create } = readGuest(name)
    assert.equal([os, addresses, (create as { existing?: true }).existing], ['other', {}, true], name)
    assert.match(report, new RegExp(`"${name}" \\(\\d+\\) has no address in the lab.*quorate pull`))
  }
  assert.match(report, '"guest-107" (107) has its VMID in its name, because its own is not a valid host name')
  assert.match(report, 'addresses.public.mac of "same-mac" was not imported')
})

test('the first deployment has nothing to do', () =>
  useAndClose(startTestBench(rendering, 20, renderers, { configured: true, proxmox: 'clustered' }), async (bench) => {
    const onNode = (path: string) => join(bench.lab.folder('pve1'), path)
    for (const [path, text] of Object.entries(configs)) {
      mkdirSync(dirname(onNode(path)), { recursive: true })
      writeFileSync(onNode(path), text)
    }
    const { exit, failure } = await bench.deploy(rendering)
    assert.is(exit, 0, JSON.stringify(failure))
    assert.equal(
      bench.events.flatMap((event) => (event.kind === 'planned' ? event.rollout.waves.flat() : [])),
      [],
    )
    for (const [path, text] of Object.entries(configs)) assert.is(readFileSync(onNode(path), 'utf8'), text)
  }))

test.run()
