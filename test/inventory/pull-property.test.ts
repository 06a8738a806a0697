/** Whatever counts as drift of a guest is pulled, or the lab keeps its key and a note leads out. */
import * as fc from 'fast-check'
import { test } from 'uvu'
import * as assert from 'uvu/assert'
import { parse, parseDocument, stringify } from 'yaml'
import { guestKeyKinds, parseGuestKey, parseGuestLines } from '../../renderers/shared/guests/keys.ts'
import type { GuestKeyKind, GuestType } from '../../renderers/shared/guests/kind.ts'
import { decodeDescription, viewDescription } from '../../renderers/shared/guests/options.ts'
import { normalizeGuestConfig } from '../../renderers/shared/guests/view.ts'
import { guestConfigPath } from './guest-configs.ts'
import { listDeployedChanges, listDrift, loadLab, pull, type LoadedLab } from './pull-bench.ts'

/** The only reasons for which a change may be left. */
const reasons = {
  size: /it has [\d.]+MiB, and the lab takes only whole GiB/,
  secret: /it may contain a secret/,
  character: /it has a character that the lab does not allow|is not valid/,
  owner: /belongs to guest 200/,
  limit: /86400/,
  unreadable: /the lab cannot express/,
  address: /it has no address/,
  byHand: /it stays on the guest/,
}

/**
 * The values of each key, as the web interface and the commands write them. A guest starts with one of those before "|".
 * An empty one deletes the key, and one that starts with "REASON! " cannot be pulled.
 */
type Values = Readonly<Record<string, readonly string[]>>

const common: Values = {
  '#': [
    '#Wiki',
    '#%23 Title%3A caf%C3%A9\n#\n#  - "a" 100%25 ',
    '|',
    '',
    '#007',
    '#  indented\n## not a comment\n#- a%3A b',
    '#Wiki\n#Second%09line',
    'secret! #Wiki\n#**Password**%3A 123456',
    'character! #bell%07',
  ],
  cores: ['2', '|', '', '12'],
  onboot: ['1', '|', '', '0'],
  startup: ['order=2,up=30', '|', '', 'order=1', 'up=5,down=90', '3', 'limit! down=90000'],
  tags: ['web', 'a;b', '|', '', 'web;2024', 'Web.1;on'],
  cpulimit: ['', '0.5', '|', '2'],
  hookscript: ['', '|', 'byHand! local:snippets/hook.sh'],
}

const wikiNic = 'name=eth0,bridge=vmbr0,firewall=1,gw=192.0.2.1,hwaddr=02:00:00:00:00:01,ip=192.0.2.110/24,type=veth'
const wikiDisk = 'tank:subvol-110-disk-1,mp=/data,backup=1,size=8G'

