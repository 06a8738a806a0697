/** Provides the base lab that a change is compared with. */
import { relative, resolve } from 'node:path'
import type { Lab, Renderer } from '../../../../renderers/renderer.ts'
import { loadValidLabOrThrow, type ValidLab } from '../load-lab.ts'
import { tryRenderLabAtGitRevision, type RevisionRenderRequest } from './render-revision.ts'

/** Reads the lab with the running quorate. Returns null if the revision has no lab or the lab has errors. */
export async function loadLabAtRevision(
  request: Omit<RevisionRenderRequest, 'render'>,
  renderers: readonly Renderer[],
): Promise<ValidLab | null> {
  let lab: ValidLab | null = null
  const render = async (folder: string) => {
    const repoRoot = resolve(folder, relative(request.labPath, '.'))
    const loaded = await loadValidLabOrThrow(folder, repoRoot, renderers, { note: () => {}, colour: false })
    lab = loaded
    return loaded.rendering
  }
  await tryRenderLabAtGitRevision({ ...request, render })
  return lab
}

export async function readLabAtRevision(...args: Parameters<typeof loadLabAtRevision>): Promise<Lab | null> {
  return (await loadLabAtRevision(...args))?.lab ?? null
}

/** The base for a lab's first commit. */
export function emptyLab({ name, management }: Lab): Lab {
  return { name, management, domain: null, networks: {}, hosts: {}, services: {}, files: {} }
}
