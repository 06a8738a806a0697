/** What check says of a lab, and what its hosts would hold. */
import { renderers } from '../../renderers/index.ts'
import type { Lab } from '../../renderers/renderer.ts'
import { renderLab } from '../../scripts/lib/bundle/render.ts'
import type { Rendering } from '../../scripts/lib/bundle/rendering.ts'
import { define } from '../../scripts/lib/definition/definition.ts'
import { sourcesOf, type LabFiles } from './lab-files.ts'

export type State =
  | { readonly kind: 'sound'; readonly lab: Lab; readonly rendering: Rendering; readonly warnings: readonly string[] }
  /** `mistakes`: what is wrong, and what to do. */
  | { readonly kind: 'broken'; readonly mistakes: readonly string[] }

const known = new WeakMap<LabFiles, State>()

export function stateOf(files: LabFiles): State {
  const state = known.get(files) ?? judge(files)
  known.set(files, state)
  return state
}

export function isSound(files: LabFiles): boolean {
  return stateOf(files).kind === 'sound'
}

export function renderingOf(files: LabFiles): Rendering {
  return soundState(files).rendering
}

export function soundState(files: LabFiles): Extract<State, { kind: 'sound' }> {
  const state = stateOf(files)
  if (state.kind === 'sound') return state
  throw new Error(state.mistakes.join('\n'))
}

function judge(files: LabFiles): State {
  const { lab, problems } = define(sourcesOf(files), 'lab', renderers)
  const said = ({ message, help }: { readonly message: string; readonly help: string }) => `${message}: ${help}`
  if (lab === null) {
    const errors = problems.filter(({ severity }) => severity === 'error')
    return { kind: 'broken', mistakes: errors.map((each) => `${each.file}: ${said(each)}`) }
  }
  const { rendering, findings } = renderLab(lab, renderers, {})
  const errors = findings.filter(({ severity }) => severity === 'error')
  return errors.length > 0
    ? { kind: 'broken', mistakes: errors.map(said) }
    : { kind: 'sound', lab, rendering, warnings: problems.map(said) }
}
