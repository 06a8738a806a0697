/**
 * For a value with several allowed forms (anyOf, oneOf), keeps only the errors of the form that the user most likely
 * intended.
 */
import type { ErrorObject } from 'ajv/dist/2020.js'

/**
 * ajv reports the errors of every branch of an anyOf or oneOf in order, followed by the error of the anyOf itself.
 * Behind a $ref, no path shows which branch an error belongs to, so the branches are inferred from the order.
 */
export function keepBestSchemaBranchErrors(errors: readonly ErrorObject[]): readonly ErrorObject[] {
  const kept: ErrorObject[] = []
  for (const error of errors) {
    // Skipped, because ajv also reports a separate error for the invalid key, which includes the pattern.
    if (error.keyword === 'propertyNames' || error.keyword === 'if') continue
    if (error.keyword !== 'anyOf' && error.keyword !== 'oneOf') kept.push(error)
    // Pushed one by one, because spreading a very long list would exceed the limit on function arguments.
    else for (const one of bestBranchErrors(error, popNestedErrors(kept, error))) kept.push(one)
  }
  return kept
}

/** Removes and returns the trailing errors that concern this value or its contents. */
function popNestedErrors(kept: ErrorObject[], error: ErrorObject): ErrorObject[] {
  const path = error.instancePath
  const isBelow = (other: ErrorObject) => other.instancePath === path || other.instancePath.startsWith(`${path}/`)
  let start = kept.length
  while (start > 0 && isBelow(kept[start - 1]!)) start--
  return kept.splice(start)
}

function bestBranchErrors(choice: ErrorObject, nested: readonly ErrorObject[]): readonly ErrorObject[] {
  const isWrongType = (error: ErrorObject) => error.keyword === 'type' && error.instancePath === choice.instancePath
  const groups = groupByBranch(
    choice,
    nested.filter((error) => !isWrongType(error)),
  )
  const nearest = groups.toSorted(
    (a, b) => countTopLevelErrors(choice, a) - countTopLevelErrors(choice, b) || a.length - b.length,
  )[0]
  if (nearest !== undefined) return nearest
  const types = new Set(
    nested.filter(isWrongType).flatMap((error) => (error.params as { type: string | string[] }).type),
  )
  // Keep the anyOf or oneOf error itself, because no branch explains the failure. This also happens if several branches
  // of a oneOf match.
  if (types.size === 0) return [choice]
  return [{ ...choice, keyword: 'type', params: { type: [...types] } }]
}

/** Counts the errors about the value as a whole, such as missing or unknown keys. */
function countTopLevelErrors(choice: ErrorObject, errors: readonly ErrorObject[]): number {
  return errors.filter((error) => isTopLevelError(choice, error)).length
}

/**
 * Within a branch, ajv reports errors about the value first, and then errors about its contents. So a new branch starts
 * at:
 * - an error about the value that follows an error about its contents
 * - an error about the value that comes from another schema
 * - an error about a key that the previous branch rejected
 */
function groupByBranch(choice: ErrorObject, errors: readonly ErrorObject[]): ErrorObject[][] {
  const groups: ErrorObject[][] = []
  let rejectedKeys = new Set<string | undefined>()
  for (const error of errors) {
    const group = groups.at(-1)
    if (group === undefined || startsNewBranch(choice, error, group.at(-1)!, rejectedKeys)) {
      groups.push([error])
      rejectedKeys = new Set()
    } else {
      group.push(error)
    }
    rejectedKeys.add((error.params as { additionalProperty?: string }).additionalProperty)
  }
  return groups
}

/** `last` is the current branch's latest error, and `rejectedKeys` are the keys that the branch does not allow. */
function startsNewBranch(
  choice: ErrorObject,
  error: ErrorObject,
  last: ErrorObject,
  rejectedKeys: ReadonlySet<string | undefined>,
): boolean {
  if (isTopLevelError(choice, error)) return !isTopLevelError(choice, last) || last.parentSchema !== error.parentSchema
  const key = error.instancePath.slice(choice.instancePath.length).split('/')[1]
  return rejectedKeys.has(key)
}

function isTopLevelError(choice: ErrorObject, error: ErrorObject): boolean {
  return error.instancePath === choice.instancePath && error.propertyName === undefined
}
