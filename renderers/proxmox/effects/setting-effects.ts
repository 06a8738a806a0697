/** Describes the changed lines of a guest that a step applies, except for its NICs. The step says whether it reboots. */
import { defineEffect, setDifference, type GuestCreateOptions, type Lab, type LabEffect } from '../../renderer.ts'
import { parsePvePropertyString } from '../../shared/formats/parse-property-string.ts'
import { listChangedLines, type ChangedLine } from '../../shared/guests/changes.ts'
import { diskKind, firstDiskKind, mountKind, parseDiskSize, storageKind, tpmKind } from '../../shared/guests/disks.ts'
import {
  describeGuestKey,
  deviceKinds,
  formatGuestLines,
  formatSubOptionLines,
  listGuestItems,
} from '../../shared/guests/keys.ts'
import type { GuestKeyKind, LabGuest } from '../../shared/guests/kind.ts'
import { macKind, nicKind } from '../../shared/guests/nics.ts'
import { formatFlag } from '../../shared/guests/properties.ts'
import * as settings from '../../shared/guests/settings.ts'
import { describeSubOptionRisk, isPermanentSubOption, subOptionKind } from '../../shared/guests/sub-options.ts'
import { findBackupInterval } from '../../shared/model/backups.ts'
import { defaultDiskGiB } from '../../shared/model/guest-create-options.ts'
import { toLabGuest, type GuestWithCreateOptions } from '../guests/guest-spec.ts'
import { inflect } from '../../shared/words.ts'
import type { GuestChange } from './guest-pairs.ts'

const resized = defineEffect('guest-resized', 'info', 'Resizes', 'guest')
const diskGrown = defineEffect('disk-grown', 'info', 'Adds disk space to', 'guest', false)
const reconfigured = defineEffect('guest-hardware-changed', 'info', 'Changes the hardware of', 'guest')
const retagged = defineEffect('guest-tags-changed', 'info', 'Changes the tags of', 'guest')
const detached = defineEffect('guest-device-removed', 'notice', 'Removes a device from', 'guest')
const excluded = defineEffect('disk-not-backed-up', 'notice', 'Stops backing up a disk of', 'guest')
const riskyOptionSet = defineEffect('guest-option-risky', 'notice', 'Sets a risky option of', 'guest')
const permitted = defineEffect('guest-feature-added', 'notice', 'Loosens the isolation of', 'guest')

const sizeUnits = new Map([
  [settings.memoryKind, 'MiB of memory'],
  [settings.coresKind, 'CPU core(s)'],
  [settings.swapKind, 'MiB of swap'],
])
const kindsWithSentence = new Set([
  ...sizeUnits.keys(),
  ...deviceKinds,
  firstDiskKind,
  diskKind,
  mountKind,
  tpmKind,
  storageKind,
  nicKind,
  macKind,
  subOptionKind,
  settings.featuresKind,
  settings.onbootKind,
  settings.startupKind,
  settings.tagsKind,
])
const startKeys = ['order', 'startDelay', 'shutdownTimeout'] as const
const featureRights: ReadonlyMap<string, string> = new Map([
  ['force_rw_sys', 'write to /sys'],
  ['mknod', 'create device nodes'],
  ['mount', 'mount file systems, which can hang the node or attack its kernel'],
])

type Lines = readonly ChangedLine[]

/** Whether the line has no sentence of its own, so that a plan gives its label and value. */
export function isPlainLine({ kind }: ChangedLine): boolean {
  return !kindsWithSentence.has(kind)
}

/** The lines of these kinds that are added or get another value. */
function selectSet(lines: Lines, ...kinds: readonly GuestKeyKind[]) {
  return kinds.flatMap((kind) =>
    lines.flatMap(({ next, ...line }) => (line.kind === kind && next !== undefined ? [{ ...line, next }] : [])),
  )
}

/** No effect if there are no `parts`. */
function say(effect: typeof resized, name: string, verb: string, parts: readonly string[], glue = ', ', end = '') {
  return parts.length === 0 ? [] : [effect(name, `${name} ${verb} ${parts.join(glue)}.${end}`)]
}

export function describeSizeChanges({ name, old, lines }: GuestChange): readonly LabEffect[] {
  const sizes = selectSet(lines, ...sizeUnits.keys()).map(({ kind, next }) => `${next} ${sizeUnits.get(kind)}`)
  const disks = listGrownDisks(lines, mountKind, 'at')
  const { diskGiB, clone, existing } = old.host.guest.create
  const oldSize = diskGiB ?? (clone === undefined && existing !== true ? defaultDiskGiB : undefined)
  for (const size of selectSet(lines, firstDiskKind).map(({ next }) => parseDiskSize(next))) {
    const text = `${oldSize === undefined || size <= oldSize ? `at least ${size} GiB` : `${size} GiB instead of ${oldSize} GiB`} on its first disk`
    if (size > (diskGiB ?? defaultDiskGiB)) disks.unshift(text)
    else if (diskGiB === undefined) sizes.push(text)
  }
  return [
    ...say(resized, name, 'gets', sizes, ' and '),
    ...say(diskGrown, name, 'gets', disks, ' and ', ' Disks cannot be shrunk later.'),
  ]
}

