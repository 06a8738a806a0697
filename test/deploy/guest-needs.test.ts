/** A dry run compares what new and changed guests need with what their simulated nodes have. */
import { appendFileSync } from 'node:fs'
import { test } from 'uvu'
import * as assert from 'uvu/assert'
import { renderers } from '../../renderers/index.ts'
import type { LabRendering } from '../../scripts/lib/bundle/rendering.ts'
import type { DeployOutcome } from '../../scripts/lib/engine/outcome.ts'
import { writeWithFolders } from '../../scripts/lib/simulator/host-folder.ts'
import { hostFilePath, startTestBench, type TestBench, type TestBenchOptions } from '../deployment/bench.ts'
import { interceptMessages } from '../deployment/intercept-messages.ts'
import { customItemFiles } from '../deployment/labs/custom-items.ts'
import { renderGuestLab } from '../deployment/labs/guest-lab.ts'
import { assertFailure } from '../tools/assert-refused.ts'
import { useAndClose } from '../tools/closing.ts'
import { expectSuccess } from '../tools/succeeded.ts'

const vmids = { mail: 131, chat: 132 }
type Guests = Partial<Record<keyof typeof vmids, object>>

/** The guests are containers on pve1, unless their keys say otherwise. */
function render(guests: Guests, storage?: object, more: Record<string, string> = {}): LabRendering {
  const files: Record<string, string | null> = { 'guests/wiki.yaml': null, 'services/hosts.yaml': null }
  for (const [name, keys] of Object.entries(guests)) {
    const vmid = vmids[name as keyof Guests]
    const defaults = { type: 'lxc', vmid, node: 'pve1', addresses: { public: `192.0.2.${vmid}` }, create: {} }
    files[`guests/${name}.yaml`] = JSON.stringify({ ...defaults, ...keys })
  }
  return renderGuestLab(files, { 'services/proxmox.yaml': JSON.stringify({ version: 9, storage }) }, more)
}

const vm = (create: object, memory = '1GiB') => ({ type: 'vm', os: 'other', memory, create })
const image = 'local:import/base.qcow2'

interface Nodes {
  readonly bench: TestBench
  readonly write: (path: string, text: string, node?: string) => void
  readonly dryRun: (...lab: Parameters<typeof render>) => Promise<DeployOutcome>
}

function onNodes(use: (nodes: Nodes) => Promise<void>, lab = render({}), options: TestBenchOptions = {}) {
  return useAndClose(startTestBench(lab, 20, renderers, { proxmox: 'clustered', ...options }), (bench) =>
    use({
      bench,
      write: (path, text, node = 'pve1') => writeWithFolders(hostFilePath(bench, node, path), text),
      dryRun: (...next) => bench.deploy(render(...next), { apply: false }),
    }),
  )
}

const warningsOf = async (run: Promise<DeployOutcome>) => (await expectSuccess(run)).warnings?.join('\n') ?? ''

test('a new guest needs a storage that its node has, or that the same run adds', () =>
  onNodes(async ({ write, dryRun }) => {
    write('run/sim/storages', 'pool zfspool images,rootdir\n')
    const unrelated = { isos: { dir: '/srv/isos', content: ['iso'] } }
    const { failure } = await dryRun({ mail: {} }, unrelated)
    assertFailure(failure, 'guest-create-failed', ['"local-lvm"', 'pve1 has isos (iso), local (', 'pool (images'])
    assert.match(failure?.next ?? '', 'write  storage: pool  under "create" in guests/mail.yaml')

    const mounts = { '/var/mail': { disk: '1GiB', storage: 'local' } }
    const onLocal = await dryRun({ mail: { create: { storage: 'pool', mounts } } })
    assertFailure(onLocal.failure, 'guest-create-failed', ['"local"', 'content type rootdir'])

    const added = await expectSuccess(dryRun({ mail: {} }, { ssd: { dir: '/srv/ssd', content: ['rootdir'] } }))
    assert.not.match(added.unchecked?.join() ?? '', 'ssd')
  }))

