/** A host that was reinstalled or restored from a backup has no edited file, and is drift all the same. */
import { cpSync, rmSync } from 'node:fs'
import { join } from 'node:path'
import { test } from 'uvu'
import * as assert from 'uvu/assert'
import { renderers } from '../../../renderers/index.ts'
import { openHistory } from '../../../scripts/cli/history.ts'
import { driftDocument } from '../../../scripts/drift.ts'
import { requireRendering } from '../../../scripts/lib/bundle/lab-rendering.ts'
import { stateOfLab } from '../../../scripts/lib/deployment/drift.ts'
import { waysTo } from '../../../scripts/lib/deployment/ssh/addresses.ts'
import { driftSummary } from '../../../scripts/lib/review/github/drift-announcement.ts'
import { driftText } from '../../../scripts/lib/review/text/lab-state-text.ts'
import { assertContract } from '../../contracts/contract.ts'
import { closing } from '../../tools/closing.ts'
import { labOf, startGitLab, type GitLab } from '../labs/git-lab.ts'

const banner = 'banner: { title: A banner, hosts: [nodes], layer: monitoring, files: [/etc/motd.d/banner] }\n'
const saying = (first: string, second: string) =>
  labOf(['n1', 'n2'], banner, { 'n1/etc/motd.d/banner': `${first}\n`, 'n2/etc/motd.d/banner': `${second}\n` })

async function stateOf({ lab, reach, repository }: GitLab) {
  const rendering = await requireRendering(lab, repository.folder, renderers, { note() {}, colour: false })
  const connect = await reach.connect(waysTo(rendering, {}), { lab })
  return await stateOfLab(rendering, [], connect, await openHistory(lab, renderers))
}

test('a restored and a reinstalled host are behind, and one that the last commit did not change is not', () =>
  closing(startGitLab(saying('one', 'one')), async (lab) => {
    const [state, backup] = [join(lab.hosts.folder('n2'), 'var/lib/quorate'), join(lab.hosts.folder('n2'), 'backup')]
    const old = await lab.commit(saying('one', 'one'))
    await lab.deploy()
    cpSync(state, backup, { recursive: true })
    const deployed = await lab.commit(saying('one', 'two'))
    await lab.deploy()
    await lab.commit(saying('not deployed', 'not deployed'))
    assert.is(driftText(await stateOf(lab)), 'no drift on 2 hosts\n')

    rmSync(state, { recursive: true })
    const empty = await stateOf(lab)
    assert.match(driftText(empty), /^n2 +is behind: it has nothing that was deployed.*\n1 host is behind\n$/)
    assertContract('drift', driftDocument(empty))
    assert.match(driftSummary(empty, null), '⚠️ 1 host is not as deployed')

    cpSync(backup, state, { recursive: true })
    assert.match(
      driftText(await stateOf(lab)),
      `n2  is behind: it is at ${old.slice(0, 7)}, and should be at ${deployed.slice(0, 7)}`,
    )
  }))

test.run()
