/**
 * Whether two paths refer to the same file. A guest's configuration in /etc/pve moves with the guest between nodes, and
 * its VMID is unique in the cluster (pve-cluster 9.1.6, memdb.c).
 */
export function isSamePathIgnoringGuestNode(one: string, other: string): boolean {
  return (
    one === other ||
    (one.startsWith('/etc/pve/nodes/') && wildcardNodeInGuestConfigPath(one) === wildcardNodeInGuestConfigPath(other))
  )
}

/** Replaces the node name in the path of a guest configuration with "*". Other paths are unchanged. */
export function wildcardNodeInGuestConfigPath(path: string): string {
  return path.replace(/^\/etc\/pve\/nodes\/[^/]+(\/(?:qemu-server|lxc)\/\d+\.conf)$/, '/etc/pve/nodes/*$1')
}

/**
 * Normalizes a guest's configuration in the same way as the host script (guest-config.sh). Everything from the first
 * snapshot on is dropped. Lines with the keys "card/BRIDGE", "disk" and "mount/FOLDER" are appended, because numbered
 * keys such as net0 do not say which device they describe.
 */
export function normalizeGuestConfig(text: string): string {
  const configLines = (text.split(/^\[/m)[0] ?? '').split('\n').filter((line) => /^[a-z][a-z_]*\d*:/.test(line))
  const values = new Map(
    configLines.map((line) => [line.slice(0, line.indexOf(':')), line.slice(line.indexOf(':') + 1).trim()]),
  )
  const derived = [...values].flatMap(([key, value]) => derivedLines(key, value, values))
  return [...configLines, ...derived].map((line) => `${line}\n`).join('')
}

const nicAddressOptions = ['gw', 'gw6', 'ip', 'ip6'] as const

function optionValue(from: string, name: string): string | undefined {
  return from
    .split(',')
    .find((option) => option.startsWith(`${name}=`))
    ?.slice(name.length + 1)
}

/** Returns the key of the NIC that the lab manages on a bridge: the first without a VLAN tag, otherwise the first. */
function chooseNic(bridge: string, values: ReadonlyMap<string, string>): string | undefined {
  const rank = ([key, value]: readonly [string, string]) =>
    Number(key.slice('net'.length)) + (optionValue(value, 'tag') === undefined ? 0 : 1000)
  const nics = [...values].filter(([key, value]) => /^net\d+$/.test(key) && optionValue(value, 'bridge') === bridge)
  return nics.toSorted((one, other) => rank(one) - rank(other))[0]?.[0]
}

function derivedLines(key: string, value: string, values: ReadonlyMap<string, string>): readonly string[] {
  const [, kind, number] = /^([a-z]+)(\d*)$/.exec(key) ?? []
  const bridge = optionValue(value, 'bridge')
  if (kind === 'net' && bridge !== undefined) {
    if (chooseNic(bridge, values) !== key) return []
    const ipConfig = values.get(`ipconfig${number}`) ?? value
    const all = [
      ...nicAddressOptions.map((name) => [name, optionValue(ipConfig, name)] as const),
      ['mtu', optionValue(value, 'mtu')] as const,
    ]
    return [
      `card/${bridge}: ${all.flatMap(([name, setting]) => (setting === undefined ? [] : [`${name}=${setting}`])).join(',')}`,
    ]
  }
  const size = optionValue(value, 'size')
  if ((key === 'rootfs' || key === 'scsi0') && size !== undefined) return [`disk: ${size}`]
  if (kind !== 'mp' || value.startsWith('/')) return []
  return [`mount${optionValue(value, 'mp')}: ${size}${optionValue(value, 'backup') === '1' ? ',backup=1' : ''}`]
}