export function describeSettingChanges(change: GuestChange): readonly LabEffect[] {
  const { name, lines } = change
  const removed = deviceKinds.flatMap((kind) => lines.filter((line) => line.kind === kind && line.next === undefined))
  const lostDevices = removed.map(({ key }) => describeGuestKey(key))
  const changedDevices = selectSet(lines, ...deviceKinds).filter(({ old }) => old !== undefined)
  return [
    ...say(reconfigured, name, 'gets', listSettingsAndDevices(lines)),
    ...changedDevices.map(({ key, kind, old, next }) =>
      reconfigured(name, `In ${name}, ${describeGuestKey(key)} ${describeDeviceChange(kind, old!, next)}.`),
    ),
    ...say(detached, name, 'loses', lostDevices, ', ', ' No data is deleted.'),
    ...say(diskGrown, name, 'gets', listAddedDisks(lines), ' and ', ' quorate never shrinks or removes a disk.'),
    ...describeBackupFlags(change),
    ...describeOptionChanges(change),
    ...lines.filter(({ kind }) => kind === settings.tagsKind).flatMap((line) => describeTagChanges(name, line)),
  ]
}

/** Leaves the risky options and features to `describeRisks`. */
function describeOptionChanges({ name, old, next, lines }: GuestChange): readonly LabEffect[] {
  const { create } = next.host.guest
  const features = compareFeatures(lines)
  const options: string[] = []
  for (const { text, risk } of listSubOptions(lines)) if (risk === undefined) options.push(text)
  for (const feature of features.gained) if (findRight(feature) === undefined) options.push(`the feature ${feature}`)
  // The options of hardware that leaves the lab go or stay with it.
  const hardware = listGuestItems(toLabGuest(next.lab, next.host)).map(({ key }) => key)
  const removed = lines.filter((line) => line.next === undefined && hardware.includes(line.owner?.key ?? ''))
  const resets = removed.filter(({ key }) => !isPermanentSubOption(key)).map(({ key }) => describeGuestKey(key))
  const hasNewStartup = selectSet(lines, settings.startupKind).length > 0
  for (const key of startKeys) {
    if (!hasNewStartup || create[key] === old.host.guest.create[key]) continue
    if (create[key] === undefined) resets.push(key)
    else options.push(`${key}: ${create[key]}`)
  }
  for (const line of selectSet(lines, settings.onbootKind)) options.push(`boot: ${line.next === '1'}`)
  const lostFeatures = features.lost.map((feature) => `the feature ${feature}`)
  return [
    ...say(reconfigured, name, 'gets', options),
    ...say(reconfigured, name, 'loses', lostFeatures),
    ...say(reconfigured, name, "returns to Proxmox VE's default for", resets),
  ]
}

/** Completes a sentence that starts with the device's label. A line is the source, followed by properties. */
function describeDeviceChange({ properties = {} }: GuestKeyKind, old: string, next: string): string {
  const [oldSource] = old.split(',')
  const [source] = next.split(',')
  const changes = Object.entries(properties).flatMap(([property, { labKey, default: fallback = '' }]) => {
    const [from, to] = [old, next].map((line) => {
      const value = parsePvePropertyString(line.replace(/^[^,]*,?/, '')).get(property) ?? formatFlag(fallback)
      return typeof fallback === 'boolean' ? String(value === '1') : value || 'none'
    })
    if (from === to) return []
    if (labKey === 'readOnly') return to === 'true' ? 'becomes read-only' : 'becomes writable'
    return `changes ${labKey} from ${from} to ${to}`
  })
  return [...(oldSource === source ? [] : [`changes from ${oldSource} to ${source}`]), ...changes].join(', and ')
}

function describeTagChanges(name: string, line: ChangedLine): readonly LabEffect[] {
  const old = line.old?.split(';') ?? []
  const next = line.next?.split(';') ?? []
  const changes = Object.entries({ gets: setDifference(next, old), loses: setDifference(old, next) })
    .filter(([, tags]) => tags.length > 0)
    .map(([verb, tags]) => `${verb} the ${inflect(tags, 'tag')} ${tags.join(', ')}`)
  return changes.length === 0 ? [] : [retagged(name, `${name} ${changes.join(', and ')}.`)]
}

