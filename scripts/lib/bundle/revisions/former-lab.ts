/** The lab that a change starts from. */
import { relative, resolve } from 'node:path'
import type { Lab, Renderer } from '../../../../renderers/renderer.ts'
import { requireLab } from '../lab-rendering.ts'
import { renderIfPossible, type RevisionRequest } from './revision.ts'

/** As the running quorate reads it; null if the revision has no lab, or one with errors. */
export async function readLabAt(
  request: Omit<RevisionRequest, 'render'>,
  renderers: readonly Renderer[],
): Promise<Lab | null> {
  let lab: Lab | null = null
  const render = async (folder: string) => {
    const repoRoot = resolve(folder, relative(request.labPath, '.'))
    const sound = await requireLab(folder, repoRoot, renderers, { note: () => {}, colour: false })
    lab = sound.lab
    return sound.rendering
  }
  await renderIfPossible({ ...request, render })
  return lab
}

/** What comes before the first commit of a lab. */
export function emptyLab({ name, management }: Lab): Lab {
  return { name, management, domain: null, networks: {}, hosts: {}, services: {}, files: {} }
}
