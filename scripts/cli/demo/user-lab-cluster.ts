/** The simulated hosts of `demo --lab`, which run no command or script of the lab. */
import { join } from 'node:path'
import { isDeepStrictEqual } from 'node:util'
import type { Lab, Renderer } from '../../../renderers/renderer.ts'
import type { LabRendering } from '../../lib/bundle/rendering.ts'
import { provideExternalDockerObjects } from '../../lib/simulator/install-docker.ts'
import { listInstalledNetworks } from '../../lib/simulator/installed-network.ts'
import {
  disableLabScripts,
  omitLabCommands,
  omitRendererCommands,
  replaceAsFoundScripts,
} from '../../lib/simulator/skip-lab-commands.ts'
import { startDemoCluster, type DemoCluster } from './demo-cluster.ts'

/** `services` are those whose commands the lab's author wrote. `labs` say which interfaces the hosts have. */
export async function startUserLabCluster(
  rendering: LabRendering,
  renderers: readonly Renderer[],
  folder: string,
  services: readonly string[],
  labs: readonly Lab[] = [],
): Promise<DemoCluster> {
  const installedNetworks = listInstalledNetworks(labs, rendering)
  const cluster = await startDemoCluster(rendering, omitRendererCommands(renderers, services), folder, 'bare', {
    installedNetworks,
  })
  return {
    ...cluster,
    deploy(target, report) {
      const adapted = omitLabCommands(replaceAsFoundScripts(target, renderers), services)
      disableLabScripts(folder, adapted, services)
      for (const bundle of Object.values(adapted.hosts)) provideExternalDockerObjects(join(folder, bundle.host), bundle)
      return cluster.deploy(adapted, report)
    },
  }
}

/** Names the parts that have commands. Any file or option line may be a hook, so the note is never left out. */
export function describeSkippedCommands(renderings: readonly LabRendering[], services: readonly string[]): string {
  const listParts = ({ hosts }: LabRendering) => Object.values(hosts).flatMap(({ parts }) => parts)
  const ids = new Set<string>()
  for (const rendering of renderings) {
    const adapted = listParts(omitLabCommands(rendering, services))
    for (const [index, part] of listParts(rendering).entries())
      if (!isDeepStrictEqual(part, adapted[index])) ids.add(part.id)
  }

  const examples = ids.size === 0 ? '' : `, such as those of ${[...ids].toSorted().join(', ')}`
  return `your own commands and scripts are skipped${examples}`
}
