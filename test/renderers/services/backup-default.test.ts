/** Which guests a lab with "backups" backs up, and when its nodes get the health check and the rescue. */
import { test } from 'uvu'
import * as assert from 'uvu/assert'
import { notifySettingsByHost } from '../../../renderers/notify/settings.ts'
import type { Json } from '../../../renderers/shared/model/lab.ts'
import type { LabRendering } from '../../../scripts/lib/bundle/rendering.ts'
import { findBundleFile } from '../../../scripts/lib/hosts/state/bundle-lookup.ts'
import { buildLanLab } from '../../definition/base-labs.ts'
import { parseValidLab, renderLabFiles } from '../../definition/valid-lab.ts'
import { applyMergePatch, labValuesToSources, type LabValues } from '../../settings/lab-files.ts'

const guest = (vmid: number, keys: Record<string, Json> = {}) => ({
  type: 'lxc',
  vmid,
  node: 'pve1',
  addresses: { lan: `192.0.2.${vmid}` },
  create: {},
  ...keys,
})
const service = (keys: Json) => ({ 'services/proxmox.yaml': keys })

const lab: LabValues = {
  ...buildLanLab({ name: 'home', platform: 'proxmox', gateway: '192.0.2.1' }),
  'services/corosync.yaml': { cluster: 'home', links: ['lan'] },
  'guests/mail.yaml': guest(120),
  ...service({
    version: 9,
    storage: {
      tank: { zfspool: 'tank', content: ['rootdir'] },
      vault: { nfs: { server: '192.0.2.150', export: '/dump' }, content: ['backup'] },
    },
    backups: { storage: 'vault' },
  }),
}

const render = (...edits: readonly LabValues[]) =>
  renderLabFiles(edits.reduce((values, edit) => applyMergePatch(values, edit), lab))

/** By job, the lines that select its guests. */
function listJobs({ hosts }: LabRendering): Record<string, string> {
  const entries = Object.entries(findBundleFile(hosts['pve1'], '/etc/pve/jobs.cfg')?.entries ?? {})
  return Object.fromEntries(entries.map(([id, text]) => [id, text.match(/\b(?:vmid|all|exclude) \S+/g)!.join(' ')]))
}

test('a guest with "create" is backed up daily, unless its file says otherwise', () => {
  const rendering = render({
    'guests/taken.yaml': guest(121, { create: { existing: true } }),
    'guests/cache.yaml': guest(122, { backup: false }),
    'guests/archive.yaml': guest(123, { backup: 'weekly' }),
    'guests/foreign.yaml': guest(124, { create: null }),
  })
  assert.equal(listJobs(rendering), { 'quorate-daily': 'vmid 120,121', 'quorate-weekly': 'vmid 123' })
  assert.equal(
    rendering.guestOrder?.filter(({ backup }) => backup !== undefined).map(({ name }) => name),
    ['archive', 'mail', 'taken'],
  )
})

test('a lab without "backups" has no job, and accepts "backup: false"', () => {
  assert.equal(listJobs(render(service({ backups: null }), { 'guests/cache.yaml': guest(122, { backup: false }) })), {})
})

test('a guest overrules an inherited "backup: false"', () => {
  const rendering = render({
    'guest-defaults.yaml': { lxc: { backup: false } },
    'guests/git.yaml': guest(125, { backup: 'daily' }),
  })
  assert.equal(listJobs(rendering), { 'quorate-daily': 'vmid 125' })
})

test('the guests that the backup storage needs are not backed up to it by default', () => {
  const server = { 'guests/keeper.yaml': guest(150) }
  assert.equal(listJobs(render(server)), { 'quorate-daily': 'vmid 120' })

  const share = service({ storage: { wide: { nfs: { server: 'filer', export: '/disks' }, content: ['rootdir'] } } })
  const filer = { 'guests/filer.yaml': guest(151) }
  assert.equal(listJobs(render(server, share, filer)), { 'quorate-daily': 'vmid 120,151' })
  const onShare = { 'guests/keeper.yaml': { create: { storage: 'wide' } } }
  assert.equal(listJobs(render(server, share, filer, onShare)), { 'quorate-daily': 'vmid 120' })
})

test('the job for all guests leaves out those with "backup: false", and those under "exclude"', () => {
  const rendering = render(service({ backups: { all: true, exclude: ['mail'] } }), {
    'guests/cache.yaml': guest(122, { backup: false }),
    'guests/git.yaml': guest(125),
  })
  assert.equal(listJobs(rendering), { 'quorate-daily': 'all 1 exclude 120,122' })
})

test('alerts expect the backups of exactly the guests that get them', () => {
  const values = applyMergePatch(lab, {
    'lab.yaml': { notify: { phone: { ntfy: { url: 'https://ntfy.example.com/lab' } } } },
    'guests/cache.yaml': guest(122, { backup: false }),
  })
  const { guests } = notifySettingsByHost(parseValidLab(labValuesToSources(values)))['pve1']!
  assert.equal([guests['mail']?.backup, guests['cache']?.backup], [true, false])
})

/** What a node with a replica would have. */
function listProtections({ hosts }: LabRendering): readonly string[] {
  return ['health.py', 'rescue.sh'].filter((name) => findBundleFile(hosts['pve2'], `/etc/quorate/${name}`) !== null)
}

const imported = service({ backups: { jobs: { daily: 'nightly' } }, watch: { importedGuests: [120] } })

test('"survives" brings the rescue, and the check that reports it, whatever "watch" says', () => {
  for (const watch of [service({ watch: false }), imported]) {
    assert.equal(listProtections(render(watch)), [])
    const survives = { 'guests/mail.yaml': { survives: { node: '30m' } } }
    assert.equal(listProtections(render(watch, survives)), ['health.py', 'rescue.sh'])
  }
})

test('the nodes of an imported lab watch the backups as soon as the lab adds some', () => {
  for (const edit of [{ 'guests/git.yaml': guest(125) }, { 'guests/mail.yaml': { backup: 'weekly' } }])
    assert.equal(listProtections(render(imported, edit)), ['health.py'])
  assert.equal(listProtections(render(imported, service({ watch: null }))), ['health.py'])
})

test.run()
