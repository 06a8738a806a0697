/** A copy of the demo's lab that a test edits as a person would, commit by commit, and simulated hosts that get each. */
import { cpSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import * as assert from 'uvu/assert'
import { requireRendering } from '../../../scripts/lib/bundle/lab-rendering.ts'
import type { Rendering } from '../../../scripts/lib/bundle/rendering.ts'
import { loadRenderers } from '../../../scripts/lib/definition/registry.ts'
import type { Outcome } from '../../../scripts/lib/deployment/outcome.ts'
import type { DeployRequest } from '../../../scripts/lib/deployment/request.ts'
import { packageRoot } from '../../../scripts/lib/roots.ts'
import { startBench, type Bench } from '../bench.ts'

export interface EditedLab {
  readonly bench: Bench
  /** Puts one text in the place of another in a file of the lab. */
  edit(path: string, from: string | RegExp, to: string): void
  write(path: string, text: string): void
  remove(...paths: readonly string[]): void
  rendered(): Promise<Rendering>
  deploy(more?: Partial<DeployRequest>): Promise<Outcome>
  /** Deploys what the files say now; it has to go through, and a second time there has to be nothing to do. */
  commit(more?: Partial<DeployRequest>): Promise<Outcome>
  /** What a command prints on a host, as root in "/". */
  told(host: string, command: string): Promise<string>
  close(): Promise<void>
}

/** `prepare`: what is edited before the hosts get anything. They are set up with that already. */
export async function startEditedLab(
  prepare: (lab: Pick<EditedLab, 'edit' | 'write' | 'remove'>) => void,
  pace = 20,
): Promise<EditedLab> {
  const folder = mkdtempSync(join(tmpdir(), 'quorate-edited-'))
  const lab = join(folder, 'lab')
  cpSync(join(packageRoot, 'scripts/demo/lab'), lab, { recursive: true })
  const files = {
    edit(path: string, from: string | RegExp, to: string) {
      const old = readFileSync(join(lab, path), 'utf8')
      assert.ok(typeof from === 'string' ? old.includes(from) : from.test(old), `${path} has no ${from}`)
      writeFileSync(join(lab, path), old.replace(from, to))
    },
    write: (path: string, text: string) => writeFileSync(join(lab, path), text),
    remove: (...paths: readonly string[]) => {
      for (const path of paths) rmSync(join(lab, path), { recursive: true })
    },
  }
  files.remove('requirements.yaml')
  prepare(files)
  const renderers = await loadRenderers(packageRoot)
  const rendered = () => requireRendering(lab, folder, renderers, { note: () => {}, colour: false, warnings: false })
  const first = await rendered()
  const bench = await startBench(first, pace, renderers, { configured: true })
  const deploy = async (more?: Partial<DeployRequest>) => bench.deploy(await rendered(), more)
  return {
    bench,
    ...files,
    rendered,
    deploy,
    async commit(more) {
      const outcome = await deploy(more)
      assert.is(outcome.exit, 0, JSON.stringify(outcome.failure))
      const again = await deploy(more)
      assert.equal([again.exit, again.steps], [0, []], JSON.stringify(again.failure))
      return outcome
    },
    async told(host, command) {
      const remote = await bench.connect(host, first.hosts[host]!.way)
      try {
        const { stdout, stderr, exit } = await remote.exec(command, '', 60_000)
        assert.is(exit, 0, `${command} on ${host}: ${stderr}`)
        return stdout
      } finally {
        remote.close()
      }
    },
    async close() {
      await bench.close()
      rmSync(folder, { recursive: true, force: true })
    },
  }
}
