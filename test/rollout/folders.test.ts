/** What `check` and a plan make of the folders under `directories`, and of a unit's file that is still needed. */
import { test } from 'uvu'
import * as assert from 'uvu/assert'
import { renderers } from '../../renderers/index.ts'
import { describeFolders } from '../../scripts/lib/analysis/folder-effects.ts'
import { listRenderedFileChanges } from '../../scripts/lib/bundle/compare.ts'
import { listHostFolders } from '../../scripts/lib/bundle/folders.ts'
import { renderLab } from '../../scripts/lib/bundle/render.ts'
import { planRollout } from '../../scripts/lib/rollout/plan.ts'
import type { PlannerOptions } from '../../scripts/lib/rollout/planner-options.ts'
import { parseValidLab } from '../definition/valid-lab.ts'
import { formatContainer, guestLabFiles } from '../deployment/labs/guest-lab.ts'
import { labValuesToSources } from '../settings/lab-files.ts'

type Files = Readonly<Record<string, string>>

function render(files: Files) {
  return renderLab(parseValidLab(labValuesToSources({ ...guestLabFiles, ...files })), renderers, {})
}

function plan(from: Files, to: Files, options: Partial<PlannerOptions> = {}) {
  const [before, after] = [render(from).rendering, render(to).rendering]
  return planRollout(before, after, listRenderedFileChanges(before, after), renderers, { last: [], ...options })
}

function listWaves(from: Files, to: Files): readonly string[] {
  const result = plan(from, to)
  if (result.kind === 'refused') throw new Error(JSON.stringify(result))
  return result.rollout.waves.map((wave) => wave.map(({ part, writes }) => `${part}@${writes[0]?.host}`).join(' '))
}

const custom = (...items: string[]) => ({ 'services/custom.yaml': `${items.join('\n')}\n` })
const folders = (entries: string) => custom(`data: { hosts: [pve1], directories: [${entries}] }`)
const app = (entries: string) => ({
  'services/apps.yaml': `shop: { hosts: [wiki], directories: [${entries}] }\n`,
  'guests/wiki.yaml': formatContainer(110, 'pve1', 'features: [nesting, keyctl]'),
  'apps/shop/compose.yaml': 'services: { web: { image: "nginx:1.29.1", volumes: ["/srv/media:/media"] } }\n',
})
const listRules = (files: Files) => render(files).findings.map(({ rule }) => rule)

test('an owner may be one number or two, with or without quotes', () => {
  for (const owner of ['1000', "'1000'", '1000:1000', "'1000:1000'"]) {
    const [own] = listHostFolders(render(folders(`{ path: /srv/a/, owner: ${owner} }`)).rendering.hosts['pve1'])
    const ofApp = listHostFolders(render(app(`{ path: ./a, owner: ${owner} }`)).rendering.hosts['wiki']).at(-1)
    assert.equal(
      [own?.path, own?.owner, ofApp?.path, ofApp?.owner],
      ['/srv/a', '1000:1000', '/opt/shop/a', '1000:1000'],
    )
  }
})

test('nonsense is refused, in items and in applications', () => {
  const cases = [
    ['{ path: /srv/../etc }', 'illegal-path'],
    ['{ path: /etc/pve/mine }', 'reserved-path'],
    ['{ path: /proc/1 }', 'reserved-path'],
    ['{ path: /etc, owner: 1000 }', 'system-folder'],
    ["{ path: /usr/bin/, mode: '0700' }", 'system-folder'],
    ["{ path: /srv/a, owner: '4294967295:0' }", 'illegal-owner'],
    ['{ path: /etc/hosts/a }', 'path-below-a-file'],
    ['{ path: /srv/a, owner: 1 }, { path: /srv/a/, owner: 2 }', 'folder-claimed-twice'],
  ] as const
  for (const [entries, rule] of cases)
    for (const lab of [folders, app]) assert.equal(listRules(lab(entries)), [rule], entries)
  assert.equal(listRules(app('{ path: compose.yaml }')), ['path-below-a-file'])
  assert.equal(listRules(folders('{ path: /etc, owner: 0 }, { path: /srv/a }, { path: /srv/a, owner: 2 }')), [])
})

