/** Measures how the time of a preview grows with the number of hosts, and that of a step with the number of files. */
import { userInfo } from 'node:os'
import { mapValues } from '../../../renderers/shared/collections.ts'
import { sha256 } from '../bundle/canonical.ts'
import { parseAndValidateLab } from '../definition/definition.ts'
import { loadServiceRenderers } from '../definition/load-renderers.ts'
import {
  activateGeneration,
  armRollbackTimer,
  confirmGeneration,
  rollBackGeneration,
} from '../hosts/client/generation.ts'
import { tryRaiseFence } from '../hosts/client/lease.ts'
import { uploadAndStageHostFiles, type StagedFile } from '../hosts/client/stage.ts'
import { withHosts } from '../hosts/hosts.ts'
import type { Session } from '../hosts/session.ts'
import { inspectFilesOnHost } from '../hosts/state/inspect.ts'
import { quoratePackageRoot } from '../roots.ts'
import { createSshConnector } from '../ssh/connector.ts'
import { parseKnownHosts } from '../ssh/known-hosts.ts'
import { startBenchmarkSshServers } from './openssh-servers.ts'
import { measurePreviewStages } from './preview-times.ts'
import { generateSyntheticLab, quorumCellsRenderer } from './synthetic-labs.ts'
import { measureSeconds } from './timing.ts'

/** By stage, how many times as long it takes for twice the size. 2 is linear, and 4 is quadratic. */
export type GrowthFactors = Readonly<Record<string, number>>

type StageTimes = Readonly<Record<string, number>>

/** Compares 75 hosts with 300, for a change of every VPN. */
export async function measurePreviewGrowth(runs: number): Promise<GrowthFactors> {
  const renderers = [...(await loadServiceRenderers(quoratePackageRoot)), quorumCellsRenderer]
  return measureGrowth(75, runs, async (hosts) => {
    // Clears the cache, which would otherwise still have the files shared with the previous lab.
    parseAndValidateLab([], 'lab', renderers)
    const generate = (edition: 0 | 2) => generateSyntheticLab({ hosts, shape: 'cells', edition })
    return measurePreviewStages([generate(0), generate(2)], renderers, () => performance.now())
  })
}

const host = 'h1'

/** Compares 40 files with 160, each time on a new OpenSSH server. */
export function measureStepGrowth(runs: number): Promise<GrowthFactors> {
  const address = '192.0.2.1'
  const routes = { [host]: { addresses: [address], port: 22, user: userInfo().username, via: [] } }
  return measureGrowth(40, runs, async (files) => {
    const { knownHosts, privateKey, dial, close } = await startBenchmarkSshServers({ [host]: address }, ['etc/agent'])
    const connect = createSshConnector({
      routes,
      knownHosts: parseKnownHosts(knownHosts),
      identity: { privateKey },
      dial,
    })
    try {
      return await withHosts(routes, { connect, token: 'bench' }, async ({ session }) => {
        await tryRaiseFence(session, host, 1, 'bench')
        session.setFence(1)
        return timeStepPhases(session, files)
      })
    } finally {
      await close()
    }
  })
}

/** Deploys the files, changes them, and rolls that change back. */
async function timeStepPhases(session: Session, count: number): Promise<StageTimes> {
  const paths = Array.from({ length: count }, (_, index) => `/etc/agent/${index}.conf`)
  const timer = { seconds: 600 }
  const change = async (generation: string, expectedHash: string) => {
    const ref = { host, generation }
    const hash = sha256(generation)
    const place = { mode: '0644', owner: 'root:root', store: 'disk', op: 'put', serial: null } as const
    const content = { expectedHash, hash, renderHash: hash, source: Buffer.from(generation) }
    const files = paths.map((path): StagedFile => ({ ...place, ...content, path }))
    const request = { ...ref, files, actions: [], copyRestoreActions: [], record: null }
    const inspect = await measureSeconds(() => inspectFilesOnHost(host, session, paths))
    const stage = await measureSeconds(() => uploadAndStageHostFiles(session, request))
    await armRollbackTimer(session, ref, timer)
    return { inspect, stage, activate: await measureSeconds(() => activateGeneration(session, ref, timer)) }
  }
  await change('g1', 'absent')
  const confirm = await measureSeconds(() => confirmGeneration(session, { host, generation: 'g1' }))
  const times = await change('g2', sha256('g1'))
  const rollback = await measureSeconds(() => rollBackGeneration(session, { host, generation: 'g2' }))
  return { ...times, confirm, rollback }
}

/** Compares the shortest times for `size` and for four times that size. */
export async function measureGrowth(
  size: number,
  runs: number,
  measure: (size: number) => Promise<StageTimes>,
): Promise<GrowthFactors> {
  const small: StageTimes[] = []
  const large: StageTimes[] = []
  for (let run = 0; run < runs; run += 1) {
    small.push(await measure(size))
    large.push(await measure(4 * size))
  }
  const shortest = (all: readonly StageTimes[], stage: string) => Math.min(...all.map((times) => times[stage]!))
  return mapValues(small[0]!, (_, stage) => Math.sqrt(shortest(large, stage) / shortest(small, stage)))
}
