/** Works out what an unknown key was meant to be: a misspelling, a negation, or a key of another level. */
import { asMap } from '../../../../renderers/shared/collections.ts'
import { findClosestName, findOppositeName, formatOppositeHelp } from '../../../../renderers/shared/did-you-mean.ts'
import type { GuestType } from '../../../../renderers/shared/guests/kind.ts'
import { listGuestKeyPlaces } from '../../../../renderers/shared/guests/misplaced-keys.ts'
import { findRenamedKeyHelp } from '../../../../renderers/shared/guests/option-checks.ts'
import {
  anyIndex,
  anyName,
  countSharedLevels,
  findNearestPlaces,
  formatMoveHelp,
  type KeyPlace,
} from '../../../../renderers/shared/key-places.ts'
import { flattenName } from '../../../../renderers/shared/opposite-names.ts'
import { sanitizeForDisplay } from '../../../../renderers/shared/display-value.ts'
import { valueAtPath } from '../value-at-path.ts'
import { resolveSchemaRef, type JsonSchemaNode, type SchemaDefinitions } from './schema-forms.ts'
import { knownStorageOptions } from '../../../../renderers/shared/formats/storage-options.ts'

/** A value in a file. `def` is the file's entry in `defs`, and `root` its content. */
export interface ValueInFile {
  readonly file: string
  readonly root: unknown
  readonly path: readonly string[]
  readonly schema: JsonSchemaNode
  readonly def: string
  readonly defs: SchemaDefinitions
}

export function formatUnknownKeyHelp(key: string, map: ValueInFile): string {
  const { root, path, schema, def, defs } = map
  const { properties = {}, description = '' } = schema
  const known = Object.keys(properties)
  const flat = flattenName(key)
  const respelled = known.find((name) => flattenName(name) === flat)
  if (respelled !== undefined) return `did you mean "${respelled}"?`

  const value = valueAtPath(root, [...path, key])
  const text = typeof value === 'string' || typeof value === 'number' || typeof value === 'boolean' ? String(value) : ''
  const switches = known.filter((name) => resolveSchemaRef(properties[name]!, defs).type === 'boolean')
  const opposite = findOppositeName(key, switches)
  if (opposite !== null) return formatOppositeHelp(opposite, text)

  const isWholeGuest = def === 'guest' && ['', 'create'].includes(path.join())
  const renamed = isWholeGuest ? findRenamedKeyHelp(key, text) : null
  if (renamed !== null) return renamed

  const similar = findClosestName(key, known)
  const places = findPlaces(key, map).filter((place) => place.key !== similar)
  const move = formatMoveHelp(key, path, places)
  if (move !== null) return sanitizeForDisplay(similar === null ? move : `did you mean "${similar}"? If not, ${move}`)
  if (similar !== null) return `did you mean "${similar}"?`
  if (known.length === 0) return `remove it. ${description}`.trim()
  return `use one of these keys: ${known.toSorted().join(', ')}`
}

/** Prefers the maps that the file already has, such as the one type of a storage. */
function findPlaces(key: string, map: ValueInFile): readonly KeyPlace[] {
  const nearest = findNearestPlaces(key, map.path, listPlaces(key, map))
  const existing = nearest.filter(({ parent }) => valueAtPath(map.root, parent) !== undefined)
  return existing.length > 0 ? existing : nearest
}

const guestTypes: readonly GuestType[] = ['lxc', 'vm']

function listPlaces(key: string, { file, root, path, def, defs }: ValueInFile): readonly KeyPlace[] {
  const listInSchema = (name: string) => listSchemaPlaces(defs[name]!, defs).filter((place) => place.key === key)
  const listInGuest = (type: GuestType | undefined) => [...listInSchema('guest'), ...listGuestKeyPlaces(key, type)]

  if (def === 'guest-defaults')
    return guestTypes.flatMap((type) => listInGuest(type).map((each) => ({ ...each, parent: [type, ...each.parent] })))
  // Defaults are validated as a guest whose type is made up.
  if (def === 'guest')
    return listInGuest(guestTypes.find((type) => file.startsWith('guests/') && type === asMap(root)['type']))

  if (path[0] === 'storage' && key !== 'options' && knownStorageOptions.some(({ name }) => name === key))
    return [{ parent: ['storage', anyName, 'options'], key, isOption: true }]

  // The sections of other files are about different things, so only the levels above and below count.
  return listInSchema(def).filter((each) => countSharedLevels(path, each) === Math.min(path.length, each.parent.length))
}

const placesCache = new WeakMap<JsonSchemaNode, readonly KeyPlace[]>()

function listSchemaPlaces(schema: JsonSchemaNode, defs: SchemaDefinitions): readonly KeyPlace[] {
  return placesCache.getOrInsertComputed(schema, () => collectPlaces(schema, defs, [], []))
}

/** `outer` has the schemas around this one, because that of a lab's own service may refer to itself. */
function collectPlaces(
  schema: JsonSchemaNode,
  defs: SchemaDefinitions,
  parent: readonly string[],
  outer: readonly JsonSchemaNode[],
): readonly KeyPlace[] {
  if (outer.includes(schema)) return []
  const { properties = {}, additionalProperties, items, anyOf = [], oneOf = [] } = resolveSchemaRef(schema, defs)
  const descend = (inner: JsonSchemaNode, ...steps: string[]) =>
    collectPlaces(inner, defs, [...parent, ...steps], [...outer, schema])

  const places = [...anyOf, ...oneOf].flatMap((form) => descend(form))
  for (const [key, inner] of Object.entries(properties)) places.push({ parent, key }, ...descend(inner, key))
  if (typeof additionalProperties === 'object') places.push(...descend(additionalProperties, anyName))
  if (items !== undefined) places.push(...descend(items, anyIndex))
  return places
}
