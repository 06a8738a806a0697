import type { Host, Lab } from '../../renderer.ts'

export type Guest = Host & { readonly guest: NonNullable<Host['guest']> }

/** The guests that these names and tags stand for. */
export function guestsOf(lab: Lab, names: readonly string[]): readonly Guest[] {
  const meant = new Set(names)
  const isMeant = ({ name, tags }: Host) => meant.has(name) || tags.some((tag) => meant.has(tag))
  return Object.values(lab.hosts).filter((host): host is Guest => host.guest !== null && isMeant(host))
}
