/** The secrets of applications, which are variables of their Compose projects. */
import type { Id, Lab } from '../renderer.ts'
import type { SecretRecipe } from '../shared/model/secret-recipe.ts'
import { listAppDefinitions } from './definitions.ts'

/** A token has only letters and digits, so a Compose file can also put it into a URL. */
export function listSecretRecipes(lab: Lab): Readonly<Record<Id, SecretRecipe>> {
  const ids = listAppDefinitions(lab).flatMap(({ name, entry }) =>
    (entry.secrets ?? []).map((variable) => `apps.${name}.${variable}`),
  )
  return Object.fromEntries(ids.map((id) => [id, { type: 'token' }]))
}
