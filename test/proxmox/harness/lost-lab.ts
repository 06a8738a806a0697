/** What the tests of a rebuild share. */
import * as assert from 'uvu/assert'
import { typeSteps } from '../../docs/first-day.ts'
import { readPage } from '../../docs/manual.ts'
import { stepsOf } from '../../docs/typing.ts'
import { createWorkstation } from './first-day.ts'
import type { ProxmoxNodes } from './nodes.ts'
import type { LabUser } from './user.ts'

/** Leaves the user with a fresh clone, which has none of quorate's refs. */
export function cloneAgain(user: LabUser): void {
  user.shell('git clone --quiet . ../clone; rm -rf .git; mv ../clone/.git .; rm -r ../clone; git clean -qfdx')
  user.shell('[ -z "$(git for-each-ref refs/quorate)" ]')
}

/** Types the commands of "Rebuild a lost lab" under the headings with these numbers, without the nodes that the lab lacks. */
export async function typeRebuildSteps(numbers: RegExp, user: LabUser, nodes: ProxmoxNodes): Promise<void> {
  const sections = readPage('docs/repair/lost-node-or-lab.md').split(/^## /m)
  const rebuild = sections.find((section) => section.startsWith('Rebuild a lost lab\n')) ?? ''
  const steps = stepsOf(rebuild.replaceAll(/^### /gm, '## ')).filter(({ task }) => numbers.test(task))
  const omitOthers = (line: string) =>
    line.replaceAll(/ (pve\d)\S*/g, (word, node: string) => (nodes.names.includes(node) ? word : ''))
  await typeSteps(
    steps.map((step) => ({ ...step, line: omitOthers(step.line) })),
    createWorkstation(user, nodes),
  )
}

export function listBackupChecksums(nodes: ProxmoxNodes): Promise<string> {
  return nodes.sh('pve1', "find /mnt/rehearsal -name '*.zst' -o -name '*.vma' | sort | xargs -r sha256sum")
}

export async function assertIdle(user: LabUser): Promise<void> {
  await user.quorate('drift')
  assert.match((await user.quorate('deploy --apply')).output, 'nothing to do, so nothing was written')
}
