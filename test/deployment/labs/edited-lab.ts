/** A copy of the demo's lab that is edited commit by commit, and simulated hosts that get each. */
import * as assert from 'uvu/assert'
import type { Outcome } from '../../../scripts/lib/deployment/outcome.ts'
import type { DeployRequest } from '../../../scripts/lib/deployment/request.ts'
import { startBench, type Bench } from '../bench.ts'
import { succeeded } from '../../tools/succeeded.ts'
import { type DemoCopy, demoCopy } from './demo-copy.ts'
import { renderers } from '../../../renderers/index.ts'

export interface EditedLab extends DemoCopy {
  readonly bench: Bench
  deploy(more?: Partial<DeployRequest>): Promise<Outcome>
  /** Deploys what the files say now; it has to go through, and a second time there has to be nothing to do. */
  commit(more?: Partial<DeployRequest>): Promise<Outcome>
  /** What a command prints on a host, as root in "/". */
  told(host: string, command: string): Promise<string>
  close(): Promise<void>
}

/** `without`: files and folders that the lab does not have; `added`: by path, files that it has besides. The hosts are set up with that already. */
export async function startEditedLab(
  without: readonly string[],
  added: Readonly<Record<string, string>> = {},
): Promise<EditedLab> {
  const files = demoCopy('requirements.yaml', ...without)
  for (const [path, text] of Object.entries(added)) files.write(path, text)
  const first = await files.rendered()
  const bench = await startBench(first, 20, renderers, { configured: true })
  const deploy = async (more?: Partial<DeployRequest>) => bench.deploy(await files.rendered(), more)
  return {
    bench,
    ...files,
    deploy,
    async commit(more) {
      const outcome = await succeeded(deploy(more))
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
    close: bench.close,
  }
}
