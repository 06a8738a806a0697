/** Checks and renders a lab that is given as plain values, and caches the result. */
import { renderers } from '../../renderers/index.ts'
import type { Lab } from '../../renderers/renderer.ts'
import { renderLab } from '../../scripts/lib/bundle/render.ts'
import type { LabRendering } from '../../scripts/lib/bundle/rendering.ts'
import { parseAndValidateLab } from '../../scripts/lib/definition/definition.ts'
import { labValuesToSources, type LabValues } from './lab-files.ts'

export type LabCheckState =
  | {
      readonly kind: 'sound'
      readonly lab: Lab
      readonly rendering: LabRendering
      readonly warnings: readonly string[]
    }
  /** `mistakes` has each error with its help text. */
  | { readonly kind: 'broken'; readonly mistakes: readonly string[] }

const cache = new WeakMap<LabValues, LabCheckState>()

export function checkLabValues(files: LabValues): LabCheckState {
  const state = cache.get(files) ?? checkAndRender(files)
  cache.set(files, state)
  return state
}

export function renderLabValues(files: LabValues): LabRendering {
  return requireValidLabState(files).rendering
}

export function requireValidLabState(files: LabValues): Extract<LabCheckState, { kind: 'sound' }> {
  const state = checkLabValues(files)
  if (state.kind === 'sound') return state
  throw new Error(state.mistakes.join('\n'))
}

function checkAndRender(files: LabValues): LabCheckState {
  const { lab, problems } = parseAndValidateLab(labValuesToSources(files), 'lab', renderers)
  const messageWithHelp = ({ message, help }: { readonly message: string; readonly help: string }) =>
    `${message}: ${help}`
  if (lab === null) {
    const errors = problems.filter(({ severity }) => severity === 'error')
    return { kind: 'broken', mistakes: errors.map((error) => `${error.file}: ${messageWithHelp(error)}`) }
  }
  const { rendering, findings } = renderLab(lab, renderers, {})
  const errors = findings.filter(({ severity }) => severity === 'error')
  return errors.length > 0
    ? { kind: 'broken', mistakes: errors.map(messageWithHelp) }
    : { kind: 'sound', lab, rendering, warnings: problems.map(messageWithHelp) }
}