const values: Readonly<Record<GuestType, Values>> = {
  lxc: {
    ...common,
    hostname: ['wiki'],
    ostype: ['debian', 'alpine'],
    unprivileged: ['1'],
    memory: ['512', '|', '', '1536'],
    swap: ['256', '|', '', '0'],
    features: ['nesting=1,keyctl=1', 'nesting=1', '|', '', 'nesting=0', 'fuse=1,mount=nfs;cifs,nesting=1'],
    nameserver: ['10.0.0.1', '|', '', '10.0.0.1 10.0.0.2'],
    entrypoint: ['/bin/app', '|', '/bin/app --name "a: b" # c', 'secret! /bin/app --password=hunter2'],
    rootfs: [
      'tank:subvol-110-disk-0,acl=1,size=8G',
      '|',
      'tank:subvol-110-disk-0,mountoptions=noatime;nosuid,size=1T',
      'local:110/vm-110-disk-0.raw,acl=1,size=8G',
      'size! tank:subvol-110-disk-0,acl=1,size=9728M',
    ],
    mp0: [
      wikiDisk,
      '|',
      '',
      wikiDisk.replace('backup=1,size=8G', 'ro=1,size=20G'),
      wikiDisk.replace('/data', '/data/'),
      wikiDisk.replace('tank:subvol', 'fast:vm'),
      `size! ${wikiDisk.replace('8G', '8193M')}`,
      `owner! ${wikiDisk.replace('110', '200').replace('8G', '9G')}`,
    ],
    mp1: [
      '/tank/my media,mp=/my media',
      '|',
      '',
      '/tank/books/,mp=/books/',
      '/tank/a,mp=/my media,ro=1,shared=1',
      'unreadable! /dev/sdb1,mp=/my media',
    ],
    mp2: ['', '|', 'fast:vm-110-disk-2,mp=/more/,size=2G', 'size! tank:subvol-110-disk-2,mp=/more,size=100M'],
    dev0: ['/dev/dri/card0,gid=44', '|', '', '/dev/net/tun', 'path=/dev/dri/card0,mode=0666,deny-write=1'],
    net0: [
      wikiNic,
      '|',
      wikiNic.replace('.110/', '.111/'),
      wikiNic.replace('/24', '/32'),
      wikiNic.replace('gw=192.0.2.1,', ''),
      wikiNic.replace('gw=192.0.2.1', 'gw=192.0.2.2'),
      wikiNic.replace('02:00:00', 'BC:24:11').replace('firewall=1', 'rate=12.5'),
      wikiNic.replace('eth0', 'lan').replace('vmbr0', 'vmbr7'),
      `${wikiNic},ip6=auto,mtu=1400`,
      `${wikiNic},tag=30`,
      'name=eth0,bridge=vmbr0,ip=dhcp',
      `byHand! ${wikiNic},link_down=1`,
      'address! name=eth0,bridge=vmbr0,ip=manual',
    ],
    net1: [
      'name=eth1,bridge=vmbr0,ip=10.20.0.5/24,tag=20',
      '|',
      '',
      'name=eth1,bridge=vnet1,ip=10.30.0.5/24',
      'name=eth1,bridge=vmbr0,ip=10.30.0.5/24,tag=20',
      'unreadable! name=eth1,bridge=vmbr9,ip=dhcp',
    ],
  },
  vm: {
    ...common,
    name: ['wiki'],
    ostype: ['l26', 'win11', '|', 'other'],
    memory: ['2048', '|', 'current=4096'],
    balloon: ['0', '|', '', '1024'],
    agent: ['1', '|', 'enabled=1,fstrim_cloned_disks=1', '0'],
    cpu: ['host', 'kvm64,flags=+aes', '|', '', 'cputype=x86-64-v2-AES', 'host,flags=+pcid;-spec-ctrl,hidden=1'],
    machine: ['q35', 'pc-q35-9.0', '|', '', 'q35,viommu=virtio', 'pc-q35-9.2+pve1'],
    boot: ['order=scsi0', '|', '', 'order=sata1;scsi0'],
    scsi0: [
      'tank:vm-110-disk-0,iothread=1,size=8G',
      '|',
      'fast:vm-110-disk-0,discard=on,size=32G,ssd=1',
      'size! tank:vm-110-disk-0,iothread=1,size=9728M',
    ],
    sata1: [
      'fast:vm-110-disk-1,size=8G,ssd=1',
      '|',
      '',
      'tank:vm-110-disk-1,backup=0,serial=0012,size=9G,wwn=0x5000c50015ea71ac',
      'none,media=cdrom',
      'size! fast:vm-110-disk-1,size=8388609K',
    ],
    scsi2: [
      '/dev/disk/by-id/ata-A,backup=0,replicate=0,size=100G',
      '|',
      '',
      '/dev/disk/by-id/ata-B,size=100G',
      'unreadable! /dev/sdb,size=100G',
    ],
    ide0: ['local:iso/a.iso,media=cdrom', '|', '', 'none,media=cdrom', 'local:iso/my disc.iso,media=cdrom,size=1G'],
    ide2: ['', 'tank:vm-110-cloudinit,media=cdrom'],
    tpmstate0: ['tank:vm-110-disk-3,size=4M,version=v2.0', '|', '', 'unreadable! tank:vm-110-disk-3,size=4M'],
    hostpci0: [
      '0000:01:00.0,rombar=0',
      '|',
      '',
      '0000:01:00,x-vga=1',
      '01:00.0,vendor-id=0x10de',
      'mapping=gpu',
      'unreadable! 01:00.0;01:00.1',
    ],
    hostpci1: ['', '02:00', '|', '02:00,mdev=i915'],
    usb0: ['host=10c4:ea60', '|', '', 'host=0x046D:0xc52b', 'host=10c4:ea60,usb3=1', 'host=1-2.3'],
    net0: [
      'virtio=02:00:00:00:00:01,bridge=vmbr0,firewall=1',
      '|',
      'e1000=BC:24:11:00:00:01,bridge=vmbr0,mtu=1400',
      'virtio=02:00:00:00:00:01,bridge=vmbr0,firewall=1,queues=2,trunks=10;20',
      'virtio=02:00:00:00:00:01,bridge=vmbr0,firewall=1,tag=20',
    ],
    ipconfig0: ['ip=dhcp', 'gw=192.0.2.1,ip=192.0.2.110/24', '|', 'ip=192.0.2.120/24', 'ip=dhcp,ip6=dhcp'],
  },
}

