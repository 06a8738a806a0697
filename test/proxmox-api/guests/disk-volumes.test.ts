/** Which volume a disk of the lab is after each thing that can happen to it, and what a deployment does then. */
import { test } from 'uvu'
import * as assert from 'uvu/assert'
import { parseGuestConfig } from '../../../renderers/shared/formats/parse-guest-config.ts'
import { parseGuestLines } from '../../../renderers/shared/guests/keys.ts'
import { findDiskProblems } from '../../../scripts/lib/proxmox/guests/disk-problems.ts'
import type { GuestHardwareState } from '../../../scripts/lib/proxmox/guests/hardware-state.ts'
import { learnVolumes } from '../../../scripts/lib/proxmox/guests/locate-disk.ts'
import {
  emptyVolumeRecord,
  formatVolumeRecord,
  omitEarlierGuest,
  parseVolumeRecord,
} from '../../../scripts/lib/hosts/state/volume-record.ts'
import { describeMissingDisks, formatRestoreCommand } from '../../../scripts/lib/proxmox/restore-command.ts'
import type { LabDriftStatus } from '../../../scripts/lib/procedures/status/drift.ts'
import { formatDriftReport, formatLabStatus } from '../../../scripts/lib/review/text/lab-state-text.ts'

/** Changes of lines by key. Null removes a line. */
type Edits = Readonly<Record<string, string | null>>

const edit = (lines: ReadonlyMap<string, string>, edits: Edits) =>
  new Map(
    Object.entries({ ...Object.fromEntries(lines), ...edits }).flatMap(([key, value]) =>
      value === null ? [] : [[key, value] as const],
    ),
  )
const byHand = (guest: GuestHardwareState, edits: Edits) => ({ ...guest, actual: edit(guest.actual, edits) })
const inLab = (guest: GuestHardwareState, edits: Edits) => ({ ...guest, wanted: edit(guest.wanted, edits) })
const deploy = (guest: GuestHardwareState) => ({
  ...guest,
  deployed: guest.wanted,
  record: parseVolumeRecord(formatVolumeRecord(learnVolumes(guest))),
})
const asReleased = (guest: GuestHardwareState) => ({ ...guest, record: emptyVolumeRecord })

function deployGuest(tool: 'pct' | 'qm', actual: string, wanted: string): GuestHardwareState {
  const place = { name: 'db', host: 'n1', node: 'n1', path: '', vmid: 140, storage: 'a', isUnfinished: false }
  const lines = { actual: parseGuestLines(actual), wanted: parseGuestLines(wanted), deployed: new Map() }
  return deploy({ ...place, ...lines, tool, record: emptyVolumeRecord })
}

const data = 'a:vm-140-disk-1,serial=X,size=30G'
const vm = deployGuest(
  'qm',
  `boot: order=scsi0;net0
scsi0: a:vm-140-disk-0,size=8G
scsi1: ${data}
scsi2: a:vm-140-disk-2,size=5G
tpmstate0: a:vm-140-disk-3,size=4M,version=v2.0
unused0: a:vm-140-disk-9
`,
  'disk: 8G\ndrive/scsi1: 30G\ndrive/scsi2: 5G\ndrive/tpmstate0: v2.0\noption/drive/scsi1,ssd: 1\n',
)
const mount = 'a:subvol-140-disk-1,mp=/srv/café,backup=1,size=3G'
const container = deployGuest(
  'pct',
  `rootfs: a:subvol-140-disk-0,size=8G\nmp0: ${mount}\n`,
  'mount/srv/café: 3G,backup=1\n',
)
const detached = { scsi1: null, unused1: 'a:vm-140-disk-1' }
const withoutDisk = { 'drive/scsi1': null, 'option/drive/scsi1,ssd': null }

function summarize(guest: GuestHardwareState): string {
  const lines = findDiskProblems([guest]).map(({ what, next, isBlocking, isDrift, repair }) => {
    if (repair !== undefined) return `attach ${repair.options.join(' ')}`
    return `${isBlocking === true ? 'refuse' : isDrift === true ? 'drift' : 'warn'}: ${what}; ${next}`
  })
  return lines.join('\n')
}

