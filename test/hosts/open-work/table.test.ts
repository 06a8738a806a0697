/** The list of open work, and every cell of the table that says what each command does about it. */
import { test } from 'uvu'
import * as assert from 'uvu/assert'
import { FailureError } from '../../../scripts/lib/failure.ts'
import { toReportedDestruction } from '../../../scripts/lib/hosts/open-work/destructions.ts'
import { formatLeftOutRecord } from '../../../scripts/lib/hosts/open-work/left-out-record.ts'
import { listOpenWork, type OpenWork, type OpenWorkKind } from '../../../scripts/lib/hosts/open-work/list.ts'
import { parseRecordedGuests, toGuestRecovery } from '../../../scripts/lib/hosts/open-work/records.ts'
import {
  chooseAction,
  openWorkRules,
  refuseOpenWork,
  type ChangingCommand,
  type Intent,
} from '../../../scripts/lib/hosts/open-work/rules.ts'
import type { HostFacts } from '../../../scripts/lib/hosts/state/facts.ts'
import { renderGuestLab } from '../../deployment/labs/guest-lab.ts'
import { maintenanceRecord } from '../../procedures/maintenance/record.ts'

const target = renderGuestLab({})
const commit = 'c'.repeat(40)
const dependants = [{ name: 'wiki', vmid: 110, storages: [], isHa: true }]
const recorded = (kind: 'update' | 'stopped-guests', json: string): Partial<HostFacts> => ({
  ...(kind === 'update' ? { isUpkeepOpen: true } : { hasStoppedGuests: true }),
  recordedGuests: { [kind]: parseRecordedGuests(kind, json) },
})
const recovery = (json: string) => ({ recoveries: [toGuestRecovery({ vmid: 110, node: 'pve1', json })] })
const destruction = (fields: object) => {
  const json = JSON.stringify({ name: 'wiki', tool: 'pct', at: '2026-01-01T00:00:00Z', ...fields })
  return { destructions: [toReportedDestruction({ vmid: 110, node: 'pve1', name: 'wiki', marker: null, json })] }
}

/** What pve1 reports. */
const records: Record<OpenWorkKind, Partial<HostFacts>> = {
  maintenance: { maintenance: { ...maintenanceRecord, down: ['wiki'], unmovable: ['ct:110'] } },
  update: recorded('update', '{"turn":{"guests":[110,900],"unmovable":["ct:110"],"isCleared":true}}'),
  noout: { upkeepNoout: ['osd.1'] },
  'stopped-guests': recorded('stopped-guests', JSON.stringify(dependants)),
  recovery: recovery('{"state":"stopped","pausesHa":true}'),
  relocation: { relocations: [{ vmid: 110, isMove: true, names: [] }] },
  'failed-run': { failedRunRecord: JSON.stringify({ commit, fence: 3, steps: [{ 'pve1:/etc/motd': null }] }) },
  shutdown: { isShuttingDown: true },
  creation: { runningCreations: [110] },
  destruction: destruction({ state: 'stopping', wasRunning: true, references: { ha: {} } }),
  application: { leftOutRecord: formatLeftOutRecord([{ name: 'shop', digest: '', code: 'command-failed', what: '' }]) },
}
const kinds = Object.keys(records) as OpenWorkKind[]
const commands = Object.keys(openWorkRules) as ChangingCommand[]

function list(reported: Partial<HostFacts>, host = 'pve1'): readonly OpenWork[] {
  const facts: Partial<HostFacts> = { host, generations: [], ...reported }
  return listOpenWork(new Map([[host, facts as HostFacts]]), target)
}

function findRefusal(work: readonly OpenWork[], intent: Intent): FailureError | null {
  try {
    refuseOpenWork(work, intent)
    return null
  } catch (error) {
    if (error instanceof FailureError) return error
    throw error
  }
}

test('each kind is listed with its hosts, its guests and the command that finishes it', () => {
  assert.equal(list({}), [])
  assert.equal(
    kinds
      .flatMap((kind) => list(records[kind]))
      .map(({ kind, hosts, down, ignoredByHa, command }) => [kind, hosts, down, ignoredByHa, command].join(' | ')),
    [
      'maintenance | pve1 | wiki | 110 | quorate maintenance end pve1 --apply',
      'update | pve1 | wiki,900 | 110 | quorate upkeep --only pve1 --apply',
      'noout | pve1 |  |  | quorate upkeep --only pve1 --apply',
      'stopped-guests | pve1 | wiki | 110 | quorate deploy --apply',
      'recovery | wiki | wiki | 110 | quorate restore wiki --apply',
      'relocation | wiki |  |  | quorate deploy --apply',
      'failed-run | pve1 |  |  | quorate deploy --apply',
      'shutdown | pve1 |  |  | quorate startup --apply',
      'creation | pve1 |  |  | quorate deploy --apply',
      'destruction | pve1 | wiki | 110 | quorate deploy --apply',
      'application | pve1 |  |  | quorate deploy --apply',
    ],
  )
})