test('only a custom action that could add the storage postpones the refusal', () =>
  onNodes(async ({ dryRun }) => {
    const withActions = (...onChange: readonly object[]) => {
      const item = { hosts: ['pve1'], layer: 'router', files: { '/etc/site.conf': 'a\n' }, onChange }
      return dryRun({ mail: { create: { storage: 'hdd' } } }, undefined, customItemFiles({ site: item }))
    }

    const { failure } = await withActions(
      ...['enable', 'start', 'reload'].map((verb) => ({ unit: 'nftables.service', do: verb })),
      { unit: 'systemd-sysctl.service', do: 'restart' },
      { unit: 'add-disks.service', do: 'enable' },
      { run: ['systemctl', 'daemon-reload'] },
      { run: ['/usr/sbin/nft', 'list', 'tables'] },
    )
    assertFailure(failure, 'guest-create-failed', ['"hdd"'])

    const { unchecked = [] } = await expectSuccess(withActions({ unit: 'add-disks.service', do: 'start' }))
    assert.match(unchecked.join(), '"hdd"')
  }))

test('a joining node gets the storages of its cluster, and keeps its own', () => {
  const cluster = { 'services/corosync.yaml': 'cluster: guests\nlinks: [{ network: public }]\n' }
  const on = (storage: string) => ({ node: 'pve2', create: { storage } })
  return onNodes(
    async ({ write, dryRun }) => {
      const section = (id: string) => `dir: ${id}\n\tpath /srv/${id}\n\tcontent rootdir\n`
      write('etc/pve/storage.cfg', `${section('all')}\n${section('first')}\tnodes pve1\n`)
      write('etc/pve/storage.cfg', section('own'), 'pve2')
      await expectSuccess(dryRun({ mail: on('all'), chat: on('own') }, undefined, cluster))
      assertFailure((await dryRun({ mail: on('first') }, undefined, cluster)).failure, 'guest-create-failed', [
        '"first"',
      ])
    },
    render({}, undefined, cluster),
    { proxmox: 'as-installed' },
  )
})

test('a missing template, image, ISO, clone source or bridge is refused with what the node has', () =>
  onNodes(async ({ write, dryRun }) => {
    const refusalsOf = async (guests: Guests) => (await dryRun(guests)).refusals?.map(({ what }) => what)
    write('var/lib/vz/template/cache/small.tar.xz', '')
    write('etc/pve/nodes/pve2/lxc/800.conf', 'template: 1\n')
    assert.equal(await refusalsOf({ chat: vm({ image }), mail: { create: { template: 'local:vztmpl/big.tar.xz' } } }), [
      `chat needs ${image}, which is not on pve1; "local" has no file of that type`,
      'mail needs local:vztmpl/big.tar.xz, which is not on pve1; "local" has local:vztmpl/small.tar.xz',
    ])
    assert.equal(await refusalsOf({ chat: vm({ iso: 'local:iso/a.iso' }), mail: { create: { clone: 801 } } }), [
      'chat needs local:iso/a.iso, which is not on pve1; "local" has no file of that type',
      'mail cannot be cloned from VMID 801, because no node has a template with that VMID; the templates are: container 800 on pve2',
    ])

    const downloaded = { create: { template: 'local:vztmpl/debian-13-standard_13.1-2_amd64.tar.zst' } }
    await expectSuccess(dryRun({ chat: {}, mail: downloaded }))

    write('run/sim/bridges', 'br0\n')
    assert.equal(await refusalsOf({ mail: {} }), ['pve1 has no bridge vmbr0, which mail needs; pve1 has br0'])
  }))

test('the space and memory of all new guests together, and an offline storage, are warnings', () =>
  onNodes(async ({ write, dryRun }) => {
    write('var/lib/vz/import/base.qcow2', '')
    const large = vm({ image, disk: '30GiB', disks: { scsi1: { disk: '10GiB' } } }, '32GiB')
    assert.is(await warningsOf(dryRun({ mail: large })), '')

    const warnings = await warningsOf(dryRun({ mail: large, chat: large }))
    assert.match(warnings, '"local-lvm" on pve1 has 64.0 GiB free, but this run adds 80.0 GiB of disks for chat, mail')
    assert.match(warnings, 'pve1 can spare 59.0 GiB of memory, but this run adds 64.0 GiB')

    write('run/sim/offline-local-lvm', '')
    assert.match(await warningsOf(dryRun({ mail: {} })), '"local-lvm" on pve1, which is offline')
  }))

