/** Compares the text and the JSON of `replace` with what has changed on simulated hosts before its deployment. */
import { existsSync, readdirSync, readFileSync } from 'node:fs'
import { join } from 'node:path'
import * as assert from 'uvu/assert'
import type { ReplacementRequest } from '../../../scripts/lib/procedures/replace-node.ts'
import {
  buildNodeReplacementJsonOutput,
  formatNodeReplacementReport,
} from '../../../scripts/lib/review/text/replacement-text.ts'
import { assertContract } from '../../contracts/contract.ts'
import { runReplacePreparation, type NodeReplacementLab } from '../../deployment/labs/replaced-lab.ts'

type HostPath = (host: string, path: string) => string

const list = (path: string): string[] => (existsSync(path) ? readdirSync(path) : [])

/** The value changes exactly if the operation has an effect. pve2 is the node that is replaced. */
export const replacementObservations: Readonly<Record<string, (locate: HostPath) => unknown>> = {
  'copy-device-certificates': (locate) => list(locate('pve2', 'etc/corosync/qdevice/net/nssdb')).join(),
  'rescue-guests': (locate) =>
    ['lxc', 'qemu-server'].flatMap((type) => list(locate('pve1', `etc/pve/nodes/pve2/${type}`))).join(),
  'remove-node': (locate) => readFileSync(locate('pve1', 'etc/pve/corosync.conf'), 'utf8').includes('name: pve2'),
}

/** Returns the plan, and the kinds of the operations that are reported as done. */
export async function checkReplacementReport(lab: NodeReplacementLab, more: Partial<ReplacementRequest> = {}) {
  const locate: HostPath = (host, path) => join(lab.bench.lab.folder(host), path)
  const rows = Object.entries(replacementObservations)
  const before = new Map(rows.map(([kind, observe]) => [kind, observe(locate)]))
  const plan = await runReplacePreparation(lab, more)
  const changed = rows.filter(([kind, observe]) => observe(locate) !== before.get(kind)).map(([kind]) => kind)

  const result = { deployment: more.apply === false ? null : 0, operations: plan.operations } as const
  const document = buildNodeReplacementJsonOutput(lab.target.lab, plan, result)
  const text = formatNodeReplacementReport(document)
  assertContract('replace', document)

  const done = (document.done ?? []).map(({ kind }) => kind)
  assert.equal(done, changed, text)
  for (const { kind, done: words } of plan.operations) assert.is(text.includes(words), changed.includes(kind), text)
  for (const { definition } of document.guests)
    assert.ok(existsSync(locate('pve1', definition)) && text.includes(definition), text)
  return { ...plan, done }
}
