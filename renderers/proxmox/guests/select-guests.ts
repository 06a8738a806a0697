import type { Host, Lab } from '../../renderer.ts'

export type VmOrContainerHost = Host & { readonly guest: NonNullable<Host['guest']> }

/** Returns the guests that match any of these names or tags. */
export function selectGuestsByNameOrTag(lab: Lab, names: readonly string[]): readonly VmOrContainerHost[] {
  const selectors = new Set(names)
  const isSelected = ({ name, tags }: Host) => selectors.has(name) || tags.some((tag) => selectors.has(tag))
  return Object.values(lab.hosts).filter((host): host is VmOrContainerHost => host.guest !== null && isSelected(host))
}