type Config = Readonly<Record<string, string>>
type Change = readonly [key: string, value: string]

const file = 'guests/wiki.yaml'
const findReason = (value: string) => /^(\w+)! /.exec(value)?.[1] as keyof typeof reasons | undefined

function formatConfig(type: GuestType, config: Config) {
  const lines = Object.entries(config).flatMap(([key, marked]) => {
    const value = marked.replace(/^\w+! /, '')
    return value === '' ? [] : [key === '#' ? `${value}\n` : `${key}: ${value}\n`]
  })
  return { [guestConfigPath(type, 110)]: lines.toSorted().join('') }
}

const emptyLab = loadLab({})

/** The guest inherits each key for which `inherits` is set, and has a comment above each of its own. */
function createLab(type: GuestType, config: Config, inherits: readonly boolean[], isFlow: boolean): LoadedLab {
  const { written, notes } = pull(emptyLab, formatConfig(type, config))
  assert.type(written[file], 'string', notes.join())
  const { create, ...guest } = parse(written[file]!) as { create: { options?: object } }
  // Notes are pulled only if the lab sets them.
  const [, description] = viewDescription(config['#']!.split('\n'))[0]!
  const options = { ...create.options, description: decodeDescription(description) }
  const keys = Object.entries({ ...create, options })
  const shared = keys.filter(([key], index) => inherits[index] === true && !['existing', 'nodeDisks'].includes(key))
  const own = { ...guest, create: Object.fromEntries(keys.filter((each) => !shared.includes(each))) }
  const text = isFlow
    ? Object.entries(own)
        .map(([key, value]) => `${key}: ${JSON.stringify(value)}\n`)
        .join('')
    : stringify(own, {
        compat: 'yaml-1.1',
        blockQuote: false,
        lineWidth: 0,
        doubleQuotedAsJSON: true,
        defaultStringType: 'QUOTE_DOUBLE',
        defaultKeyType: 'PLAIN',
      })
  let count = 0
  return loadLab({
    [file]: text.replaceAll(/^( *)(?=\S)/gm, (indent) => `${indent}# comment ${count++};\n${indent}`),
    ...(shared.length > 0 && { 'guest-defaults.yaml': stringify({ [type]: { create: Object.fromEntries(shared) } }) }),
  })
}

/** Does what the note says. Returns null if it only says to change the value again. */
function followNote(note: string, lab: LoadedLab, config: Config): readonly [LoadedLab, Config] | null {
  const [, slot = '', size] = /on pve1, run: (?:pct|qm disk) resize 110 (\w+) (\d+G)$/.exec(note) ?? []
  if (size !== undefined) return [lab, { ...config, [slot]: config[slot]!.replace(/size=\w+/, `size=${size}`) }]
  const [, key, action] =
    /^(\S+) of wiki .*(set the key to null in|remove the key from) guests\/wiki.yaml$/.exec(note) ?? []
  if (key === undefined) return null
  const document = parseDocument(lab.files[file]!)
  const path = key.split('.')
  if (action!.startsWith('set')) document.setIn(path, null)
  else document.deleteIn(path)
  if (String(document.getIn(path.slice(0, -1))) === '{}') document.deleteIn(path.slice(0, -1))
  return [loadLab({ ...lab.files, [file]: document.toString() }), config]
}

const seen = { kinds: new Set<GuestKeyKind>(), reasons: new Set<string>(), followed: 0 }

