/** End-to-end test from a manually edited file on a host to the issue that reports the drift. */
import { readFile, rm, writeFile } from 'node:fs/promises'
import { join } from 'node:path'
import { test } from 'uvu'
import * as assert from 'uvu/assert'
import { runAnnounceCommand } from '../../scripts/commands/announce.ts'
import { buildDriftJsonOutput } from '../../scripts/commands/drift.ts'
import { queryLabDriftStatus } from '../../scripts/lib/procedures/status/drift.ts'
import { assertContract } from '../contracts/contract.ts'
import { startTestBench } from '../deployment/bench.ts'
import { renderSmallLab, webRenderer } from '../deployment/labs/small-lab.ts'
import { recordingTerminal } from '../tools/recording-terminal.ts'
import { createTempFolder } from '../tools/folders.ts'
import { startFakeGithub } from './fake-github.ts'

test('one issue is open from the first edit on a host until every file is as deployed again', async () => {
  const wanted = renderSmallLab({ body: 'one', more: true })
  const bench = await startTestBench(wanted, 20, [webRenderer])
  const github = await startFakeGithub('ghs_token')
  const folder = createTempFolder()
  const look = async () => {
    const document = buildDriftJsonOutput(await queryLabDriftStatus(wanted, [], bench.connect))
    assertContract('drift', document)
    await writeFile(join(folder, 'drift.json'), JSON.stringify(document))
    const { terminal } = recordingTerminal()
    const environment = { GITHUB_API_URL: github.url, GITHUB_TOKEN: 'ghs_token', GITHUB_REPOSITORY: 'o/r' }
    await runAnnounceCommand({ drift: join(folder, 'drift.json'), dryRun: false, json: false }, terminal, environment)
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

test.run()
