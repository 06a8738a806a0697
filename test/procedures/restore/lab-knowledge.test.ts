/** What the lab and its history say about the order, pools, keys and earlier names of guests. */
import { test } from 'uvu'
import * as assert from 'uvu/assert'
import { renderers } from '../../../renderers/index.ts'
import { describeProxmoxChangeImpact } from '../../../renderers/proxmox/effects/effects.ts'
import { listRenderedFileChanges } from '../../../scripts/lib/bundle/compare.ts'
import { withholdGuests } from '../../../scripts/lib/bundle/guests/withhold-guests.ts'
import { listEarlierGuestNames } from '../../../scripts/lib/bundle/guests/guest-renames.ts'
import { parseAndValidateLab } from '../../../scripts/lib/definition/definition.ts'
import { findBundleFile } from '../../../scripts/lib/hosts/state/bundle-lookup.ts'
import { createNeededGuestLookup } from '../../../scripts/lib/rollout/steps/new-guests.ts'
import { guestLabFiles, renderGuestLab } from '../../deployment/labs/guest-lab.ts'
import { applyHolds } from '../../../scripts/lib/deploy/holds.ts'
import { createApplicationProgress } from '../../../scripts/lib/engine/held-applications.ts'
import { listVmidsWithHeldBackups } from '../../../scripts/lib/engine/held-parts.ts'
import { labValuesToSources } from '../../settings/lab-files.ts'

const guest = (name: string, id: number, keys: object = {}) => ({
  [`guests/${name}.yaml`]: JSON.stringify({
    type: 'lxc',
    vmid: 200 + id,
    node: 'pve1',
    addresses: { public: `192.0.2.${id}` },
    create: { storage: 'disks' },
    ...keys,
  }),
})
const proxmox = (keys: object = {}, storage: object = {}) => ({
  'services/proxmox.yaml': JSON.stringify({
    version: 9,
    storage: {
      disks: { zfspool: 'tank', content: ['rootdir'] },
      share: { nfs: { server: '192.0.2.50', export: '/a' }, content: ['rootdir', 'backup'] },
      ...storage,
    },
    ...keys,
  }),
})
const base = { ...proxmox(), ...guest('wiki', 110), ...guest('nas', 50) }
const parse = (files: object) =>
  parseAndValidateLab(labValuesToSources({ ...guestLabFiles, ...base, ...files }), 'lab', renderers)
const listProblems = (files: object) =>
  parse(files)
    .problems.filter(({ rule }) => rule.endsWith('-cycle'))
    .map(({ severity, rule }) => `${severity} ${rule}`)
const onShare = { create: { storage: 'share' } }

test('guests are ordered with the router first, and each after its storage servers and the guests under "after"', () => {
  const { guestOrder, guests = {} } = renderGuestLab({
    ...base,
    ...guest('app', 60, { after: ['db'] }),
    ...guest('db', 61, onShare),
    ...guest('films', 62, {
      create: { storage: 'disks', bindMounts: { '/media': { source: '/mnt/pve/share/films' } } },
    }),
    ...guest('zrouter', 1),
  })
  assert.equal(
    guestOrder?.map(({ name, after = [] }) => [name, ...after].join(' ')),
    ['zrouter', 'nas', 'db nas', 'app nas db', 'films nas', 'wiki'],
  )
  assert.equal(createNeededGuestLookup(guests)([{ host: 'app', changes: [], acts: [] }]), ['nas', 'db', 'app'])
})

test('a cycle of "after" is an error, and so is a cycle through a storage', () => {
  const nas = guest('nas', 50, { after: ['wiki'] })
  assert.equal(listProblems(nas), [])
  assert.equal(listProblems({ ...nas, ...guest('wiki', 110, { after: ['nas'] }) }), ['error dependency-cycle'])
  assert.equal(listProblems({ ...nas, ...guest('wiki', 110, onShare) }), ['error storage-cycle'])
})