function assertPullable(type: GuestType, deployed: LoadedLab, start: Config, changes: readonly Change[]): void {
  const config = { ...start, ...Object.fromEntries(changes) }
  const onNode = formatConfig(type, config)
  const { after, notes, left, conflicts } = pull(deployed, onNode, { guests: ['wiki'] })
  const context =
    JSON.stringify({ changes, notes, left }) + `\n${after.files[file]?.replaceAll(/ *# comment.*\n/g, '')}`
  for (const { entry } of listDrift(deployed, onNode)) {
    const { kind, owner } = parseGuestKey(entry)
    seen.kinds.add(kind).add(owner?.kind ?? kind)
  }
  assert.equal([conflicts, after.problems.filter(({ rule }) => /retyped|without-value/.test(rule))], [[], []], context)
  const listComments = ({ files }: LoadedLab) => files[file]!.match(/# comment \d+;/g)?.toSorted()
  assert.equal(listComments(after), listComments(deployed), context)

  const expected = Object.values(config).flatMap((value) => findReason(value) ?? [])
  const refusals = notes.filter((note) => note.includes(' is not pulled: '))
  const names = (reason: keyof typeof reasons) => refusals.some((note) => reasons[reason].test(note))
  for (const reason of expected) assert.ok(names(reason), `no note for "${reason}": ${context}`)
  for (const note of refusals)
    assert.ok(
      expected.some((reason) => reasons[reason].test(note)),
      `unexpected note: ${context}`,
    )
  for (const reason of expected) seen.reasons.add(reason)

  const view = parseGuestLines(normalizeGuestConfig(Object.values(onNode).join('')))
  const [before, now] = [deployed, after].map(({ shared }) => shared.find(({ path }) => path in onNode)?.entries ?? {})
  if (expected.length === 0) {
    assert.equal([listDrift(after, onNode), left, listDeployedChanges(deployed, after, onNode)], [[], [], []], context)
    return
  }
  for (const { entry } of listDrift(after, onNode)) assert.is(now![entry], before![entry], context)
  for (const entry of Object.keys(before!).filter((each) => view.has(each)))
    assert.ok(entry in now!, `${entry} has left the lab: ${context}`)
  const next = refusals.length === 1 ? followNote(refusals[0]!, after, config) : null
  if (next === null) return
  const repaired = formatConfig(type, next[1])
  const last = pull(deployed, repaired, { working: next[0], guests: ['wiki'] })
  assert.equal(
    [listDrift(last.after, repaired), last.left, last.conflicts, listDeployedChanges(deployed, last.after, repaired)],
    [[], [], [], []],
    context,
  )
  seen.followed++
}

const [seed, guestsPerType] = [31, 4]

for (const type of ['lxc', 'vm'] as const)
  test(`each change of a ${type === 'vm' ? 'VM' : 'container'} is pulled, or has a note for one of a few reasons`, async () => {
    const entries = Object.entries(values[type])
    const listFirst = (all: readonly string[]) => all.slice(0, all.includes('|') ? all.indexOf('|') : undefined)
    const guest = fc.record({
      start: fc.record(Object.fromEntries(entries.map(([key, all]) => [key, fc.constantFrom(...listFirst(all))]))),
      inherits: fc.array(fc.boolean(), { minLength: 30, maxLength: 30 }),
    })
    const sampled = await fc.sample(fc.noBias(guest), { seed, numRuns: guestsPerType })
    const guests = sampled.map(({ start, inherits }, index) => ({
      start,
      lab: createLab(type, start, index % 2 === 0 ? [] : inherits, index % 4 >= 2),
    }))
    const changes = entries.flatMap(([key, all]) =>
      all.includes('|') ? all.flatMap((value): Change[] => (value === '|' ? [] : [[key, value]])) : [],
    )
    const pullable = changes.filter(([, value]) => findReason(value) === undefined)
    const several = fc.uniqueArray(fc.constantFrom(...pullable), {
      minLength: 4,
      maxLength: 10,
      selector: ([key]) => key,
    })
    const combinations = await fc.sample(fc.noBias(several), { seed, numRuns: 8 })
    const cases = [...changes.map((each) => [each]), ...combinations]
    for (const [index, each] of cases.entries()) {
      const differing = guests.filter(({ start }) => each.some(([key, value]) => start[key] !== value))
      // A disk's size is tried with and without defaults. The guests take turns for the other changes.
      const isSize = each.some(([, value]) => findReason(value) === 'size')
      const chosen = isSize ? differing.slice(0, 2) : differing.slice(index % differing.length).slice(0, 1)
      for (const { lab, start } of chosen) assertPullable(type, lab, start, each)
    }
  })

test('the changes cause drift of each kind of guest key, and each reason occurs', () => {
  const kinds = guestKeyKinds.filter(({ format, lines }) => format !== undefined && lines.length > 0)
  assert.equal(
    kinds.filter((kind) => !seen.kinds.has(kind)).map(({ lines }) => lines),
    [],
  )
  assert.equal([...seen.reasons].toSorted(), Object.keys(reasons).toSorted())
  assert.ok(seen.followed >= 12, `only ${seen.followed} notes were followed`)
})

test.run()
