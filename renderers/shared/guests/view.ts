/**
 * Derives a guest's view from its configuration, as the host script does (guest-config.sh), and adapts its NICs to what
 * the lab manages: those that were tagged by hand, and addresses that the guest does not read. guest-nics.sh explains
 * their lines.
 */
import { parseGuestConfig } from '../formats/parse-guest-config.ts'
import { firstDiskKind, mountKind, hasCloudInitDrive } from './disks.ts'
import { guestKeyKinds, isProxmoxKeyOfKind } from './keys.ts'
import { viewIdMap } from './id-map.ts'
import { nicKind } from './nics.ts'
import { viewDescription } from './options.ts'
import { viewUnpinnedMachine } from './settings.ts'
import type { GuestLines } from './kind.ts'

const namingKinds = [nicKind, firstDiskKind, mountKind]
const passes = [namingKinds, guestKeyKinds.filter((kind) => kind.view !== undefined && !namingKinds.includes(kind))]

/**
 * Everything from the first snapshot on is dropped. The lines that the kinds derive are appended in the host script's
 * order, because numbered keys such as net0 do not say which device they describe. Of two with one key, the first counts.
 */
export function normalizeGuestConfig(text: string): string {
  const { current, comments } = parseGuestConfig(text)
  const settings = current.filter(({ line }) => /^[a-z][a-z_-]*\d*:/.test(line))
  const config = new Map(settings.map(({ key, value }) => [key, value]))
  const derived = new Map<string, string>()
  for (const kinds of passes)
    for (const [key, value] of config)
      for (const kind of kinds.filter((each) => isProxmoxKeyOfKind(each, key)))
        for (const line of kind.view?.(key, value, config) ?? []) if (!derived.has(line[0])) derived.set(...line)
  const lines = settings.map(({ line }) => `${line}\n`)
  const idMap = viewIdMap(current.filter(({ key }) => key === 'lxc.idmap').map(({ value }) => value))
  for (const [key, value] of [...derived, ...viewUnpinnedMachine(config), ...viewDescription(comments), ...idMap])
    lines.push(`${key}: ${value}\n`)
  return lines.join('')
}

/** The view of the settings that a guest has from its next start, which is what a deployment compares. */
export function normalizePendingGuestConfig(text: string): string {
  const { comments, current, values } = parseGuestConfig(text)
  const settings = [...values].flatMap(([key, value]) => (key === 'lxc.idmap' ? [] : `${key}: ${value}`))
  const idMap = current.filter(({ key }) => key === 'lxc.idmap').map(({ line }) => line)
  return normalizeGuestConfig([...comments, ...settings, ...idMap].join('\n'))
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
export function keepUnreadAddresses(entries: GuestLines, view: string): GuestLines {
  if (!/^net\d+: (?!.*\bname=)/m.test(view) || hasCloudInitDrive(view)) return entries
  const kept = new Map(entries)
  for (const [, key = '', actual = ''] of view.matchAll(/^(card\/\S+): (.*)$/gm)) {
    const wanted = entries.get(key)
    if (wanted === undefined) continue
    const addresses = actual.split(',').filter((option) => !option.startsWith('mtu='))
    kept.set(key, `${key}: ${[...addresses, ...(/mtu=\d+/.exec(wanted) ?? [])].join(',')}\n`)
  }
  return kept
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