test('a folder precedes the mount that needs it, which precedes the files of the container', () => {
  const item = 'data: { hosts: [pve1, wiki], directories: [{ path: /srv/a }] }'
  const wiki = (create: string) => ({ 'guests/wiki.yaml': formatContainer(110, 'pve1', create) })
  const waves = listWaves(wiki(''), { ...wiki('bindMounts: { /srv: { source: /srv/a } }'), ...custom(item) })
  assert.match(waves.join(', '), /^custom.data@pve1, proxmox\S*@pve1, custom.data@wiki$/)
})

test('a folder precedes the application that mounts it', () => {
  const item = custom('media: { hosts: [wiki], directories: [{ path: /srv/media, owner: 33 }] }')
  const waves = listWaves(app(''), { ...app('{ path: cache }'), ...item })
  assert.equal(waves, ['custom.media@wiki', 'apps.shop@wiki'])
})

test('a review names the folders that are created, and those that must exist', () => {
  const describe = (from: string, to: string) =>
    describeFolders({ before: render(folders(from)).rendering, after: render(folders(to)).rendering }, String).map(
      ({ severity, detail }) => `${severity} ${detail}`,
    )
  const old = '{ path: /srv/a, owner: 1 }, /srv/old'
  const [changed, created, needed, ...more] = describe(
    old,
    '{ path: /srv/a, owner: 2 }, { path: /srv/b }, /srv/b, /srv/c, /srv/old',
  )
  assert.is(changed, 'info /srv/a on pve1 gets the owner 2:2.')
  assert.is(created, 'info /srv/b is created on pve1 if it is missing.')
  assert.match(needed ?? '', 'notice The deployment is refused unless /srv/c exists on pve1. Create it by hand')
  assert.equal([more, describe(old, old)], [[], []])
})

const unitFile = (unit: string) => ({ [`files/all/etc/systemd/system/${unit}`]: '[Service]\nExecStart=/bin/true\n' })
const owner = (unit: string) => `owner: { hosts: [pve1], files: [/etc/systemd/system/${unit}] }`
const user = (unit: string, verb = 'restart', more = '') =>
  `user: { hosts: [pve1], directories: [{ path: /srv/a }], onChange: [{ unit: ${unit}, do: ${verb} }]${more} }`

function removeOwner(file: string, item: string, options: Partial<PlannerOptions> = {}): string {
  const result = plan({ ...custom(owner(file), item), ...unitFile(file) }, custom(item), options)
  return result.kind === 'refused'
    ? result.refusals.flatMap(({ why, waysOut }) => [why, ...waysOut]).join('\n')
    : 'planned'
}

test("a unit's file may leave if another unit only starts after it", () => {
  const dependant = (setting: string) => ({
    'files/pve1/etc/systemd/system/b.service': `[Unit]\n${setting}=queue.service\n`,
  })
  const item = 'user: { hosts: [pve1], files: [/etc/systemd/system/b.service] }'
  const kinds = ['After', 'Wants', 'Requires'].map((setting) => {
    const before = { ...custom(owner('queue.service'), item), ...unitFile('queue.service'), ...dependant(setting) }
    return plan(before, { ...custom(item), ...dependant(setting) }).kind
  })
  assert.equal(kinds, ['rollout', 'rollout', 'refused'])
})

test("a unit's file cannot leave while another item needs the unit", () => {
  assert.match(removeOwner('queue.service', user('queue.service')), 'queue.service is still named by custom.user')
  assert.match(removeOwner('queue@.service', user('queue@a.service')), 'under "files" in an item that stays on pve1')
  assert.is(removeOwner('queue.service', user('queue.service', 'disable')), 'planned')
  assert.is(removeOwner('queue.service', user('queue.service'), { undoneSteps: [] }), 'planned')

  const file = unitFile('queue.service')
  const heir = user('queue.service', 'restart', ', files: [/etc/systemd/system/queue.service]')
  assert.is(
    plan({ ...custom(owner('queue.service'), user('queue.service')), ...file }, { ...custom(heir), ...file }).kind,
    'rollout',
  )
})

test('it can leave if a package may have the unit, which a host knows for certain', () => {
  const withPackage = user('queue.service', 'restart', ', packages: [broker]')
  const found = (units: string[], missing: string[] = []) => ({ packagedUnits: { pve1: { units, missing } } })
  assert.is(removeOwner('queue.service', withPackage), 'planned')
  assert.match(removeOwner('queue.service', withPackage, found([])), 'would be deleted')
  assert.is(removeOwner('queue.service', withPackage, found([], ['dpkg:broker'])), 'planned')
  assert.is(removeOwner('queue.service', user('queue.service'), found(['queue.service'])), 'planned')
})

test.run()
