/** A guest's state is derived once, in hosts/state/guest-state.ts. Other code asks that, and not the records. */
import { test } from 'uvu'
import * as assert from 'uvu/assert'
import { readSourceTree } from './source-tree.ts'

const states = 'making|made|released|missing|restoring|started|empty|stopping|removing|destroyed|returned'

const rawReadings = [
  // What a node reports.
  /\brecorded(?:State|Name)\b|\bisManagedAgain\b/,
  /\.(?:recoveries|destructions)\b(?!\.ts)|[{,] (?:recoveries|destructions)(?: = \[\]| }|,)/,
  // The state that a record stores.
  /\b(?:recovery|destruction\??\.record)\??\.state\b/,
  new RegExp(String.raw`\b(?:record|earlier|settled|destruction)\??\.state [!=]== '(?:${states})'`),
]

const isRawReading = (line: string) =>
  !/^\s*(?:\/?\*|\/\/|import )/.test(line) && rawReadings.some((each) => each.test(line))

/** Below scripts/lib/. */
const owners = [
  'hosts/state/guest-state.ts',
  // They declare and parse the records.
  'hosts/client/destructions.ts',
  'hosts/open-work/destructions.ts',
  'hosts/open-work/records.ts',
  'hosts/state/facts.ts',
  'hosts/state/inspect.ts',
  // They continue the work that a record describes, and read the record that they have just written.
  'deploy/destruction/destroy-guest.ts',
  'deploy/destruction/settle-destruction.ts',
  'deploy/operation-kinds/destructions.ts',
  'deploy/restore/restore-guests.ts',
  'deploy/restore/restore-volumes.ts',
].map((path) => `scripts/lib/${path}`)

test('only the derivation and the writers of a record read it', () => {
  const faults = [
    "status.recordedState === 'made'",
    'for (const each of fact.destructions ?? [])',
    'hosts.flatMap(({ recoveries = [] }) => recoveries)',
    "state.destruction?.record.state === 'returned'",
    'unfinished.includes(recovery.state)',
    "record.state !== 'destroyed'",
  ]
  assert.equal(faults.filter(isRawReading), faults, 'the rule finds what it is for')

  const readings = readSourceTree('scripts', /\.ts$/).flatMap(({ path, text }) => {
    const lines = text.split('\n').filter(isRawReading)
    return lines.map((line) => ({ path, line: line.trim() }))
  })
  const strays = readings.filter(({ path }) => !owners.includes(path))
  assert.equal(strays, [])

  const unused = owners.filter((owner) => readings.every(({ path }) => path !== owner))
  assert.equal(unused, [], 'these need no exception')
})

test.run()
