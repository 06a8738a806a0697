import { join } from 'node:path'
import { test } from 'uvu'
import * as assert from 'uvu/assert'
import { runFailuresCommand } from '../../scripts/commands/failures.ts'
import { quoratePackageRoot } from '../../scripts/lib/roots.ts'
import { assertContract } from '../contracts/contract.ts'

async function run(lab: string, json: boolean): Promise<string> {
  let out = ''
  const terminal = { note: () => {}, colour: false, columns: 100, live: false }
  const exit = await runFailuresCommand(
    { lab: join(quoratePackageRoot, lab), json },
    { ...terminal, out: (text) => void (out += text) },
  )
  assert.is(exit, 0)
  return out
}

test('failures with the same impact share a row', async () => {
  const out = await run('docs/examples/demo', false)
  assert.match(out, /^ no margin {2}tinc\.cluster@pve1 +corosync: 2 of 3 votes, needs 2\n +tinc\.cluster@pve2\n/m)
  assert.match(out, /^ no margin {2}pve1 +corosync: 2 of 3 votes, needs 2 +10\.0\.1\.1 to pve2$/m)
  assert.match(out, /^ OUTAGE +the "cluster" network +corosync: 0 of 3 votes, needs 2$/m)
})

test('each single point of failure is printed once, with its line and a help text', async () => {
  const out = await run('test/labs/front', false)
  assert.match(
    out,
    /\n3 single points of failure:\n(?:.*\n)* {2}test\/labs\/front\/services\/haproxy\.yaml:32 {2}only files1 provides haproxy\.files\n {4}help: .*\n/,
  )
})

test('--json prints one document that matches its contract', async () => {
  for (const lab of ['lab', 'test/labs/front']) assertContract('failures', JSON.parse(await run(lab, true)))
  assert.throws(() => assertContract('failures', { format: 1, lab: 'a', failures: [{}] }), /kind/)
})

test.run()
