/** What `quorate import` found, as --json prints it. Without any secret. */
import type { Disagreement, Spot } from '../../../renderers/renderer.ts'
import type { Problem } from '../definition/problem.ts'
import type { ComparedFile } from '../inventory/compared-file.ts'
import type { Inventory } from '../inventory/inventory.ts'
import type { KeptSecrets } from '../inventory/secrets/kept-secrets.ts'
import type { LeftFile } from '../inventory/left-over.ts'

export interface InventoryDocument {
  readonly format: 1
  /** Null where the definition that was written has an error. */
  readonly lab: string | null
  readonly folder: string
  /** Everything is as it was found, or means the same, and everything was understood. */
  readonly isWhole: boolean
  /** Relative to the folder. */
  readonly written: readonly string[]
  readonly problems: readonly Problem[]
  readonly files: readonly ComparedFile[]
  readonly left: readonly LeftFile[]
  readonly remarks: readonly (Spot & { readonly message: string })[]
  readonly disagreements: readonly {
    readonly what: string
    readonly places: readonly (Spot & { readonly says: string })[]
  }[]
  readonly secrets: {
    readonly kept: readonly string[]
    readonly unset: readonly (Spot & { readonly id: string; readonly why: string })[]
  }
}

export function inventoryDocument(folder: string, inventory: Inventory, secrets: KeptSecrets): InventoryDocument {
  const { definition, files, left, remarks, disagreements, sources } = inventory
  const isSame = files.every(({ same, notes }) => same !== 'other' && notes.length === 0)
  return {
    format: 1,
    lab: definition.lab?.name ?? null,
    folder,
    isWhole: definition.lab !== null && isSame && remarks.length === 0 && disagreements.length === 0,
    written: sources.map(({ path }) => path),
    problems: definition.problems,
    files,
    left,
    remarks: remarks.map(({ at, message }) => ({ ...at, message })),
    disagreements: disagreements.map(placed),
    secrets: {
      kept: secrets.kept,
      unset: secrets.unset.map(({ secret, why }) => ({ id: secret.id, ...secret.at, why })),
    },
  }
}

/** Whether the first deployment of the lab, as it was written, stops for nobody. */
export function needsNothing({ lab, files }: Pick<InventoryDocument, 'lab' | 'files'>): boolean {
  return lab !== null && files.every(({ same }) => same !== 'other')
}

function placed({ what, places }: Disagreement): InventoryDocument['disagreements'][number] {
  return { what, places: places.map(({ at, says }) => ({ ...at, says })) }
}
