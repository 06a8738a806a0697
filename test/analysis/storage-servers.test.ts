/** What plans and the failure analysis say about a host that serves the storage of guests. */
import { test } from 'uvu'
import * as assert from 'uvu/assert'
import { renderers } from '../../renderers/index.ts'
import { analyzeFailureScenarios } from '../../scripts/lib/analysis/analyze-failures.ts'
import { createRequirementContext } from '../../scripts/lib/analysis/requirement-checks.ts'
import { formatFailureAnalysis } from '../../scripts/lib/review/text/failures-text.ts'
import { planRollout } from '../../scripts/lib/rollout/plan.ts'
import { assertContract } from '../contracts/contract.ts'
import { guestLabFiles, formatContainer, formatStorages, storageLabFiles } from '../deployment/labs/guest-lab.ts'
import { editGuestGroupLab, withFailover } from '../deployment/labs/guest-group-lab.ts'
import type { LabValues } from '../settings/lab-files.ts'
import { requireValidLabState } from '../settings/state.ts'
import { planEdit } from '../review/everyday-lab.ts'

const base = { ...guestLabFiles, ...storageLabFiles }
const restart = { 'guests/nas.yaml': formatContainer(100, 'pve1', 'storage: local-zfs, features: [keyctl]') }
const move = { 'guests/nas.yaml': formatContainer(100, 'pve2') }

function plan(edit: LabValues, both: LabValues = {}) {
  const planned = planEdit({ ...base, ...both }, { ...base, ...both, ...edit })
  const { result, effects } = planned
  const waves = result.kind === 'rollout' ? result.rollout.waves : []
  return { ...planned, waves, outages: effects.filter(({ severity }) => severity === 'outage') }
}

test('the restart of a storage server names its dependants, and runs alone', () => {
  const blog = formatContainer(140, 'pve2', 'storage: local-zfs, cores: 3', 'after: [nas]\n')
  const { outages, waves, after } = plan({ ...restart, 'guests/blog.yaml': blog })
  assert.equal(
    outages.map(({ detail }) => detail),
    [
      'nas reboots to apply its new settings.',
      'files is shut down while nas restarts, because it uses the storage "share" of nas.',
      'app is shut down while nas restarts, because it uses the storage "media" of files.',
      'wiki is shut down while nas restarts, because it uses the storage "share" of nas.',
    ],
  )
  const wave = waves.find((steps) => steps.some(({ restarts }) => restarts !== undefined))
  assert.equal(
    wave?.map(({ dependants }) => dependants),
    [['files', 'app', 'wiki']],
  )
  assertContract('rendering', after)
})

test('moving a container that serves storage names its dependants too', () => {
  assert.equal(
    plan(move).outages.map(({ subject }) => subject),
    ['nas', 'files', 'app', 'wiki'],
  )
})

test('CIFS counts like NFS, and a backup server interrupts only its storage', () => {
  const replaceShare = (text: string) => formatStorages().replace(/ {2}share:.*/, `  ${text}`)
  const cifs = replaceShare('share: { cifs: { server: 192.0.2.100, share: guests }, content: [rootdir] }')
  assert.is(plan(restart, { 'services/proxmox.yaml': cifs }).outages.length, 4)
  const pbs = `${formatStorages('192.0.2.99')}  vault: { pbs: { server: 192.0.2.100, datastore: main, username: a@pbs }, content: [backup] }\n`
  assert.equal(
    plan(restart, { 'services/proxmox.yaml': pbs }).outages.map(({ kind, subject }) => `${kind} ${subject}`),
    ['guest-rebooted nas', 'storage-interrupted vault'],
  )
})

test('"restart: false" on a dependant postpones the restart of its server, as --postpone-restarts does', () => {
  const wiki = { 'guests/wiki.yaml': formatContainer(110, 'pve2', 'storage: share, restart: false') }
  const { outages, waves } = plan(restart, wiki)
  assert.equal([outages, waves.flat().flatMap(({ writes }) => writes.flatMap(({ acts }) => acts))], [[], []])
  assert.match(waves.flat()[0]?.because.join() ?? '', 'nas keeps running because wiki needs its storage')
  assert.equal(plan(move, wiki).outages, [])
  const { before, after, changes } = plan(restart)
  const postponed = planRollout(before, after, changes, renderers, { last: [], postponeRestarts: true })
  const [step] = postponed.kind === 'rollout' ? postponed.rollout.waves.flat() : []
  assert.is(step?.dependants, undefined)
  assert.match(step?.because.join() ?? '', 'before that, shut down wiki, app, files')
})

test('a restart or move is refused if the dependants take a group below its minimum', () => {
  const pair = (storage: string) => ({
    'guests/wiki.yaml': formatContainer(110, 'pve2', 'storage: share', 'work: web\n'),
    'guests/blog.yaml': formatContainer(140, 'pve1', `storage: ${storage}`, 'work: web\n'),
    'services/groups.yaml': 'web: { minimum: 1, probe: { port: 80 } }\n',
  })
  for (const edit of [restart, move]) {
    assert.is(plan(edit, pair('local-zfs')).result.kind, 'rollout')
    const { result } = plan(edit, pair('share'))
    assert.equal(result.kind === 'refused' && result.refusals.map(({ group }) => group), ['groups.web'])
  }
})

test('failures shows the storage dependency chain, for a guest and for its node', () => {
  const { lab, rendering } = requireValidLabState(base)
  const impacts = analyzeFailureScenarios(lab, rendering, renderers)
  const find = (host: string) => impacts.find(({ hosts }) => hosts.join() === host)!
  for (const host of ['nas', 'pve1'])
    assert.equal(
      find(host).groups.map(({ group }) => group),
      ['guest@app', 'guest@files', 'guest@nas', 'guest@wiki'],
    )
  assert.ok(find('nas').fixes.some(({ message }) => message.startsWith('wiki stops if nas fails')))
  assert.match(
    formatFailureAnalysis(impacts, { fixes: [], failoverProblems: [], linkProblems: [] }, 120),
    '  nas → files, wiki (storage "share")\n  nas → files → app (storage "media")\n',
  )
})

test('an HA guest stays down with the node that serves its disks, but requirements do not count that', () => {
  const share = { nfs: { server: '192.0.2.11', export: '/tank' }, content: ['rootdir'] }
  const onShare = { create: { storage: 'share' } }
  const { lab, rendering } = requireValidLabState(
    editGuestGroupLab(withFailover, {
      'services/proxmox.yaml': { storage: { share } },
      'guests/cp1.yaml': onShare,
      'guests/cp2.yaml': onShare,
      'guests/cp3.yaml': { create: { storage: 'tank' } },
    }),
  )
  const findNode = (all: ReturnType<typeof analyzeFailureScenarios>) => all.find(({ hosts }) => hosts.join() === 'pve1')
  const impact = findNode(analyzeFailureScenarios(lab, rendering, renderers))
  assert.equal([impact?.outcome, impact?.restarts.map(({ runs }) => runs)], ['outage', ['no']])
  assert.is.not(findNode(createRequirementContext(lab, rendering, renderers).hostFailures())?.outcome, 'outage')
})

test.run()
