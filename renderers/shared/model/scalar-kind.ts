/** What the program on the host makes of a value that the lab passes through, which its schema cannot say. */
import { isQuantity, listOptionsNamed } from '../guests/option-table.ts'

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

/** Captures the name of a guest's option, or that of an option of its disk, NIC or device. */
const guestOptionPath =
  /^create\.options\.([^.]+)$|^(?:create\.diskOptions|(?:addresses|create\.(?!cloudInit\.)\w+)\..+\.options)\.([^.]+)$/

/** Each pattern matches the start of "DEFINITION.PATH: TEXT". The first match decides. */
const kinds: readonly (readonly [ScalarKind, RegExp])[] = [
  ['text', /^guest\.create\.options\.description: /],
  // 3.0 is one version of SMB, whereas 3 also allows later ones.
  ['identifier', /^proxmox\.storage\..+\.options\.smbversion: /],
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
  const [, own, ofHardware] = (def === 'guest' ? guestOptionPath.exec(path.join('.')) : null) ?? []
  const [option] = listOptionsNamed(own === undefined ? 'hardware' : 'guest', own ?? ofHardware ?? '')
  if (option?.kind === 'label') return 'label'
  if (option?.kind === 'id') return 'identifier'
  if (option !== undefined && isQuantity(option, text)) return 'quantity'
  const line = `${def}.${path.join('.')}: ${text}`
  return kinds.find(([, pattern]) => pattern.test(line))?.[0]
}

type SwitchSpelling = readonly [on: string | number, off: string | number]

/** Each pattern matches "DEFINITION.PATH". */
const switchSpellings: readonly (readonly [SwitchSpelling, RegExp])[] = [
  // The kernel rejects a word, except in the parameters that hold text.
  [[1, 0], /^sysctl\.values\.(?!.*(?:name|pattern|printk_devkmsg)$)/],
  // With another word, tinc 1.0.36 ignores the line or does not start.
  [
    ['yes', 'no'],
    /^tinc\..*\.options\.(?:Broadcast|DecrementTTL|DirectOnly|Hostnames|IffOneQueue|IndirectData|LocalDiscovery|PriorityInheritance|StrictSubnets|TunnelServer)$/,
  ],
  [['internal', 'off'], /^tinc\..*\.options\.Forwarding$/],
]

/** How the program spells on and off, if it accepts only one spelling. */
export function findSwitchSpelling(def: string, path: readonly (string | number)[]): SwitchSpelling | undefined {
  const place = `${def}.${path.join('.')}`
  return switchSpellings.find(([, pattern]) => pattern.test(place))?.[0]
}

/** Each pattern matches "DEFINITION.PATH". The first match decides. */
const listSeparators: readonly (readonly [string, RegExp])[] = [
  [';', /^guest\..*[oO]ptions\.(?:mountoptions|trunks)$/],
  [' ', /^guest\.create\.options\.(?:nameserver|searchdomain)$/],
  [',', /^guest\.create\.options\.(?:affinity|agent|audio0|hotplug|rng0|smbios1|spice_enhancements|vga|watchdog)$/],
  [',', /^proxmox\.storage\..+\.options\.(?:bwlimit|options)$/],
  [',', /^sysctl\.values\..*\.ip_local_reserved_ports$/],
  [' ', /^sysctl\.values\./],
]

/** What separates the entries of a text that the program reads as a list. Undefined for any other value. */
export function findListSeparator(def: string, path: readonly (string | number)[]): string | undefined {
  const place = `${def}.${path.join('.')}`
  return listSeparators.find(([, pattern]) => pattern.test(place))?.[0]
}
