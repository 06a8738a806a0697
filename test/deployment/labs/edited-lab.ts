/** A copy of the demo lab that is edited commit by commit, and simulated hosts to deploy each commit to. */
import * as assert from 'uvu/assert'
import type { DeployOutcome } from '../../../scripts/lib/engine/outcome.ts'
import type { DeployRequest } from '../../../scripts/lib/engine/request.ts'
import { startTestBench, type TestBench } from '../bench.ts'
import { expectSuccess } from '../../tools/succeeded.ts'
import { type DemoLabCopy, copyDemoLab } from './demo-copy.ts'
import { renderers } from '../../../renderers/index.ts'

export interface EditedLab extends DemoLabCopy {
  readonly bench: TestBench
  deploy(more?: Partial<DeployRequest>): Promise<DeployOutcome>
  /** Deploys the current files. The deployment must succeed, and a second one must have nothing to do. */
  commit(more?: Partial<DeployRequest>): Promise<DeployOutcome>
  /** Runs a command on a host, as root in "/", and returns its output. */
  runOnHost(host: string, command: string): Promise<string>
  close(): Promise<void>
}

/**
 * `without` lists files and folders to leave out, and `added` has extra files by path. The hosts start out configured
 * for the resulting lab.
 */
export async function startEditedLab(
  without: readonly string[],
  added: Readonly<Record<string, string>> = {},
): Promise<EditedLab> {
  const files = copyDemoLab('requirements.yaml', ...without)
  for (const [path, text] of Object.entries(added)) files.write(path, text)
  const first = await files.rendered()
  const bench = await startTestBench(first, 20, renderers, { configured: true })
  const deploy = async (more?: Partial<DeployRequest>) => bench.deploy(await files.rendered(), more)
  return {
    bench,
    ...files,
    deploy,
    async commit(more) {
      const outcome = await expectSuccess(deploy(more))
      const again = await deploy(more)
      assert.equal([again.exit, again.steps], [0, []], JSON.stringify(again.failure))
      return outcome
    },
    async runOnHost(host, command) {
      const remote = await bench.connect(host, first.hosts[host]!.way)
      try {
        const { stdout, stderr, exit } = await remote.exec(command, '', 60_000)
        assert.is(exit, 0, `${command} on ${host}: ${stderr}`)
        return stdout
      } finally {
        remote.close()
      }
    },
    close: bench.close,
  }
}
