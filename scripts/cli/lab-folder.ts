/** Finds the lab that --lab names. Kept apart from load-lab.ts, because `next` must not load the rendering code. */
import { resolve } from 'node:path'
import type { Renderer } from '../../renderers/renderer.ts'
import { findRepoRoot } from '../lib/roots.ts'
import { loadServiceRenderers } from '../lib/definition/load-renderers.ts'

export interface LabLocation {
  /** The absolute path of the lab. */
  readonly folder: string
  readonly repoRoot: string
  /** Includes the repository's custom renderers. */
  readonly renderers: readonly Renderer[]
}

/** The lab need not exist or be valid. */
export async function locateLab(path: string): Promise<LabLocation> {
  const folder = resolve(path)
  const repoRoot = findRepoRoot(folder)
  return { folder, repoRoot, renderers: await loadServiceRenderers(repoRoot) }
}
