/** The old version deploys, and this one continues. The hosts and the invariants are this version's. */
import { join } from 'node:path'
import * as assert from 'uvu/assert'
import { renderers } from '../../renderers/index.ts'
import { encryptBenchmarkSecrets } from '../../scripts/lib/bench/example-hosts.ts'
import { renderLabOrThrow } from '../../scripts/lib/bundle/load-lab.ts'
import { readLabSourceFiles } from '../../scripts/lib/definition/read-sources.ts'
import { createTemporaryRepository } from '../bundle/temporary-repository.ts'
import { repositoryRoot } from '../conventions/source-tree.ts'
import { startTestBench } from '../deployment/bench.ts'
import type { DeployerKill } from '../deployment/histories/run-deployer.ts'
import { hasNewManifests, replacedPrograms } from './intended-differences.ts'
import { customCommand, type Harness } from './with-hosts.ts'

export interface TakeoverCase {
  readonly kind: 'takeover'
  readonly name: string
  /** Null if the old version finishes its run. */
  readonly kill: DeployerKill | null
  /** With "retry", this version starts while the killed run's timers and jobs are still working. */
  readonly reaction: 'retry' | 'recover'
}

export interface ExampleTakeoverCase {
  readonly kind: 'example takeover'
  readonly name: string
  /** The lab's folder in this repository. */
  readonly folder: string
}

/** `now` must not have run a history before, or else its initial lab is already deployed by this version. */
export async function assertTakeover(old: Harness, now: Harness, { kill, reaction }: TakeoverCase): Promise<void> {
  let hasOldRun = false
  now.replace(old.runDeployer)
  // The old version gets the next run, and this version all later ones.
  const handOver = customCommand(async () =>
    now.replace(async (...args) => {
      now.replace(now.runDeployer)
      const run = await old.runDeployer(...args)
      assert.is(run.outcome?.exit, kill === null ? 0 : undefined, `the old version printed:\n${run.printed}`)
      hasOldRun = true
      return run
    }),
  )
  const checkIdleRun = customCommand(async (_model, { bench }) => {
    assert.ok(hasOldRun, 'the old version did not run')
    await assertNothingToDo(now, bench)
  })
  await now.runHistory([
    now.addGuest(130, 'pve1'),
    now.moveGuest(110),
    now.renameGuest(120),
    now.changeGuest(110, 'with a restart'),
    now.changeService('motd on all'),
    handOver,
    now.deploy({}, kill, reaction),
    checkIdleRun,
  ])
}

/**
 * The first run may write the records of guests that the old version lacks, record new manifests, and replace quorate's
 * own programs in steps without actions.
 */
async function assertNothingToDo(now: Harness, bench: Parameters<Harness['runDeployer']>[0]): Promise<void> {
  for (const isFirst of [true, false]) {
    const { outcome, calls, printed } = await now.runDeployer(bench, {}, null)
    const staged = calls.flatMap(({ verb, input }) => (verb === 'stage' ? input : []))
    const work = staged.filter(([kind]) => kind === 'file' || kind === 'act')
    const isUpgrade =
      work.length > 0 && work.every(([kind, , , path = '']) => kind === 'file' && replacedPrograms.has(path))
    const stepVerbs = isUpgrade ? ['open', 'stage', 'arm', 'activate', 'confirm', 'prune'] : []
    const recordVerbs = hasNewManifests && work.length === 0 ? ['open', 'stage', 'record', 'prune'] : []
    const allowed = isFirst ? ['guestfiles', ...stepVerbs, ...recordVerbs] : []
    const sent = calls.flatMap(({ host, verb }) => (allowed.includes(verb) ? [] : `${host} ${verb}`)).join(', ')
    assert.ok(outcome?.exit === 0 && sent === '', `this version has something to do: ${sent}\n${printed}`)
    if (calls.length === 0) return
  }
}

/** Unlike the lab of the histories, this one has secrets, VPNs and groups. Its hosts were set up by hand. */
export async function assertExampleTakeover(old: Harness, now: Harness, { folder }: ExampleTakeoverCase) {
  const source = join(repositoryRoot, folder)
  const rendering = await renderLabOrThrow(source, repositoryRoot, renderers, { note: () => {}, colour: false })
  const repository = await createTemporaryRepository()
  const { lab: hosts, secrets, close } = await startTestBench(rendering, 20, renderers, { configured: true })
  try {
    // git ignores its own folder, so the key is not committed.
    const keyFile = (process.env['SOPS_AGE_KEY_FILE'] = join(repository.folder, '.git/age.key'))
    const sources = [
      ...readLabSourceFiles(source),
      ...(await encryptBenchmarkSecrets(rendering.secrets, secrets, keyFile)),
    ]
    const files = Object.fromEntries(sources.map(({ path, text }) => [`lab/${path}`, text]))
    await repository.commit({ '.gitignore': 'node_modules/\n', ...files })
    const bench = { hosts, lab: join(repository.folder, 'lab') }
    const { outcome, printed } = await old.runDeployer(bench, { adopt: true }, null)
    assert.is(outcome?.exit, 0, `the old version printed:\n${printed}`)
    await assertNothingToDo(now, bench)
  } finally {
    await close()
    await repository.remove()
  }
}
