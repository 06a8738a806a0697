/** Compares the text and the JSON of `restore-test` with what the test doubles of Proxmox VE have done. */
import { existsSync, readdirSync, readFileSync } from 'node:fs'
import { join } from 'node:path'
import * as assert from 'uvu/assert'
import type { Host } from '../../../renderers/renderer.ts'
import type { HostCommandRunner } from '../../../scripts/lib/hosts/command-runner.ts'
import {
  runRestoreTest,
  type RestoreTestRequest,
  type RestoreTestResult,
} from '../../../scripts/lib/procedures/restore-test/restore-test.ts'
import { formatRestoreResult } from '../../../scripts/lib/review/text/restore-test-text.ts'

/** `root` is the folder of the node that has /etc/pve. The guest and its backups must be on pve3. */
export async function runCheckedRestoreTest(
  root: string,
  request: RestoreTestRequest,
  host: Host,
): Promise<RestoreTestResult> {
  const before = readGuests(root)
  const { commands, succeeded } = recordCommands(request.commands)
  const result = await runRestoreTest({ ...request, commands }, host)
  const after = readGuests(root)

  const text = formatRestoreResult(result).join('\n')
  const note = `${text}\n${succeeded.map((words) => words.join(' ')).join('\n')}`
  for (const [path, content] of before) assert.is(after.get(path), content, `${path} has changed`)
  if (!request.apply || text.includes('the restored guest was removed')) assert.equal([...after], [...before], note)

  const isStarted = succeeded.some(([, verb]) => verb === 'start')
  if (text.includes('was not started')) assert.not(isStarted, note)
  if (result.failure !== null) return result

  const isRestored = succeeded.some((words) => words.includes('900000000') && words.includes(result.backup!))
  assert.equal([isRestored, isStarted], [request.apply, request.apply], note)
  assert.is(text.includes(`${result.backup} was restored and tested`), isRestored, note)

  for (const { title, run } of request.target.hosts[host.name]!.parts.flatMap(({ probe }) => probe)) {
    const hasPassed = succeeded.some((words) => words.includes('exec') && words.at(-1) === run.at(-1))
    assert.is(result.passed.includes(title), hasPassed, note)
    assert.is(text.split('\n')[0]!.includes(title), hasPassed, note)
  }
  return result
}

function recordCommands(original: HostCommandRunner) {
  const succeeded: (readonly string[])[] = []
  const record =
    (method: 'run' | 'query'): HostCommandRunner['run'] =>
    async (host, words) => {
      const result = await original[method](host, words)
      if (result.exit === 0) succeeded.push(words)
      return result
    }
  return { succeeded, commands: { ...original, run: record('run'), query: record('query') } }
}

/** The configurations, disks, run states and backups of all guests, by path. */
function readGuests(root: string): ReadonlyMap<string, string> {
  const folders = [
    ...['lxc', 'qemu-server'].map((type) => join(root, 'etc/pve/nodes/pve3', type)),
    ...['volumes', 'guests', 'backups'].map((name) => join(root, '../pve3/run', name)),
  ]
  const paths = folders.filter(existsSync).flatMap((folder) => readdirSync(folder).map((name) => join(folder, name)))
  return new Map(paths.map((path) => [path, readFileSync(path, 'latin1')]))
}
