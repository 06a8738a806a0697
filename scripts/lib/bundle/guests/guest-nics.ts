/** The lines that describe NICs in the view of a guest's configuration. host-script/guest-nics.sh explains them. */
import { formatSubOptionKey, listSubOptions } from '../../../../renderers/shared/formats/guest-sub-options.ts'

type GuestConfigValues = ReadonlyMap<string, string>

const addressOptions = ['gw', 'gw6', 'ip', 'ip6'] as const

/** Returns one value of a property string such as "name=eth0,bridge=vmbr0". */
export function optionValue(from: string, name: string): string | undefined {
  return from
    .split(',')
    .find((option) => option.startsWith(`${name}=`))
    ?.slice(name.length + 1)
}

export function deriveOptionLines(owner: string | null, key: string, value: string): readonly string[] {
  return owner === null
    ? []
    : listSubOptions(key, value).map(([name, text]) => `${formatSubOptionKey(owner, name)}: ${text}`)
}

/** Derives the lines for the NIC `key`, such as "net0". */
export function deriveNicLines(key: string, values: GuestConfigValues): readonly string[] {
  const value = values.get(key) ?? ''
  const bridge = optionValue(value, 'bridge')
  const onBridge = [...values]
    .filter(([name, nic]) => /^net\d+$/.test(name) && optionValue(nic, 'bridge') === bridge)
    .map(([name, nic]) => ({ name, tag: optionValue(nic, 'tag') }))
    .toSorted((one, other) => Number(one.name.slice('net'.length)) - Number(other.name.slice('net'.length)))
  const tag = optionValue(value, 'tag')
  if (bridge === undefined || onBridge.find((nic) => nic.tag === tag)?.name !== key) return []
  const isContainerNic = optionValue(value, 'name') !== undefined
  const addresses = values.get(key.replace('net', 'ipconfig')) ?? (isContainerNic ? value : 'ip=dhcp')
  const settings = [
    ...addressOptions.map((name) => [name, optionValue(addresses, name)] as const),
    ['mtu', optionValue(value, 'mtu')] as const,
  ].flatMap(([name, setting]) => (setting === undefined ? [] : [`${name}=${setting}`]))
  const mac = optionValue(value, 'hwaddr') ?? /^[a-z0-9_-]+=((?:..:){5}..)(?:,|$)/.exec(value)?.[1]
  const lines = (id: string) => [
    ...(mac === undefined ? [] : [`mac/${id}: ${mac.toUpperCase()}`]),
    `card/${id}: ${settings.join(',')}`,
  ]
  const options = deriveOptionLines(`card/${bridge}${tag === undefined ? '' : `/${tag}`}`, key, value)
  if (tag === undefined) return [...options, ...lines(bridge)]
  const isAliased = onBridge[0]?.name === key && onBridge.every((nic) => nic.tag !== undefined)
  return [
    ...options,
    ...lines(`${bridge}/${tag}`),
    ...(isAliased ? [`alias/${bridge}: ${bridge}/${tag}`, ...lines(bridge)] : []),
  ]
}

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
export function keepUnreadAddresses(entries: GuestConfigValues, view: string): GuestConfigValues {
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