test('a damaged record is listed, and work that is over is not', () => {
  for (const json of ['', '{"turn"', 'null', '{"turn":{"unmovable":["x"]}}'])
    for (const kind of ['update', 'stopped-guests'] as const) {
      const [work] = list(recorded(kind, json))
      assert.equal([work?.kind, work?.ignoredByHa, work?.what.includes('damaged')], [kind, [], true], json)
    }
  assert.is(list(recovery('{'))[0]?.command, 'quorate restore wiki --apply')
  assert.match(list({ failedRunRecord: '{' })[0]!.what, 'damaged')
  assert.equal(list(recovery('{"state":"done"}')), [])
  for (const state of ['destroyed', 'returned']) assert.equal(list(destruction({ state })), [])
  assert.equal(list({ ...records['failed-run'], generations: [{ name: '4-1', state: 'done', timerSeconds: 0 }] }), [])
})

/**
 * The columns are the kinds, in the order of `records`. X refuses, S skips, R resumes, and a dot proceeds. The letters
 * of a cell are for --apply on pve1, a dry run on pve1, and --apply on pve2.
 */
const expected: Record<ChangingCommand, string> = {
  deploy: 'SSS ... ... RRR SSS RRR RRR XXX RRR RRR RRR',
  upkeep: 'XXX RRR RRR ... ... ... ... X.X X.X X.X ...',
  'maintenance start': 'RRX XXX ... ... ... ... ... X.X XX. XX. ...',
  'maintenance end': 'RR. ... ... ... ... ... ... X.X ... ... ...',
  restore: 'XX. ... ... ... RRR ... ... X.X ... ... ...',
  rebuild: 'XX. ... ... ... RRR ... ... X.X ... ... ...',
  'restore-test': 'XX. XX. ... ... ... ... ... X.X ... ... ...',
  replace: 'XXX ... ... RRR SSS RRR RRR X.X RRR ... ...',
  release: 'XX. XX. XX. XX. ... ... ... X.X XX. XX. ...',
  shutdown: '... ... ... ... ... ... ... RRR ... ... ...',
  startup: 'SSS ... ... ... ... ... ... RRR ... ... ...',
}
const letters = { refuse: 'X', skip: 'S', resume: 'R', proceed: '.' }
const listIntents = (command: ChangingCommand): readonly Intent[] => [
  { command, apply: true, hosts: ['pve1'] },
  { command, apply: false, hosts: ['pve1'] },
  { command, apply: true, hosts: ['pve2'] },
]
const codes: Readonly<Record<string, string>> = {
  maintenance: 'node-in-maintenance',
  shutdown: 'shutdown-unfinished',
  'release, update': 'host-refused',
  'maintenance start, update': 'maintenance-blocked',
}

for (const command of commands)
  test(`${command} refuses, skips, resumes or proceeds for each kind as expected`, () => {
    const cells = kinds.map((kind) => {
      const work = list(records[kind])
      const actions = listIntents(command).map((intent) => {
        const [action, error] = [chooseAction(work[0]!, intent), findRefusal(work, intent)]
        const code = codes[`${command}, ${kind}`] ?? codes[kind] ?? 'step-pending'
        assert.equal(
          error && [error.failure.code, error.exit, error.failure.next.includes(work[0]!.command)],
          action === 'refuse' ? [code, 4, true] : null,
          kind,
        )
        return letters[action]
      })
      return actions.join('')
    })
    assert.is(cells.join(' '), expected[command])
  })

test('a creation that is no longer running holds up only a release, and only while its guest is in the lab', () => {
  const status = {
    recordedState: 'making',
    recordedName: 'wiki',
    node: 'pve1',
    tool: 'pct',
    isCreating: false,
  } as const
  const listFor = (vmid: number) => list({ guests: [{ ...status, vmid, name: 'wiki', lock: null }] })
  const refusing = commands.filter((command) => findRefusal(listFor(110), { command, apply: true, hosts: ['pve1'] }))
  assert.equal([refusing, listFor(111)], [['release'], []])
})

test('a node in maintenance that is off holds up a release of the others, but not a replacement', () => {
  const work = list(records.maintenance, 'pve2')
  assert.ok(findRefusal(work, { command: 'release', apply: true, hosts: ['pve2'] }))
  assert.is(findRefusal(work, { command: 'replace', apply: true }), null)
})

test('a lost guest can be restored on a node whose maintenance has begun to end', () => {
  const work = list({ maintenance: { ...maintenanceRecord, state: 'ending' } })
  for (const command of ['restore', 'rebuild'] as const)
    assert.is(findRefusal(work, { command, apply: true, hosts: ['pve1'] }), null, command)
})

test('all kinds can be finished one after another, so that no pair or cycle of them waits for each other', () => {
  let open = [...kinds.flatMap((kind) => list(records[kind])), ...list(recovery('{"state":"started"}'))]
  const canFinish = (work: OpenWork) => {
    const command = commands.find((name) => work.command.startsWith(`quorate ${name} `))!
    assert.not.equal(chooseAction(work, listIntents(command)[0]!), 'proceed', `${command} ignores ${work.kind}`)
    // A maintenance is ended on its own node. Any other command may need any node.
    const intents = listIntents(command).slice(0, work.kind === 'maintenance' ? 2 : 3)
    return intents.every((intent) => findRefusal(open, intent) === null)
  }
  // Fewer entries refuse no more, so this covers every subset too.
  while (open.length > 0) {
    const blocked = open.filter((work) => !canFinish(work))
    assert.ok(blocked.length < open.length, `these wait for each other: ${open.map(({ kind }) => kind).join(', ')}`)
    open = blocked
  }
})

test.run()
