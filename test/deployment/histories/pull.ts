/** Pulls in a history, and checks that the result can be deployed without touching a guest. */
import { readFileSync } from 'node:fs'
import { join } from 'node:path'
import * as assert from 'uvu/assert'
import { parse } from 'yaml'
import { parseMebibytes } from '../../../scripts/lib/definition/resolve/mebibytes.ts'
import { runPullCommand } from '../../../scripts/commands/pull.ts'
import { recordingTerminal } from '../../tools/recording-terminal.ts'
import { deployAndCheck, settleAndCheck, type HistoryModel, type HistorySystem } from './history.ts'
import type { ModelNode } from './lab-model.ts'
import { createTransport } from './run-deployer.ts'

/** The working tree must have been deployed. */
export async function pullAndCheck(model: HistoryModel, system: HistorySystem): Promise<void> {
  const { hosts, lab } = system.bench
  const { transport, listCalls } = createTransport(hosts, null)
  const { printed, terminal } = recordingTerminal()
  await runPullCommand({ lab, positionals: [], apply: true, json: false }, terminal, transport)
  assert.equal(listCalls(), [], `pull changed a host: ${JSON.stringify(listCalls())}`)
  const guests = model.lab.guests.map((guest) => {
    const file = parse(readFileSync(join(lab, `guests/${guest.name}.yaml`), 'utf8')) as {
      node: ModelNode
      memory: string
    }
    return { ...guest, node: file.node, memoryMiB: parseMebibytes(file.memory) }
  })
  // The model knows only these two keys, so the files are written from it again.
  model.lab = { ...model.lab, guests }
  model.commits.push(model.lab)
  await system.bench.commit(model.lab)
  const run = await deployAndCheck(model, system, {}, null)
  assert.not.match(run.outcome?.failure?.what ?? '', '/etc/pve/', printed.out)
  assert.not.match(run.printed, /reboot \d+ ·|migrating/, printed.out)
  await settleAndCheck(model, system)
}