/** Without `changed`, all the guest's options and features count as new. */
export function describeRisks(lab: Lab, host: GuestWithCreateOptions, changed?: Lines): readonly LabEffect[] {
  const { name } = host
  const listAll = (guest: LabGuest) =>
    new Map([...formatGuestLines(guest, [settings.featuresKind]), ...formatSubOptionLines(guest)])
  const lines = changed ?? listChangedLines(new Map(), listAll(toLabGuest(lab, host)))
  const effects: LabEffect[] = []
  for (const { text, risk } of listSubOptions(lines))
    if (risk !== undefined) effects.push(riskyOptionSet(name, `${name} gets ${text}, so ${risk}.`))
  for (const feature of compareFeatures(lines).gained) {
    const right = findRight(feature)
    if (right !== undefined) effects.push(permitted(name, `With the feature ${feature}, ${name} can ${right}.`))
  }
  return effects
}

export function listNewHardware(create: GuestCreateOptions): readonly string[] {
  const lines = listChangedLines(new Map(), formatGuestLines(create))
  const hardware = [...listAddedDisks(lines), ...listSettingsAndDevices(lines)]
  if (create.firmware === 'uefi') hardware.unshift(create.secureBoot === true ? 'UEFI with Secure Boot' : 'UEFI')
  if (create.idmap !== undefined) hardware.push(`the ID map ${create.idmap.join('; ')}`)
  return hardware
}

function listSettingsAndDevices(lines: Lines): readonly string[] {
  const texts: string[] = []
  for (const { kind, key, name, next } of lines.filter((line) => isPlainLine(line) && line.next !== undefined))
    texts.push(key === 'description' ? 'a new description' : `${kind.label?.(name) ?? key}: ${next}`)
  for (const { kind, key, old, next } of selectSet(lines, ...deviceKinds)) {
    if (old !== undefined) continue
    const properties = next.split(',').slice(kind.isNamedAfterSource === true ? 1 : 0)
    texts.push(`${describeGuestKey(key)}${properties.length === 0 ? '' : ` (${properties.join(' ')})`}`)
  }
  return texts
}

function listGrownDisks(lines: Lines, kind: GuestKeyKind, preposition: string): string[] {
  return selectSet(lines, kind).flatMap(({ name, old, next }) => {
    const from = parseDiskSize(old)
    const to = parseDiskSize(next)
    return to > from ? [`${to} GiB ${old === undefined ? '' : `instead of ${from} GiB `}${preposition} ${name}`] : []
  })
}

function listAddedDisks(lines: Lines): readonly string[] {
  return [...listGrownDisks(lines, diskKind, 'in'), ...selectSet(lines, tpmKind).map(() => 'a TPM')]
}

/** Proxmox VE leaves every change to a mount point of a running container pending. */
export const mountChangeDelay = 'A running container applies that at its next start.'

/** protection-effects.ts names the mount points that leave the backups of a guest with a backup job. */
function describeBackupFlags({ name, next: { lab, host }, lines }: GuestChange): readonly LabEffect[] {
  return selectSet(lines, diskKind, mountKind).flatMap(({ kind, name: place, old, next }) => {
    const isIncluded = (line: string) => (kind === mountKind ? line.endsWith('backup=1') : !line.endsWith('backup=0'))
    if (old === undefined || isIncluded(old) === isIncluded(next)) return []
    const delay = kind === mountKind ? ` ${mountChangeDelay}` : ''
    if (isIncluded(next)) return reconfigured(name, `Backups of ${name} include ${place}.${delay}`)
    const isNamed = kind === mountKind && findBackupInterval(lab, host) !== undefined
    return isNamed ? [] : excluded(name, `Backups of ${name} no longer include ${place}.${delay}`)
  })
}

function listSubOptions(lines: Lines) {
  return selectSet(lines, subOptionKind).map(({ name, next, owner }) => ({
    text: `${name}=${next} for ${describeGuestKey(owner!.key)}`,
    risk: describeSubOptionRisk(name, next),
  }))
}

/** A container whose file has no features was created with "nesting". */
function compareFeatures(lines: Lines): Record<'gained' | 'lost', readonly string[]> {
  const [line] = selectSet(lines, settings.featuresKind)
  if (line === undefined) return { gained: [], lost: [] }
  const parse = (text = 'nesting') => text.split(',').map((feature) => feature.replace(/=1$/, ''))
  const gained = setDifference(parse(line.next), parse(line.old))
  const lost = setDifference(parse(line.old), parse(line.next))
  return { gained: gained.length + lost.length === 0 ? parse(line.next) : gained, lost }
}

function findRight(feature: string): string | undefined {
  return featureRights.get(feature.replace(/=.*/, ''))
}
