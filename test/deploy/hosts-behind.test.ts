/** A host that was reinstalled or restored from a backup counts as drift, although none of its files was edited. */
import { cpSync, rmSync } from 'node:fs'
import { join } from 'node:path'
import { test } from 'uvu'
import * as assert from 'uvu/assert'
import { renderers } from '../../renderers/index.ts'
import { openGitHistory } from '../../scripts/cli/git-history.ts'
import { buildDriftJsonOutput } from '../../scripts/commands/drift.ts'
import { renderLabOrThrow } from '../../scripts/lib/bundle/load-lab.ts'
import { queryLabDriftStatus } from '../../scripts/lib/procedures/status/drift.ts'
import { mergeSshRoutes } from '../../scripts/lib/ssh/routes.ts'
import { driftSummaryMarkdown } from '../../scripts/lib/review/github/announce-drift.ts'
import { formatDriftReport } from '../../scripts/lib/review/text/lab-state-text.ts'
import { assertContract } from '../contracts/contract.ts'
import { useAndClose } from '../tools/closing.ts'
import { buildGitLabFiles, startGitLab, type GitLab } from '../deployment/labs/git-lab.ts'

const banner = 'banner: { title: A banner, hosts: [nodes], layer: monitoring, files: [/etc/motd.d/banner] }\n'
const labWithBanners = (first: string, second: string) =>
  buildGitLabFiles(['n1', 'n2'], banner, {
    'n1/etc/motd.d/banner': `${first}\n`,
    'n2/etc/motd.d/banner': `${second}\n`,
  })

async function stateOf({ lab, reach, repository }: GitLab) {
  const rendering = await renderLabOrThrow(lab, repository.folder, renderers, { note() {}, colour: false })
  const connect = await reach.connect(mergeSshRoutes(rendering, {}), { lab })
  return await queryLabDriftStatus(rendering, [], connect, await openGitHistory(lab, renderers, { note: () => {} }))
}

test('drift reports a restored or reinstalled host as behind, but not a host that the last commit did not change', () =>
  useAndClose(startGitLab(labWithBanners('one', 'one')), async (lab) => {
    const [state, backup] = [join(lab.hosts.folder('n2'), 'var/lib/quorate'), join(lab.hosts.folder('n2'), 'backup')]
    const old = await lab.commit(labWithBanners('one', 'one'))
    await lab.deploy()
    cpSync(state, backup, { recursive: true })
    const deployed = await lab.commit(labWithBanners('one', 'two'))
    await lab.deploy()
    await lab.commit(labWithBanners('not deployed', 'not deployed'))
    assert.is(formatDriftReport(await stateOf(lab)), 'no drift on 2 hosts\n')

    rmSync(state, { recursive: true })
    const empty = await stateOf(lab)
    assert.match(formatDriftReport(empty), /^n2 +is behind: it has never been deployed to.*\n1 host is behind\n$/)
    assertContract('drift', buildDriftJsonOutput(empty))
    assert.match(driftSummaryMarkdown(empty, null), '⚠️ 1 host differs')

    cpSync(backup, state, { recursive: true })
    assert.match(
      formatDriftReport(await stateOf(lab)),
      `n2  is behind: it is at ${old.slice(0, 7)}, but should be at ${deployed.slice(0, 7)}`,
    )
  }))

test.run()
