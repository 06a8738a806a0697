/** What a node's inspection reports about the guests of its cluster. */
import * as assert from 'uvu/assert'
import { suiteWithHost, type LocalHost } from '../deployment/local-host.ts'
import { rawQuery } from '../deployment/raw-calls.ts'

const test = suiteWithHost('host script: the status of guests', {
  '/etc/hostname': 'n1.example.org\n',
  '/etc/pve/.version': '',
  '/etc/pve/nodes/n1/lxc/110.conf':
    'hostname: wiki\nnet0: name=eth0,hwaddr=AA\n\n[old]\nhostname: old\nlock: snapshot\n',
  '/etc/pve/nodes/n2/qemu-server/120.conf': 'lock: backup\nname: my shop\nnet1: virtio=BB\nsmbios1: uuid=CC\n',
  '/etc/pve/quorate/guests/110': 'made wiki\n',
  '/etc/pve/quorate/guests/110.keys': 'ssh-ed25519 AAAA\n',
  '/etc/pve/quorate/guests/120': 'made shop\n',
  '/etc/pve/quorate/guests/130': 'making blog\n',
  '/etc/pve/quorate/guests/140': 'released mail\n',
  '/etc/pve/quorate/volumes/110': '{"disks":{},"identity":["aa","dd"],"unrelated":[]}\n',
  '/etc/pve/quorate/files/110': 'header one\n{}\n',
  '/etc/pve/quorate/files/110.new': 'unfinished\n',
  '/etc/pve/quorate/files/120': '',
  '/var/lib/quorate/making/130': '1\n',
})

async function inspect({ session }: LocalHost, kind: string, ...vmids: readonly string[]) {
  const input = vmids.map((vmid) => ['guest', vmid])
  const { records } = await rawQuery(session, 'host', 'inspect', [], input, 60_000)
  return records.filter(([first]) => first === kind).map((fields) => fields.slice(1).join('|'))
}

const wiki = '110|made|wiki|n1|pct|wiki|-|none|,name=eth0,hwaddr=AA|"aa","dd"'
const blog = '130|making|blog|-|-|-|-|1|-|-'

test('each requested guest is reported, without the settings of its snapshots', async ({ host }) => {
  assert.equal(await inspect(host, 'guest', '110', '120', '130', '150'), [
    wiki,
    '120|made|shop|n2|qm|-|backup|none|,virtio=BB,uuid=CC|-',
    blog,
    '150|-|-|-|-|-|-|none|-|-',
  ])
})

test('of the others, only those on this node and those that are missing are reported', async ({ host }) => {
  assert.equal(await inspect(host, 'guest'), [wiki, blog])
})

test("each record of a guest's files is reported with its header", async ({ host }) => {
  assert.equal(await inspect(host, 'guest-files'), ['110|header one', '120|-'])
})

test.run()
