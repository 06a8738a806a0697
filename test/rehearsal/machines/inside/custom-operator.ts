/** For programs of `runTwinProgram`. Commits custom items and deploys them from the command line. */
import { join } from 'node:path'
import * as assert from 'uvu/assert'
import { customItemSources, type CustomItems } from '../../../deployment/labs/custom-items.ts'
import { applyLabEdit } from '../../edited-lab.ts'
import { repositoryRoot } from '../../../conventions/source-tree.ts'
import { local, startOperatedTwin } from './operator.ts'

export async function startCustomItemTwin() {
  const operated = await startOperatedTwin()
  const repository = join(operated.folder, 'repository')
  const inRepository = (script: string) => local(`cd '${repository}'; ${script}`)
  await inRepository('git init -q; git config user.name test; git config user.email test@example.org')
  /** Replaces all items, and returns the output of the deployment. `launcher` selects another release. */
  async function deployItems(
    items: CustomItems,
    exit = 0,
    options = '',
    launcher = join(repositoryRoot, 'scripts/launcher.js'),
  ): Promise<string> {
    await inRepository('rm -rf lab/files lab/services/custom.yaml')
    for (const { path, text } of customItemSources(items)) applyLabEdit(join(repository, 'lab'), [path, null, text])
    await inRepository('git add -A; git diff --cached --quiet || git commit -qm change')
    const deploy = `'${process.execPath}' '${launcher}' deploy --apply --identity ../identity ${options}`
    const output = await inRepository(`set +e; ${deploy} 2>&1; echo "exit $?"`)
    process.stderr.write(`${output}\n`)
    assert.is(output.split('\n').at(-1), `exit ${exit}`)
    return output
  }
  await deployItems({})
  return { ...operated, deployItems }
}
