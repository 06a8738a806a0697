/** Parses the configuration file of a Proxmox VE guest; see pct.conf(5) and qm.conf(5). */

export interface ParsedGuestConfig {
  /** The settings that apply from the next start, so with pending changes. The host script compares the same ones. */
  readonly values: ReadonlyMap<string, string>
  readonly pendingKeys: readonly string[]
  readonly snapshots: readonly string[]
}

export function parseGuestConfig(text: string): ParsedGuestConfig {
  const [main = '', ...sections] = text.split(/^(?=\[)/m)
  const sectionName = (section: string) => /^\[([^\]]*)\]/.exec(section)?.[1] ?? ''
  const isPending = (section: string) => ['PENDING', 'pve:pending'].includes(sectionName(section))
  const values = new Map(parseLines(main))
  const pendingKeys: string[] = []
  for (const [key, value] of sections.filter(isPending).flatMap(parseLines)) {
    const keys = key === 'delete' ? (value.match(/[^\s,;!]+/g) ?? []) : [key]
    pendingKeys.push(...keys)
    if (key === 'delete') for (const deleted of keys) values.delete(deleted)
    else values.set(key, withCurrentSize(key, value, values.get(key) ?? ''))
  }
  // A section such as "special:cloudinit" is not a snapshot.
  const snapshots = sections.flatMap((section) => (isPending(section) ? [] : [sectionName(section)]))
  return { values, pendingKeys, snapshots: snapshots.filter((name) => !name.includes(':')) }
}

function parseLines(text: string): readonly (readonly [string, string])[] {
  return [...text.matchAll(/^([a-z][\w.-]*)[ \t]*[:=](.*)$/gm)].map(([, key = '', value = '']) => [key, value.trim()])
}

/** Resizing a container's disk updates only the main section (pve-container 6.1.10, LXC/Config.pm). */
function withCurrentSize(key: string, pending: string, current: string): string {
  const size = /,size=[^,]*/.exec(current)?.[0]
  const isSameDisk = /^(?:rootfs|mp\d+)$/.test(key) && pending.split(',')[0] === current.split(',')[0]
  return isSameDisk && size !== undefined ? pending.replace(/,size=[^,]*/, size) : pending
}
