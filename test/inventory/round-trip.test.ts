/** Guests that are imported and created again on a simulated node get the configuration that they had. */
import { mkdirSync } from 'node:fs'
import * as fc from 'fast-check'
import { test } from 'uvu'
import * as assert from 'uvu/assert'
import { parse } from 'yaml'
import { renderers } from '../../renderers/index.ts'
import { hostFilePath, readHostFile, startTestBench } from '../deployment/bench.ts'
import { renderGuestLab } from '../deployment/labs/guest-lab.ts'
import { useAndClose } from '../tools/closing.ts'
import { expectSuccess } from '../tools/succeeded.ts'
import { guestConfigPath, importNodeWithGuests } from './guest-configs.ts'

/** A line with any of the options. */
const line = (start: string, options = '') =>
  fc.subarray(options.split(' ').filter(Boolean)).map((some) => [start, ...some].join(','))
const maybe = (start: string, options?: string) => fc.oneof(fc.constant(''), line(start, options), line(start, options))
const diskOptions = 'backup=0 cache=writeback iothread=1 mbps_rd=12.5 replicate=0 serial=007'

// These have every key for which a new guest gets another default than Proxmox VE's.
const common = [
  fc.constantFrom('onboot: 0', 'onboot: 1'),
  line('memory: 768'),
  maybe('startup: order=2', 'up=30 down=300'),
  maybe('cpulimit: 1.5'),
  maybe('hookscript: local:snippets/a'),
]
const container = fc.tuple(
  ...common,
  line('unprivileged: 1'),
  line('rootfs: local-lvm:vm-1-disk-0,size=2G', 'acl=1 mountoptions=noatime;nodev quota=0'),
  line('mp0: bulk:vm-1-disk-1,mp=/srv/.data,size=3G', 'backup=1 replicate=0 ro=1'),
  maybe('mp1: /tank,mp=/media', 'idmap=u:33:1000:1 ro=1'),
  line('net0: name=lan,bridge=vmbr0,ip=dhcp,type=veth', 'firewall=1 ip6=auto mtu=1400 rate=1.5 trunks=10;20'),
  maybe('features: mknod=1', 'force_rw_sys=1 mount=nfs;cifs nesting=1'),
  maybe('dev0: /dev/net/tun', 'gid=44'),
  maybe('swap: 0'),
  maybe(
    ['u 0 100000 1000', 'u 1000 1000 1', 'u 1001 101001 64535', 'g 0 100000 65536']
      .map((range) => `lxc.idmap: ${range}`)
      .join('\n'),
  ),
)
const vm = fc.tuple(
  ...common,
  line(
    'boot: order=scsi0\ncores: 2\ncpu: host\nipconfig0: ip=dhcp\nostype: win11\nscsihw: virtio-scsi-single\nide2: local:iso/a.iso,media=cdrom',
  ),
  line('scsi0: local-lvm:vm-1-disk-0,discard=on,size=2G', `${diskOptions} ssd=1`),
  maybe('virtio3: bulk:vm-1-disk-1,discard=ignore,size=3G', diskOptions),
  maybe('sata1: local:iso/drivers.iso,media=cdrom'),
  fc
    .constantFrom('virtio', 'e1000')
    .chain((model) =>
      line(`net0: ${model}=BC:24:11:00:00:01,bridge=vmbr0`, 'firewall=1 mtu=1 queues=4 rate=10 trunks=10;20-30'),
    ),
)

/** Leaves out generated IDs, and sorts the lines and their options. */
function normalize(config: string): readonly string[] {
  const text = config.replaceAll(/vm-\d+-disk-\d+|(?:,hwaddr)?=(?:\w\w:){5}\w\w/g, '')
  return text
    .split('\n')
    .filter(Boolean)
    .map((each) => each.split(/: |,/).toSorted().join(' '))
    .toSorted()
}

test('a guest that is imported and created again differs only in generated IDs, volumes and reported keys', async () => {
  const seed = Number(process.env['QUORATE_SEED'] ?? 70)
  const sample = async (type: 'lxc' | 'vm', lines: fc.Arbitrary<readonly string[]>, first: number) =>
    (await fc.sample(lines, { seed, numRuns: 5 })).map((all, index) => {
      const name = `g${first + index}`
      return {
        type,
        name,
        path: guestConfigPath(type, first + index),
        text: `${type === 'vm' ? 'name' : 'hostname'}: ${name}\n${all.join('\n').replaceAll(':vm-1-', `:vm-${first + index}-`)}\n`,
      }
    })
  const guests = [...(await sample('lxc', container, 200)), ...(await sample('vm', vm, 300))]
  const sampled = guests.map(({ text }) => text).join('')
  for (const key of ['startup', 'hookscript', 'mp1', 'features', 'dev0', 'swap', 'lxc.idmap', 'virtio3', 'sata1'])
    assert.ok(sampled.includes(`\n${key}: `), `no guest of this seed has ${key}`)
  const { sources, remarks } = importNodeWithGuests(Object.fromEntries(guests.map(({ path, text }) => [path, text])))
  const files = guests.map(({ type, name }) => {
    const path = `guests/${name}.yaml`
    const file = parse(sources.find((source) => source.path === path)!.text) as Record<string, object>
    // An import cannot know what a guest was installed from.
    const source = type === 'vm' ? { iso: 'local:iso/a.iso' } : { template: 'debian-13-standard' }
    const create = { ...file['create'], existing: undefined, ...source }
    return [
      path,
      JSON.stringify({ ...file, create, addresses: { public: Object.values(file['addresses']!)[0] as unknown } }),
    ] as const
  })
  const target = renderGuestLab({
    ...Object.fromEntries(files),
    'guests/wiki.yaml': null,
    'services/hosts.yaml': null,
    'services/proxmox.yaml': 'version: 9\nstorage: { bulk: { dir: /bulk, content: [images, rootdir] } }\n',
  })
  const options = { proxmox: 'clustered', uncreatedGuests: guests.map(({ name }) => name) } as const
  await useAndClose(startTestBench(target, 50, renderers, options), async (bench) => {
    mkdirSync(hostFilePath(bench, 'pve1', 'tank'))
    await expectSuccess(bench.deploy(target))
    for (const { name, path, text } of guests) {
      const isReported = remarks.some(({ message }) => message.includes(name) && message.includes('hookscript'))
      assert.equal(
        normalize(readHostFile(bench, 'pve1', path)),
        normalize(isReported ? text.replace(/hookscript.*/, '') : text),
      )
    }
    assert.equal((await bench.deploy(target)).steps, [])
    assert.is(readHostFile(bench, 'pve2', 'etc/subuid').match(/^root:1000:1$/gm)?.length, 1)
  })
})

test.run()