// prettier-ignore
const harmless: Readonly<Record<string, GuestHardwareState>> = {
  'nothing has happened': vm,
  'an earlier release has deployed it': asReleased(vm),
  'it was moved': byHand(vm, { scsi1: 'b:140/vm-140-disk-0.raw,size=30G' }),
  'it was moved, and the source was kept': byHand(vm, { ...detached, scsi1: 'b:vm-140-disk-0,size=30G' }),
  'it was converted to qcow2': byHand(vm, { ...detached, scsi1: 'a:vm-140-disk-4.qcow2,size=30G' }),
  'a restore or migration has numbered the disks again': byHand(vm, { scsi0: 'a:vm-140-disk-1,size=8G', scsi1: 'a:vm-140-disk-0,size=30G' }),
  'a backup from before a resize was restored': byHand(vm, { scsi0: 'a:vm-140-disk-1,size=8G', scsi1: 'a:vm-140-disk-0,size=20G' }),
  'its mount point has another number': byHand(container, { mp0: null, mp4: mount }),
  'it is a linked clone': byHand(vm, { scsi0: 'a:base-900-disk-0/vm-140-disk-0,size=8G' }),
  'it was detached and has left the lab': inLab(byHand(vm, detached), withoutDisk),
  'its guest is still being created': { ...byHand(vm, detached), isUnfinished: true },
}

for (const [story, guest] of Object.entries(harmless))
  test(`a disk needs no word if ${story}`, () => assert.is(summarize(guest), ''))

const readded = (guest: GuestHardwareState) => ({ ...deploy(inLab(guest, withoutDisk)), wanted: vm.wanted })
const elsewhere = byHand(vm, { scsi1: null, scsi5: data })
const relabelled = deploy(inLab(elsewhere, { ...withoutDisk, 'drive/scsi5': '30G' }))
const detachedAgain = byHand(relabelled, { scsi5: null, unused1: 'a:vm-140-disk-1' })
const shared = byHand(vm, { scsi1: 'a:vm-141-disk-1,size=30G' })