test('a new guest does not get the address of a running guest or of a machine that answers', () =>
  onNodes(async ({ write, dryRun }) => {
    const writeOwner = (nic: string) =>
      write('etc/pve/nodes/pve2/qemu-server/700.conf', `name: pbx\nipconfig1: ip=192.0.2.131/24\nnet1: virtio,${nic}\n`)
    writeOwner('bridge=vmbr0')
    assert.match(await warningsOf(dryRun({ mail: {} })), 'the stopped VM 700 (pbx) on pve2 has that address')

    write('run/guests/700', 'on', 'pve2')
    assertFailure((await dryRun({ mail: {} })).failure, 'address-in-use', ['192.0.2.131', 'VM 700 (pbx)'])

    writeOwner('bridge=vmbr0,tag=7')
    assert.is(await warningsOf(dryRun({ mail: {} })), '')

    write('run/sim/ip/spare', 'inet 192.0.2.131/32\n')
    assertFailure((await dryRun({ mail: {} })).failure, 'address-in-use', ['192.0.2.131', 'already answers'])
  }))

test('an existing guest is checked only for what the run adds to it', () => {
  const lab = render({ mail: {} })
  return onNodes(
    async ({ bench, write, dryRun }) => {
      await expectSuccess(bench.deploy(lab))
      const withMount = (disk: object) => ({ mail: { create: { mounts: { '/var/mail': disk } } } })
      const { failure } = await dryRun(withMount({ disk: '1GiB', storage: 'hdd' }))
      assertFailure(failure, 'storage-unavailable', ['"hdd"', 'local-lvm (images, rootdir)'])
      assert.match(await warningsOf(dryRun(withMount({ disk: '70GiB' }))), 'adds 70.0 GiB of disks for mail')

      const chat = { addresses: { public: '192.0.2.131' } }
      await expectSuccess(dryRun({ chat, mail: { addresses: { public: '192.0.2.140' } } }))
      assertFailure((await dryRun({ chat })).failure, 'address-in-use', ['container 131 (mail)'])

      const config = hostFilePath(bench, 'pve1', 'etc/pve/nodes/pve1/lxc/131.conf')
      appendFileSync(config, 'net4: name=eth4,bridge=vmbr0,tag=9,ip=192.0.2.132/24\n')
      const inVlan = { addresses: { public: { address: '192.0.2.132', vlan: 9 } } }
      const byHand = await dryRun({ chat: inVlan, mail: { create: { cores: 3 } } })
      assertFailure(byHand.failure, 'address-in-use', ['container 131 (mail)'])

      write('run/sim/storages', '')
      appendFileSync(config, 'lock: snapshot\n')
      assert.match(await warningsOf(dryRun({ mail: { create: { cores: 3 } } })), 'while mail is locked (snapshot)')
      assert.is(await warningsOf(dryRun({ mail: {} })), '')
    },
    lab,
    { uncreatedGuests: ['mail'] },
  )
})

test('a deployed storage that is offline is reported, and an idle run does not ask again', () =>
  onNodes(async ({ bench, write }) => {
    const lab = (share: string) => render({}, { media: { cifs: { server: '192.0.2.8', share }, content: ['iso'] } })
    write('run/sim/offline-media', 'share films\n', 'pve2')
    assert.match(await warningsOf(bench.deploy(lab('flims'))), '"media" is deployed, but offline on pve2;')

    const verbs = new Set<string>()
    const connect = interceptMessages(bench.connect, ({ verb }, send) => {
      verbs.add(verb)
      return send()
    })
    await expectSuccess(bench.deploy(lab('flims'), { connect }))
    assert.equal([...verbs], ['inspect'])

    assert.is(await warningsOf(bench.deploy(lab('films'))), '')
  }))

test.run()
