/** What the program on the host makes of a value that the lab passes through, which its schema cannot say. */

export type ScalarKind =
  /** A number, which means the same in any spelling. */
  | 'quantity'
  /** A number that its leading zero may mark as octal. */
  | 'octal'
  /** Works only in the spelling that the device reports, so no working lab has it retyped. */
  | 'identifier'
  /** Names a guest's disk or NIC. Any text works, and the guest may rely on the one that it has. */
  | 'label'
  /** Never a number or a switch. */
  | 'text'

const subOption = String.raw`guest\.(?:create\.diskOptions|(?:addresses|create\.(?!cloudInit\.)\w+)\..+\.options)`

/** Each pattern matches the start of "DEFINITION.PATH: TEXT". The first match decides. */
const kinds: readonly (readonly [ScalarKind, RegExp])[] = [
  // qemu-server's Drive.pm and PCI.pm accept these only as 0x and a fixed number of digits.
  ['identifier', new RegExp(String.raw`^${subOption}\.(?:wwn|(?:sub-)?(?:vendor|device)-id): 0x`)],
  ['label', new RegExp(String.raw`^${subOption}\.(?:model|name|product|serial|vendor): `)],
  ['quantity', new RegExp(String.raw`^${subOption}\.(?:(?:bps|iops|mbps)\w*|mtu|queues|rate): |\.trunks: \d+$`)],
  ['text', /^guest\.create\.options\.description: /],
  [
    'quantity',
    /^guest\.create\.options\.(?:balloon|cpulimit|cpuunits|hugepages|migrate_\w+|shares|sockets|tty|vcpus): /,
  ],
  ['quantity', /^guest\.create\.options\.(?:affinity|agent|hotplug): [\d.]+$/],
  ['quantity', /^guest\.create\.cloudInit\..+\.permissions: 0o/],
  // NUT compares these with the whole of what the device reports, in which IDs have four digits and buses three.
  ['identifier', /^ups\.options\.(?:bus|busport|device|product|productid|serial|vendor|vendorid): /i],
  ['quantity', /^ups\.options\.(?:\w*(?:delay|freq|interval|time|timeout)|idleload|lowbatt): /i],
  ['quantity', /^ups\.options\.(?:default|override)\..*\.(?:charge|delay|frequency|packs|runtime|transfer|voltage)\b/],
  ['text', /^sysctl\.values\..*(?:bitmap|key|mask|name|pattern): /],
  ['octal', /^sysctl\.values\..*: 0+[1-7][0-7]+$/],
  ['quantity', /^sysctl\.values\./],
  ['quantity', /^tinc\..*\.options\.\w*(?:Buf|Burst|Compression|Expire|Interval|Length|MTU|Port|Timeout|Window): /],
  // A port or a VMID, in a list that also takes ranges or names.
  ['quantity', /^(?:firewall|wireguard)\..*\.(?:tcp|udp)(?:\.\d+)?: |^proxmox\.backups\.exclude\b/],
]

/** `def` is the file's schema definition, such as "guest". Undefined if the kind is not known. */
export function findScalarKind(def: string, path: readonly (string | number)[], text: string): ScalarKind | undefined {
  const line = `${def}.${path.join('.')}: ${text}`
  return kinds.find(([, pattern]) => pattern.test(line))?.[0]
}
