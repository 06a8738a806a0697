/** Provides the base lab that a change is compared with. */
import { relative, resolve } from 'node:path'
import type { Lab, Renderer } from '../../../../renderers/renderer.ts'
import { loadValidLabOrThrow } from '../load-lab.ts'
import { tryRenderLabAtGitRevision, type RevisionRenderRequest } from './render-revision.ts'

/** Reads the lab with the running quorate. Returns null if the revision has no lab or the lab has errors. */
export async function readLabAtRevision(
  request: Omit<RevisionRenderRequest, 'render'>,
  renderers: readonly Renderer[],
): Promise<Lab | null> {
  let lab: Lab | null = null
  const render = async (folder: string) => {
    const repoRoot = resolve(folder, relative(request.labPath, '.'))
    const loaded = await loadValidLabOrThrow(folder, repoRoot, renderers, { note: () => {}, colour: false })
    lab = loaded.lab
    return loaded.rendering
  }
  await tryRenderLabAtGitRevision({ ...request, render })
  return lab
}

/** The base for a lab's first commit. */
export function emptyLab({ name, management }: Lab): Lab {
  return { name, management, domain: null, networks: {}, hosts: {}, services: {}, files: {} }
}