test('the review names a changed pool, and the bandwidth limit of a new backup', () => {
  const before = parse(proxmox({ pools: { apps: { guests: ['wiki'] } } })).lab!
  const after = parse(proxmox({ pools: { apps: {} }, backups: { storage: 'share', all: true, exclude: ['nas'] } })).lab!
  const effects = describeProxmoxChangeImpact(before, after)
  assert.equal(
    effects.map(({ kind, subject }) => `${kind} ${subject}`),
    ['pool-left wiki', 'backup-started guests outside the lab', 'backup-started wiki'],
  )
  assert.match(effects.at(-1)?.detail ?? '', '10 MB/s (datacenter.bandwidth)')
})

test("a storage's key file stays while the storage is in the lab, and an encryption key stays even after that", () => {
  const rbd = { pool: 'vms', monitors: ['192.0.2.7'] }
  const pbs = { server: '192.0.2.8', datastore: 'vms', username: 'lab@pbs', encrypted: true }
  const render = (storage: object) => renderGuestLab({ ...base, ...proxmox({}, storage) })
  const before = render({
    ext: { rbd: { ...rbd, username: 'admin' }, content: ['images'] },
    far: { pbs, content: ['backup'] },
  })
  const changes = listRenderedFileChanges(before, render({ ext: { rbd, content: ['images'] } }))
  const removed = changes.filter(({ host, kind }) => host === 'pve1' && kind === 'removed')
  assert.equal(
    removed.map(({ path, stays = false }) => [path.split('/').at(-1), stays]),
    [
      ['ext.keyring', true],
      ['far.enc', true],
      ['far.pw', false],
    ],
  )
})

test('a withheld guest is in no HA rule, and the job for all guests excludes it', () => {
  const survives = { survives: { node: '15m' } }
  const lab = renderGuestLab({
    ...guest('wiki', 110, survives),
    ...guest('nas', 50, survives),
    ...proxmox(
      { backups: { storage: 'safe', all: true } },
      { safe: { dir: '/mnt/safe', shared: true, content: ['backup'] } },
    ),
    'services/corosync.yaml': 'cluster: guests\nlinks: [public]\n',
  })
  const bundle = withholdGuests(lab, [310]).hosts['pve1']!
  const read = (name: string) => Object.values(findBundleFile(bundle, `/etc/pve/${name}`)?.entries ?? {}).join()
  assert.equal(
    ['ha/resources.cfg', 'ha/rules.cfg'].map((name) => read(name).match(/ct: ?\d+/g)),
    [['ct: 250'], ['ct:250']],
  )
  assert.match(read('jobs.cfg'), '\texclude 310\n')
})

test('a rebuild does not hold back a guest that another run has restored since its survey', async () => {
  const target = renderGuestLab({ ...guest('wiki', 110), ...proxmox() })
  const isHeld = async (node: string | null, state: string) => {
    const run = { target, unrestoredVmids: [310], progress: createApplicationProgress(), report() {} }
    const recoveries = [{ vmid: 310, node, record: { state } }]
    await applyHolds(run as never, new Map([['pve1', { host: 'pve1', recoveries } as never]]))
    return listVmidsWithHeldBackups(run.progress).includes(310)
  }
  assert.equal(
    [await isHeld('pve1', 'restoring'), await isHeld(null, 'done'), await isHeld('pve1', 'done')],
    [true, true, false],
  )
})

test("a guest's earlier names come from renames, not from a deleted guest with the same VMID", () => {
  const file = (kind: string, name: string, vmid = 110) =>
    `diff --git a/lab/guests/${name}.yaml b/lab/guests/${name}.yaml\n${kind} file mode 100644\n vmid: ${vmid}\n`
  const patches = [
    file('deleted', 'other', 1100) + file('new', 'docs') + file('deleted', 'notes'),
    file('new', 'notes') + file('deleted', 'wiki'),
    file('new', 'wiki'),
    file('deleted', 'shop'),
  ]
  assert.equal(listEarlierGuestNames(patches, { name: 'docs', vmid: 110 }), ['notes', 'wiki'])
})

test.run()
