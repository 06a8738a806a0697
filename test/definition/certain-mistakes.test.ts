/** An error that a lab can accept stops a new commit, but no fix, rollback or import. */
import { join } from 'node:path'
import { test } from 'uvu'
import * as assert from 'uvu/assert'
import { renderers } from '../../renderers/index.ts'
import { renderLabFolder } from '../../scripts/lib/bundle/load-lab.ts'
import { compareLabWithBaseRevision } from '../../scripts/lib/bundle/revisions/compare-with-base.ts'
import { loadRevisionToDeploy } from '../../scripts/lib/bundle/revisions/deploy-target.ts'
import { parseAndValidateLab } from '../../scripts/lib/definition/definition.ts'
import { quoratePackageRoot } from '../../scripts/lib/roots.ts'
import { createTemporaryRepository } from '../bundle/temporary-repository.ts'
import { importNodeWithGuests } from '../inventory/guest-configs.ts'
import { checkLab } from '../renderers/mistakes/check-lab.ts'
import { applyEdits } from '../renderers/mistakes/mistake.ts'
import { customFile } from '../renderers/mistakes/patches.ts'
import { labValuesToSources } from '../settings/lab-files.ts'

const silent = { note: () => {}, colour: false }

function withBanner(text: string): Record<string, string> {
  const lab = applyEdits([...customFile('/etc/issue'), `files/nodes/etc/issue: ${JSON.stringify(text)}`])
  return Object.fromEntries(labValuesToSources(lab).map((source) => [`lab/${source.path}`, source.text]))
}

test('a commit with a certain mistake is not deployed, but its fix is reviewed, and can be rolled back', async () => {
  const repository = await createTemporaryRepository()
  try {
    const lab = join(repository.folder, 'lab')
    await repository.commit(withBanner('Welcome to {{ lab.name }}\n'))
    for (const options of [{}, { at: 'HEAD' }]) {
      const refusal = await loadRevisionToDeploy({ lab, apply: true, ...options }, silent).then(
        () => 'deployed',
        String,
      )
      assert.match(refusal, 'the lab has 1 error')
    }

    await repository.commit(withBanner('Welcome\n'))
    const { changes } = await compareLabWithBaseRevision({ lab, base: 'HEAD~1' }, silent)
    assert.equal([...new Set(changes.map(({ path }) => path))], ['/etc/issue'])
    const { rendering } = await loadRevisionToDeploy({ lab, apply: true, at: 'HEAD~1' }, silent)
    assert.match(JSON.stringify(rendering.contents), '{{ lab.name }}')
  } finally {
    await repository.remove()
  }
})

test('an import reports the certain mistakes of its hosts, and accepts them', () => {
  const { sources, definition } = importNodeWithGuests({
    '/etc/pve/storage.cfg': ['thick', 'thin'].map((id) => `zfspool: ${id}\n\tpool tank\n\tcontent images\n`).join('\n'),
  })
  assert.ok(definition.problems.some(({ rule }) => rule === 'storage-twice'))

  const { errors, acceptances } = parseAndValidateLab(sources, 'lab', renderers)
  assert.equal(errors, [])
  assert.equal(
    acceptances.map(({ rule, subject }) => `${rule} ${subject}`),
    ['storage-twice proxmox.storage.thin'],
  )
})

test('an entry for a warning that no longer exists causes no other', async () => {
  const accept = (rule: string) =>
    `lab.yaml: { acceptWarnings: [{ rule: ${rule}, subject: keepalived, reason: Known }] }`
  assert.equal(await checkLab([accept('slow-takeover')]), [])
  assert.is((await checkLab([accept('priority-taken')]))[0]?.rule, 'acceptance-unused')
})

for (const folder of ['lab', 'docs/examples/benchmark', 'docs/examples/demo', 'docs/examples/home']) {
  test(`${folder} has no certain mistake, whether accepted or not`, async () => {
    const { definition } = await renderLabFolder(join(quoratePackageRoot, folder), quoratePackageRoot, renderers)
    assert.equal([...definition.errors, ...definition.warnings.filter(({ needsAcceptance }) => needsAcceptance)], [])
  })
}

test.run()