// prettier-ignore
const outcomes: readonly (readonly [story: string, guest: GuestHardwareState, expected: RegExp])[] = [
  ['a detached disk gets its volume and its options back', byHand(vm, detached), /^attach --scsi1 a:vm-140-disk-1,serial=X,size=30G$/],
  ['the first disk returns to the boot order', byHand(vm, { scsi0: null, unused1: 'a:vm-140-disk-0', boot: 'order=net0' }), /^attach --scsi0 \S+ --boot order=scsi0;net0$/],
  ['two disks both return to the boot order', byHand(deploy(byHand(vm, { boot: 'order=scsi1;scsi0;net0' })), { ...detached, scsi0: null, unused2: 'a:vm-140-disk-0', boot: 'order=net0' }), /order=scsi0;net0\n.*order=scsi1;scsi0;net0$/],
  ['two mount points do not get the same slot', byHand(deploy(inLab(byHand(container, { mp1: 'a:subvol-140-disk-2,mp=/b,size=1G' }), { 'mount/b': '1G' })), { mp0: '/tank,mp=/x', mp1: null, unused0: 'a:subvol-140-disk-1', unused1: 'a:subvol-140-disk-2' }), /^attach --mp1 .*\nattach --mp2 /],
  ['a TPM state is attached again', byHand(vm, { tpmstate0: null, unused1: 'a:vm-140-disk-3' }), /^attach --tpmstate0 a:vm-140-disk-3,/],
  ['two detached disks each get their own volume', byHand(vm, { ...detached, scsi2: null, unused2: 'a:vm-140-disk-2' }), /^attach --scsi1 a:vm-140-disk-1,.*\nattach --scsi2 a:vm-140-disk-2,/],
  ['a mount point whose slot is taken gets a free one', byHand(container, { mp0: '/tank,mp=/x', unused0: 'a:subvol-140-disk-1' }), /^attach --mp1 a:subvol-140-disk-1,mp=\/srv\/café,/],
  ['a pending detachment is undone without a record', asReleased(byHand(container, { mp0: null, 'deleted/mp0': mount })), /^attach --mp0 a:subvol-140-disk-1,/],
  ['a disk that returns to the lab gets its volume back', readded(byHand(vm, detached)), /^attach --scsi1 a:vm-140-disk-1,/],
  ['a moved disk gets its new volume back once that is recorded', byHand(deploy(byHand(vm, { ...detached, scsi1: 'b:vm-140-disk-0,size=30G' })), { scsi1: null, unused2: 'b:vm-140-disk-0' }), /^attach --scsi1 b:vm-140-disk-0,/],
  ['the stale source of an unrecorded move is not attached', byHand(vm, { ...detached, unused2: 'b:vm-140-disk-0' }), /^refuse: .*one of the detached a:vm-140-disk-1, b:vm-140-disk-0 .*--scsi1 VOLUME,ssd=1;/],
  ['no volume is guessed without a record', asReleased(byHand(vm, detached)), /^refuse: .*a:vm-140-disk-9, a:vm-140-disk-1 .*empty disk.*qm set 140 --scsi1 a:30,ssd=1;/],
  ['a disk that was never recorded does not return empty', readded(asReleased(byHand(vm, detached))), /^refuse: .*a:vm-140-disk-1/],
  ['a name that a restore has given to another disk is not trusted', byHand(vm, { scsi0: 'a:vm-140-disk-1,size=8G', scsi1: null, unused1: 'a:vm-140-disk-0' }), /^refuse: .*--scsi1 a:vm-140-disk-0,/],
  ['a deleted or reassigned disk is refused', byHand(vm, { scsi1: null }), /^refuse: the disk scsi1 of db \(a:vm-140-disk-1\) is no longer attached.*a later commit can add an empty one$/],
  ['a deleted disk that returns to the lab is created, with a warning', readded(byHand(vm, { scsi1: null, unused0: null })), /^warn: .* is created empty; it has none of the data/],
  ['a new disk names the detached volumes', inLab(vm, { 'drive/scsi7': '1G' }), /^warn: .*scsi7 of db is created empty; the detached a:vm-140-disk-9 stays/],
  ['a disk in another slot is refused', elsewhere, /^refuse: .*now the disk scsi5.*qm set 140 --delete scsi5 && qm set 140 --scsi1 a:vm-140-disk-1,serial=X,ssd=1$/],
  ['the advice for a first disk in another slot names bootDisk, and a valid boot order', byHand(vm, { scsi0: null, sata0: 'a:vm-140-disk-0,size=8G', boot: 'order=sata0;net0' }), /^refuse: .*write {2}bootDisk: sata0 .* --boot 'order=scsi0;net0'$/],
  ['a revert to the old slot is refused', readded(elsewhere), /^refuse: .*now the disk scsi5/],
  ['the old slot is free once the lab lists the new one', inLab(readded(elsewhere), { 'drive/scsi5': '30G' }), /^warn: .*scsi1 of db is created empty/],
  ['a disk whose slot has changed in the lab gets its volume back', detachedAgain, /^attach --scsi5 a:vm-140-disk-1,/],
  ['that disk also gets its volume back after a revert', { ...deploy(inLab(detachedAgain, { 'drive/scsi5': null })), wanted: relabelled.wanted }, /^attach --scsi5 a:vm-140-disk-1,/],
  ['a volume is not attached in both its old and its new slot', inLab(detachedAgain, { 'drive/scsi1': '30G' }), /^attach --scsi5 a:vm-140-disk-1,.*\nwarn: .*scsi1 of db is created empty/],
  ['a disk at another mount point is refused', byHand(container, { mp0: mount.replace('/srv/café', '/b') }), /^refuse: .*pct set 140 --mp0 'a:subvol-140-disk-1,mp=\/srv\/café,backup=1'$/],
  ['a CD drive in its slot is not replaced', byHand(vm, { ...detached, scsi1: 'none,media=cdrom' }), /^refuse: .*remove what is in its place/],
  ['a protected container is left to the administrator', byHand(container, { mp0: null, unused0: 'a:subvol-140-disk-1', protection: '1' }), /^refuse: .*--protection 0 && pct set 140 --mp0 .*--protection 1;/],
  ['after a swap the smaller volume does not grow', byHand(vm, { scsi1: 'a:vm-140-disk-2,size=5G', scsi2: data }), /^refuse: the disk scsi1 .* is now the disk scsi2;.*\ndrift: the disk scsi2/],
  ['another volume in its slot is drift', byHand(vm, { ...detached, scsi1: 'a:vm-140-disk-4,size=30G' }), /^drift: .*a:vm-140-disk-1 is detached/],
  ['a pending line from before a move is refused', byHand(vm, { 'deleted/scsi1': 'b:vm-140-disk-0,size=30G' }), /^refuse: .*qm set 140 --revert scsi1$/],
  ["another guest's volume is a warning", shared, /^warn: .*belongs to guest 141/],
  ["another guest's volume is not enlarged", inLab(shared, { 'drive/scsi1': '40G' }), /^refuse: .*belongs to guest 141/],
  ["another guest's volume is not moved", inLab(shared, { 'storage/scsi1': 'b' }), /^refuse: .*belongs to guest 141/],
]

