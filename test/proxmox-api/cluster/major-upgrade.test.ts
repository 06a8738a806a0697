/** A cluster goes from Proxmox VE 8 to 9. Runs on simulated hosts, and the test converts the HA groups itself. */
import { existsSync, mkdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { dirname } from 'node:path'
import { suite } from 'uvu'
import * as assert from 'uvu/assert'
import { renderers } from '../../../renderers/index.ts'
import { parsePveSections } from '../../../renderers/shared/formats/parse-pve-sections.ts'
import type { LabRendering } from '../../../scripts/lib/bundle/rendering.ts'
import { queryLabDriftStatus } from '../../../scripts/lib/procedures/status/drift.ts'
import { withFailingProbe } from '../../deployment/labs/small-lab.ts'
import { assertFailure } from '../../tools/assert-refused.ts'
import { expectSuccess } from '../../tools/succeeded.ts'
import { hostFilePath, startTestBench, type TestBench } from '../../deployment/bench.ts'
import { guestLabYaml, renderGuestLab } from '../../deployment/labs/guest-lab.ts'

const place = (...guests: readonly string[]) => ({ guests, nodes: { pve1: 2, pve2: 0 }, only: true })
const original = { near: place('wiki', 'blog'), old: place('shop') }
/** One guest moves to a placement that has been renamed. */
const edited = { near: place('wiki'), far: place('blog', 'shop') }

function labOf(version: number, placement: object = original, keyboard = 'de'): LabRendering {
  const guest = (vmid: number) => `type: lxc\nvmid: ${vmid}\nnode: pve1\naddresses: { public: 192.0.2.${vmid} }\n`
  const ha = { resources: { wiki: {}, blog: {}, shop: {} }, placement }
  return renderGuestLab({
    'lab.yaml': guestLabYaml.replace('debian: 13\n', ''),
    'services/hosts.yaml': null,
    'guests/wiki.yaml': guest(110),
    'guests/blog.yaml': guest(111),
    'guests/shop.yaml': guest(112),
    'services/proxmox.yaml': JSON.stringify({ version, watch: false, datacenter: { keyboard }, ha }),
  })
}

let bench: TestBench
const pathOf = (name: string) => hostFilePath(bench, 'pve1', `/etc/pve/${name}`)
const read = (name: string) => (existsSync(pathOf(name)) ? readFileSync(pathOf(name), 'utf8') : null)
const readHaFiles = () => ['groups', 'rules', 'resources'].map((name) => read(`ha/${name}.cfg`))

function install(node: string, release: string) {
  const path = hostFilePath(bench, node, '/usr/share/perl5/PVE/pvecfg.pm')
  mkdirSync(dirname(path), { recursive: true })
  writeFileSync(path, `sub package {\n    return 'pve-manager';\n}\n\nsub release {\n    return '${release}';\n}\n`)
}

async function assertHeld(lab: LabRendering, reason: RegExp) {
  const before = readHaFiles()
  const { exit, failure, warnings = [] } = await bench.deploy(lab)
  assert.equal([exit, readHaFiles()], [0, before], JSON.stringify(failure))
  assert.match(warnings.join('\n'), reason)
  const { drift, pending } = await queryStatus(lab)
  assert.equal(drift, [])
  assert.match(pending.join('\n'), reason)
}

async function queryStatus(lab: LabRendering) {
  return (await queryLabDriftStatus(lab, [], bench.connect)).hosts['pve1']!
}

const test = suite('a major upgrade of Proxmox VE')
test.before(async () => {
  bench = await startTestBench(labOf(8), 40, renderers, { proxmox: 'clustered' })
  await expectSuccess(bench.deploy(labOf(8)))
  for (const node of ['pve1', 'pve2']) install(node, '8.4')
})
test.after(() => bench.close())

test('the HA groups stay in place if the lab says version 9 while the nodes run 8', () =>
  assertHeld(labOf(9), /run Proxmox VE 8 and the lab says 9/))

test('HA changes are held back while a skipped node may run another version; without them there is no warning', async () => {
  const before = readHaFiles()
  const { exit, failure, warnings } = await bench.deploy(labOf(8, edited), { without: ['pve2'] })
  assert.equal([exit, readHaFiles()], [0, before], JSON.stringify(failure))
  assert.match(warnings?.join() ?? '', 'pve2 may run another version')
  assert.is((await bench.deploy(labOf(8), { without: ['pve2'], apply: false })).warnings, undefined)
})

test('with mixed versions, everything except HA is deployed, whatever the lab says', async () => {
  install('pve2', '9.0')
  await assertHeld(labOf(8, edited), /version 8 on pve1 and at 9 on pve2/)
  await assertHeld(labOf(9, edited, 'fr'), /version 8 on pve1 and at 9 on pve2/)
  assert.match(read('datacenter.cfg') ?? '', 'keyboard: fr')
})

test('HA changes are held back until Proxmox VE has converted the groups', async () => {
  install('pve1', '9.0')
  await assertHeld(labOf(9, edited), /has not converted the HA groups/)
})

const rule = (name: string, resources: string, comment = `Generated from HA group '${name}'.`) =>
  `node-affinity: ha-group-${name}\n\tcomment ${comment}\n\tnodes pve1:2,pve2\n\tresources ${resources}\n\tstrict 1\n\n`
/** The administrator had added guests, a group, a comment and "nofailback". */
const convertedRules =
  rule('near', 'ct:110,ct:111,vm:300', 'mine') + rule('old', 'ct:112,vm:301') + rule('own', 'vm:302')
const convertedResources =
  'ct: 110\n\tfailback 0\n\nct: 111\n\tfailback 0\n\nct: 112\n\nvm: 300\n\nvm: 301\n\nvm: 302\n\n'

test('the conversion of HA groups is not drift, and a lab that still says version 8 does not recreate them', async () => {
  rmSync(pathOf('ha/groups.cfg'))
  writeFileSync(pathOf('ha/rules.cfg'), convertedRules)
  writeFileSync(pathOf('ha/resources.cfg'), convertedResources)
  await assertHeld(labOf(8), /set "version: 9"/)
  const { drift, pending } = await queryStatus(labOf(9))
  assert.equal(drift, [])
  assert.match(pending.join(), 'to take them over')
})

test('an edit of a converted rule is drift', async () => {
  writeFileSync(pathOf('ha/rules.cfg'), convertedRules.replace('pve1:2', 'pve1:5'))
  assertFailure((await bench.deploy(labOf(9), { apply: false })).failure, 'files-drifted', ['/etc/pve/ha/rules.cfg'])
  writeFileSync(pathOf('ha/rules.cfg'), convertedRules)
})

test('a rollback restores the converted rules', async () => {
  const failing = withFailingProbe(labOf(9, edited), 'proxmox.ha')
  let seen: string | null = null
  const { exit, failure } = await bench.deploy(failing, {
    report() {
      if (read('ha/rules.cfg') !== convertedRules) seen = read('ha/rules.cfg')
    },
  })
  assert.match(seen ?? '', 'node-affinity: far', JSON.stringify(failure))
  assert.equal([exit, readHaFiles()], [3, [null, convertedRules, convertedResources]], JSON.stringify(failure))
})

test('the converted rules are adopted with the held-back edits, and each guest is in exactly one rule', async () => {
  const outcome = await bench.deploy(labOf(9, edited))
  assert.equal([outcome.exit, outcome.warnings], [0, undefined], JSON.stringify(outcome.failure))
  const rules = parsePveSections(read('ha/rules.cfg') ?? '')
  assert.equal(Object.fromEntries(rules.map(({ id, value }) => [id, value('resources')])), {
    near: 'ct:110,vm:300',
    far: 'ct:111,ct:112',
    'ha-group-old': 'vm:301',
    'ha-group-own': 'vm:302',
  })
  assert.is(rules.find(({ id }) => id === 'near')?.value('comment'), 'mine')
  assert.equal([read('ha/groups.cfg'), read('ha/resources.cfg')], [null, convertedResources])
  const { drift, pending } = await queryStatus(labOf(9, edited))
  assert.equal([drift, pending], [[], []])
})

test.run()
