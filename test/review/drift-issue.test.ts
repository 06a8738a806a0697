/** The issue of the drift workflow, for a file that was edited on a host and for faults. */
import { readFile, rm, writeFile } from 'node:fs/promises'
import { join } from 'node:path'
import { test } from 'uvu'
import * as assert from 'uvu/assert'
import { runAnnounceCommand } from '../../scripts/commands/announce.ts'
import { buildDriftJsonOutput } from '../../scripts/commands/drift.ts'
import { queryLabDriftStatus } from '../../scripts/lib/procedures/status/drift.ts'
import { driftSummaryMarkdown } from '../../scripts/lib/review/github/announce-drift.ts'
import { assertContract } from '../contracts/contract.ts'
import { startTestBench } from '../deployment/bench.ts'
import { renderSmallLab, webRenderer } from '../deployment/labs/small-lab.ts'
import { recordingTerminal } from '../tools/recording-terminal.ts'
import { useAndClose } from '../tools/closing.ts'
import { createTempFolder } from '../tools/folders.ts'
import { startFakeGithub } from './fake-github.ts'
import { assertSafeMarkdown } from './markdown-rules.ts'
import { hostileTexts } from './reviews.ts'

async function announce(url: string, document: object): Promise<void> {
  assertContract('drift', document)
  const drift = join(createTempFolder(), 'drift.json')
  await writeFile(drift, JSON.stringify(document))
  const environment = { GITHUB_API_URL: url, GITHUB_TOKEN: 'ghs_token', GITHUB_REPOSITORY: 'o/r' }
  await runAnnounceCommand({ drift, dryRun: false, json: false }, recordingTerminal().terminal, environment)
}

test('one issue is open from the first edit on a host until every file is as deployed again', async () => {
  const wanted = renderSmallLab({ body: 'one', more: true })
  const bench = await startTestBench(wanted, 20, [webRenderer])
  const github = await startFakeGithub('ghs_token')
  const look = async () => {
    await announce(github.url, buildDriftJsonOutput(await queryLabDriftStatus(wanted, [], bench.connect)))
    return github.afterMerge.issues.map(({ state, body }) => [state, body.match(/^\| `n.*$/gm) ?? []])
  }
  const file = join(bench.lab.folder('n1'), 'etc/web/web.conf')
  try {
    assert.is((await bench.deploy(wanted)).exit, 0)
    assert.equal(await look(), [])
    const deployed = await readFile(file)
    await writeFile(file, 'by hand\n')
    const edited = '| `n1` | `/etc/web/web.conf` | edited |'
    assert.equal(await look(), [['open', [edited]]])
    await rm(join(bench.lab.folder('n3'), 'etc/web/web.conf'))
    assert.equal(await look(), [['open', [edited, '| `n3` | `/etc/web/web.conf` | removed |']]])
    await writeFile(file, deployed)
    await writeFile(join(bench.lab.folder('n3'), 'etc/web/web.conf'), deployed, { mode: 0o644 })
    const after = await look()
    assert.is(after.length, 1)
    assert.is(after[0]?.[0], 'closed')
  } finally {
    await bench.close()
    await github.close()
  }
})

const fine = { reachable: true, why: null, commit: null, drift: [] }
const offline = {
  rule: 'storage-offline',
  subject: 'pve1:nas',
  hosts: ['pve1'],
  state: 'down',
  what: 'the backup storage "nas" is offline on pve1',
  next: 'bring it online',
} as const

test('a fault opens the same issue, whose title and advice are true with and without drift', () =>
  useAndClose(startFakeGithub('ghs_token'), async ({ url, afterMerge: { issues } }) => {
    const report = async (pve1: object, more = {}) => {
      await announce(url, { format: 1, lab: 'example', hosts: { pve1 }, ...more })
      assert.is(issues.length, 1)
      return { ...issues[0]! }
    }
    const alone = await report(fine, { faults: [offline] })
    assert.is(alone.title, 'Faults on the hosts of example')
    assert.match(alone.body, '### ⚠️ 1 fault\n')
    assert.match(alone.body, '| `bring it online` | `{ rule: storage-offline, subject: "pve1:nas", reason: WHY }` |')
    assert.not.match(alone.body, /differ|override|manual edits/)

    const both = await report({ ...fine, drift: [{ path: '/etc/motd', kind: 'edited' }] }, { faults: [offline] })
    assert.is(both.title, 'Drift and faults on the hosts of example')
    assert.match(both.body, /1 fault; 1 file differs[^]*is offline[^]*\/etc\/motd[^]*--override/)

    const unknown = await report({ ...fine, reachable: false, why: 'no answer' })
    assert.equal([unknown.title, unknown.state], ['Not all hosts of example could be checked', 'open'])
    assert.is((await report(fine)).state, 'closed')
  }))

test("a host's output in a fault stays text, and the issue stays within GitHub's limit", () => {
  const texts = Array.from({ length: 20 }, () => hostileTexts).flat()
  const faults = texts.map((text) => ({ ...offline, subject: text, what: text.repeat(20), next: text }))
  const drift = texts.map((text) => ({ path: `/${text.repeat(20)}`, kind: 'edited' as const }))
  assertSafeMarkdown(
    driftSummaryMarkdown({ lab: 'example', hosts: { pve1: { ...fine, drift } }, faults }, null),
    65_000,
  )
})

test.run()