for (const [rule, guest, expected] of outcomes) test(rule, () => assert.match(summarize(guest), expected))

test('a second deployment has nothing more to record', () => {
  const guests = [...Object.values(harmless), ...outcomes.map(([, each]) => each)]
  for (const guest of guests.filter((each) => !summarize(each).includes('is created empty')))
    assert.equal(deploy(deploy(guest)).record, deploy(guest).record)
})

test('a record is forgotten only for a new guest of the lab that has none of the recorded addresses', () => {
  const known = deploy(byHand(vm, { net0: 'virtio=BC:24:11:00:00:01', smbios1: 'uuid=1a' }))
  const isKept = (edits: Edits, deployed = new Map<string, string>()) =>
    'scsi1' in omitEarlierGuest({ ...byHand(known, edits), deployed }).disks
  const [net0, smbios1] = ['virtio=BC:24:11:00:00:02', 'uuid=2b']
  assert.equal(
    [
      isKept({}),
      isKept({ net0 }),
      isKept({ net0: null, smbios1: null }),
      isKept({ net0, smbios1 }, new Map(vm.wanted)),
      isKept({ net0, smbios1 }),
    ],
    [true, true, true, true, false],
  )
})

test('drift says what pull does to a detached disk, and status gives a long note its own line', () => {
  const [note, file] = [
    'long '.repeat(30).trim(),
    { host: 'n1', path: '/etc/pve/nodes/n1/lxc/140.conf', what: 'changed' },
  ]
  const n1 = { reachable: true, commit: null, deployedAt: null, drift: [], pending: ['short', note], lease: null }
  const state = {
    hosts: { n1 },
    settings: [file],
    disks: [{ ...file, next: '', needsDecision: false }],
  } as unknown as LabDriftStatus
  assert.match(formatDriftReport(state), /quorate pull\n.*leaves the lab, and its data is not backed up\n/)
  assert.match(formatLabStatus(state, 0), `· short\n    ${note}\n`)
})

test('a damaged record counts as none', () => {
  for (const text of ['', '{', 'null', '{}', '{"disks":{"scsi1":5},"unrelated":[]}'])
    assert.equal(parseVolumeRecord(text), emptyVolumeRecord)
})

test('a pending line has the size of its volume, however it is spelled', () => {
  const read = (pending: string) =>
    parseGuestConfig(`scsi1: a:vm-1-disk-0,size=9G\n[PENDING]\nscsi1: ${pending}\n`).values.get('scsi1')
  assert.is(read('size=5G,file=a:vm-1-disk-0'), 'size=9G,file=a:vm-1-disk-0')
  assert.is(read('a:vm-1-disk-0,ssd=1'), 'a:vm-1-disk-0,ssd=1,size=9G')
  assert.is(read('a:vm-1-disk-1,size=5G'), 'a:vm-1-disk-1,size=5G')
})

test("a restore names each disk that would be empty, and allocates none for another guest's volume", () => {
  const { current } = parseGuestConfig(`rootfs: a:subvol-140-disk-0,size=8G
mp0: a:subvol-141-disk-1,mp=/a,size=70G
mp1: a:subvol-141-disk-2,mp=/b/,backup=1,size=1G
`)
  assert.equal(describeMissingDisks(current, 140, [], ['rootfs', '/b', '/c']), [
    'the disk at /a was a:subvol-141-disk-1 of guest 141, and is not in the backup',
    'the disk at /b was a:subvol-141-disk-2 of guest 141, and returns as a separate copy',
    'the disk at /c is not in the backup',
  ])
  assert.equal(describeMissingDisks(current, 140, ['a:subvol-141-disk-1', 'a:subvol-141-disk-2'], []), [])
  assert.not.match(formatRestoreCommand({ tool: 'pct', vmid: 140 }, 'backup', current, undefined).join(' '), '--mp0')
})

test.run()
