/**
 * Whether two paths are those of one file. A guest's file below /etc/pve moves with its guest from node to node, and its number is there once in the whole
 * cluster (pve-cluster 9.1.6, memdb.c).
 */
export function isSameFile(one: string, other: string): boolean {
  return one === other || (one.startsWith('/etc/pve/nodes/') && fileId(one) === fileId(other))
}

/** The path, without the node where it is that of a guest. */
export function fileId(path: string): string {
  return path.replace(/^\/etc\/pve\/nodes\/[^/]+(\/(?:qemu-server|lxc)\/\d+\.conf)$/, '/etc/pve/nodes/*$1')
}

/**
 * A guest's definition as the host side of a deployment looks at it (guest-config.sh): up to the first snapshot, and behind it lines for what a number in a key says
 * nothing of: "card/BRIDGE", "disk" and "mount/FOLDER".
 */
export function viewOfGuest(text: string): string {
  const own = (text.split(/^\[/m)[0] ?? '').split('\n').filter((line) => /^[a-z][a-z_]*\d*:/.test(line))
  const values = new Map(
    own.map((line) => [line.slice(0, line.indexOf(':')), line.slice(line.indexOf(':') + 1).trim()]),
  )
  const derived = [...values].flatMap(([key, value]) => derivedOf(key, value, values))
  return [...own, ...derived].map((line) => `${line}\n`).join('')
}

const ofCards = ['gw', 'gw6', 'ip', 'ip6'] as const

function part(from: string, name: string): string | undefined {
  return from
    .split(',')
    .find((each) => each.startsWith(`${name}=`))
    ?.slice(name.length + 1)
}

/** The key of the lab's NIC on a bridge: the first without a VLAN tag, or else the first. */
function chooseNic(bridge: string, values: ReadonlyMap<string, string>): string | undefined {
  const rank = ([key, value]: readonly [string, string]) =>
    Number(key.slice('net'.length)) + (part(value, 'tag') === undefined ? 0 : 1000)
  const nics = [...values].filter(([key, value]) => /^net\d+$/.test(key) && part(value, 'bridge') === bridge)
  return nics.toSorted((one, other) => rank(one) - rank(other))[0]?.[0]
}

function derivedOf(key: string, value: string, values: ReadonlyMap<string, string>): readonly string[] {
  const [, kind, number] = /^([a-z]+)(\d*)$/.exec(key) ?? []
  const bridge = part(value, 'bridge')
  if (kind === 'net' && bridge !== undefined) {
    if (chooseNic(bridge, values) !== key) return []
    const said = values.get(`ipconfig${number}`) ?? value
    const all = [...ofCards.map((name) => [name, part(said, name)] as const), ['mtu', part(value, 'mtu')] as const]
    return [`card/${bridge}: ${all.flatMap(([name, is]) => (is === undefined ? [] : [`${name}=${is}`])).join(',')}`]
  }
  const size = part(value, 'size')
  if ((key === 'rootfs' || key === 'scsi0') && size !== undefined) return [`disk: ${size}`]
  if (kind !== 'mp' || value.startsWith('/')) return []
  return [`mount${part(value, 'mp')}: ${size}${part(value, 'backup') === '1' ? ',backup=1' : ''}`]
}
