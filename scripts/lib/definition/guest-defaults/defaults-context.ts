/** Tells the review of typed text how defaults affect a guest's file, and guest-defaults.yaml itself. */
import { valueAtPath } from '../value-at-path.ts'
import type { YamlPath } from '../yaml/edit-yaml.ts'
import type { TypedTextContext } from '../yaml/review-typed-text.ts'
import { listInheritedLayers } from './apply-defaults.ts'
import type { GuestDefaults } from './read-defaults.ts'

type DefaultsContext = Omit<TypedTextContext, 'getDefs'>

export function createGuestContext(guest: unknown, defaults: GuestDefaults): DefaultsContext {
  return {
    locate: (path) => ['guest', path],
    hasDefault: (path) => listInheritedLayers(guest, defaults).some(({ value }) => valueAtPath(value, path) != null),
  }
}

/** A tag's null removes a default of a type. A type has no defaults to remove. */
export function createDefaultsFileContext(file: unknown): DefaultsContext {
  const countLayerSteps = (path: YamlPath) => (path[0] === 'tags' ? 2 : 1)
  return {
    locate: (path) =>
      path.length < countLayerSteps(path) ? ['guest-defaults', path] : ['guest', path.slice(countLayerSteps(path))],
    hasDefault: (path) =>
      path[0] === 'tags' && ['lxc', 'vm'].some((type) => valueAtPath(file, [type, ...path.slice(2)]) != null),
  }
}
