/** Decides which secrets `secrets generate` can create, and how the user has to ask for each. */
import type { Id, Lab, Renderer, SecretFormat, SecretKind } from '../../../renderers/renderer.ts'
import { mapValues } from '../../../renderers/shared/collections.ts'
import { parseApplicationPartId } from '../../../renderers/shared/model/application.ts'
import type { SecretRecipe } from '../../../renderers/shared/model/secret-recipe.ts'
import { isOwnFileSecret } from '../../../renderers/shared/model/whole-file-secret.ts'
import type { RenderedSecretMetadata } from '../bundle/rendering.ts'

export interface SecretGeneration {
  readonly recipe: SecretRecipe
  /**
   * Any secret can be selected by its name.
   * "default": also without arguments.
   * "all": also with --all, but not by default, because a running service may already have a value.
   * "name": in no other way, because only the user knows whether a random value will do.
   */
  readonly selectedBy: 'default' | 'all' | 'name'
}

/** The account key is RSA, because dehydrated supports no other type. */
const recipesByFormat: Readonly<Record<SecretFormat, SecretRecipe>> = {
  uuid: { type: 'uuid' },
  password: { type: 'uuid' },
  'acme-account-key': { type: 'rsa-key', bits: 3072 },
}

const recipesByKind: Readonly<Partial<Record<SecretKind, SecretRecipe>>> = {
  'vrrp-password': { type: 'vrrp-password' },
  'rsa-key-pair': { type: 'rsa-key', bits: 2048 },
  'x25519-key-pair': { type: 'x25519-key' },
}

/** Adds `generation` to each secret that neither a host nor an outside party provides. */
export function addSecretGeneration(
  secrets: Readonly<Record<Id, RenderedSecretMetadata>>,
  lab: Lab,
  renderers: readonly Renderer[],
): Readonly<Record<Id, RenderedSecretMetadata & { readonly generation?: SecretGeneration }>> {
  const recipes = new Map(renderers.flatMap((renderer) => Object.entries(renderer.secretRecipes?.(lab) ?? {})))
  return mapValues(secrets, (secret, id) => {
    const generation = findGeneration(id, secret, recipes)
    return generation === null ? secret : { ...secret, generation }
  })
}

function findGeneration(
  id: Id,
  { kind, format, madeOn }: RenderedSecretMetadata,
  recipes: ReadonlyMap<Id, SecretRecipe>,
): SecretGeneration | null {
  if (madeOn !== undefined) return null
  if (format !== undefined) return { recipe: recipesByFormat[format], selectedBy: 'default' }

  const recipe = recipes.get(id) ?? recipesByKind[kind]
  if (recipe !== undefined) return { recipe, selectedBy: 'all' }
  const isOwn = isOwnFileSecret({ secret: id, kind, half: 'whole' }) || parseApplicationPartId(id) !== null
  return isOwn ? { recipe: { type: 'token' }, selectedBy: 'name' } : null
}
