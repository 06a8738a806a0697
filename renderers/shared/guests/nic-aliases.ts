/**
 * Adapts the NICs in a guest's view to what the lab manages: those that were tagged by hand, and addresses that the guest
 * does not read. host-script/guest-nics.sh explains the lines.
 */
import type { GuestLines } from './kind.ts'

/**
 * Removes the aliases of NICs that the lab manages by their VLAN tag. `names` are the keys that it manages, or managed
 * until now. For such a lab, card/BRIDGE means an untagged NIC.
 */
export function removeManagedNicAliases(view: string, names: ReadonlySet<string>): string {
  return listAliases(view)
    .filter(({ id }) => names.has(`card/${id}`))
    .reduce((text, { bridge }) => removeAlias(text, bridge), view)
}

/** Gives the NICs in `entries` the addresses of `view`, if that is a VM without a cloud-init drive to read them from. */
export function keepUnreadAddresses(entries: GuestLines, view: string): GuestLines {
  if (!/^net\d+: (?!.*\bname=)/m.test(view) || /vm-\d+-cloudinit\b/.test(view)) return entries
  const kept = [...view.matchAll(/^(card\/\S+): (.*)$/gm)].flatMap(([, key = '', actual = '']) => {
    const wanted = entries.get(key)
    if (wanted === undefined) return []
    const addresses = actual.split(',').filter((option) => !option.startsWith('mtu='))
    return [[key, `${key}: ${[...addresses, ...(/mtu=\d+/.exec(wanted) ?? [])].join(',')}\n`] as const]
  })
  return new Map([...entries, ...kept])
}

/** Returns the view without aliases. Each NIC that had one gets the lines of its alias, as in the host script. */
export function resolveNicAliases(view: string): string {
  return listAliases(view).reduce((text, { bridge, id }) => {
    const rest = removeLines(removeAlias(text, bridge), nicKeys(id))
    return rest + copyNicLines(text, bridge, id)
  }, view)
}

/** Adds the aliases of `original` to a view that has none, if they still apply. */
export function restoreNicAliases(view: string, original: string): string {
  const aliases = listAliases(original).filter(
    ({ bridge, id }) => copyNicLines(view, id, id).includes('card/') && !view.includes(`card/${bridge}:`),
  )
  return view + aliases.map(({ bridge, id }) => `alias/${bridge}: ${id}\n${copyNicLines(view, id, bridge)}`).join('')
}

/** Lists the lines of NICs that only repeat another one, given the keys that the lab manages. */
export function listRepeatedNicKeys(view: string, isManaged: (key: string) => boolean): readonly string[] {
  return listAliases(view).map(({ bridge, id }) => `card/${isManaged(`card/${bridge}`) ? id : bridge}`)
}

/**
 * The lines of the NICs in the `view` of a backup whose place a NIC of the lab takes. Any further NIC may have been added
 * by hand, and stays. `keys` are those that the lab manages.
 */
export function listMovedNics(view: string, keys: readonly string[]): readonly string[] {
  const added = keys.filter((key) => key.startsWith('card/') && !view.includes(`\n${key}:`))
  const isManaged = (id: string) =>
    keys.some((key) => key === `card/${id}` || view.includes(`${key.replace('card/', 'alias/')}: ${id}\n`))
  return [...resolveNicAliases(view).matchAll(/^card\/(\S+):.*/gm)]
    .flatMap(([line, id = '']) => (isManaged(id) ? [] : [line]))
    .slice(0, added.length)
}

function listAliases(view: string): readonly { readonly bridge: string; readonly id: string }[] {
  return [...view.matchAll(/^alias\/(\S+): (\S+)$/gm)].map(([, bridge = '', id = '']) => ({ bridge, id }))
}

function nicKeys(id: string): readonly string[] {
  return [`card/${id}:`, `mac/${id}:`]
}

function removeAlias(view: string, bridge: string): string {
  return removeLines(view, [`alias/${bridge}:`, ...nicKeys(bridge)])
}

function removeLines(view: string, keys: readonly string[]): string {
  const lines = view.split(/^/m).filter((line) => !keys.some((key) => line.startsWith(key)))
  return lines.join('')
}

/** Returns the lines of the NIC `from`, with the ID `to`. */
function copyNicLines(view: string, from: string, to: string): string {
  const lines = view.split(/^/m).filter((line) => nicKeys(from).some((key) => line.startsWith(key)))
  return lines.map((line) => line.replace(`/${from}:`, `/${to}:`)).join('')
}
