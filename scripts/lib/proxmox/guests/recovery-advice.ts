/** The next step for guests that are lost, or may be. */
export function adviseOnLostGuests(
  names: readonly string[],
  { canCreate = true }: { readonly canCreate?: boolean } = {},
): string {
  const guests = names.join(' ')
  const restore = `run "quorate restore ${guests}", or "quorate rebuild" if all nodes were reinstalled`
  return canCreate
    ? `${restore}; to start again without the data, run "quorate deploy --apply --create-empty ${guests}"`
    : restore
}
