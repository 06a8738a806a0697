/** Renders the lab that `quorate init` writes for new servers. */
import { renderers } from '../../../renderers/index.ts'
import type { LabRendering } from '../../../scripts/lib/bundle/rendering.ts'
import { collectInitAnswers } from '../../../scripts/lib/repository/collect-answers.ts'
import { generateNewLabYamlFiles } from '../../../scripts/lib/repository/lab-files.ts'
import { renderLabFiles } from '../../definition/valid-lab.ts'

const addresses = ['198.51.100.11/24', '203.0.113.12/24', '192.0.2.13/24', '198.51.100.14/24']

/** `nodes` has the node names. `edit` changes the generated files, which are keyed by path. */
export async function renderInitLab(
  nodes: readonly string[],
  edit: (files: Readonly<Record<string, string>>) => Readonly<Record<string, string>> = (files) => files,
): Promise<LabRendering> {
  const node = nodes.map((name, index) => `${name}=${addresses[index]}`)
  const files = edit(
    generateNewLabYamlFiles(await collectInitAnswers({ node, guests: 'none' }, 'lab', renderers, null), renderers),
  )
  return renderLabFiles(files)
}
