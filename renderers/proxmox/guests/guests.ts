import { hostPlace, servicePlace, type Lab, type Place } from '../../renderer.ts'
import type { GuestOptions } from '../definition.ts'
import { madeGuests, shapeOf, type MadeGuest, type Shape } from './guest-shape.ts'
import { guestsOf, type Guest } from './guests-of.ts'
import type { ProxmoxService } from '../schema.ts'
import { copiesOf, survivors } from '../ha/survivors.ts'

/**
 * What is set of a guest. Of disks, network cards and snapshots that is nothing, for they are Proxmox VE's and those who made them; but where its file
 * says how the guest is made it has what stands there.
 */
export type GuestSettings = {
  readonly path: string
  /** As it is called under "guests" of services/proxmox.yaml: its own name, or a tag. Absent where it is not. */
  readonly named?: string
  /** Its name, where its own file says how it is made. */
  readonly made?: string
  /** Its name, where its own file says that it lives on when its node dies. */
  readonly survives?: string
  /** Nobody but a person starts it anew. Absent where a deployment may. */
  readonly byHand?: true
  /** "key: value". What a key with a "/" in it means stands in the deployment's guest-config.sh. */
  readonly lines: readonly string[]
}

export function guestSettings(lab: Lab, { guests = {} }: ProxmoxService): readonly GuestSettings[] {
  const copies = new Map(survivors(lab).map((survivor) => [survivor.host.name, copiesOf(survivor)]))
  const all = new Map<string, GuestSettings>()
  const add = (guest: Guest, lines: readonly string[], more: Omit<GuestSettings, 'path' | 'lines'>) => {
    const known = all.get(guest.name) ?? { path: pathOf(guest), lines: [] }
    const keys = new Set(lines.map(keyOf))
    const kept = known.lines.filter((line) => !keys.has(keyOf(line)))
    all.set(guest.name, { ...known, ...more, lines: [...kept, ...lines].toSorted() })
  }
  for (const [named, options] of Object.entries(guests))
    for (const guest of guestsOf(lab, [named])) add(guest, linesOf(options), { named })
  for (const guest of madeGuests(lab)) {
    const said = (all.get(guest.name)?.lines ?? []).map(keyOf)
    const own = shapeLines(guest, shapeOf(lab, guest)).filter((line) => !said.includes(keyOf(line)))
    add(guest, own, { made: guest.name, ...(guest.guest.create.restart === false ? { byHand: true } : {}) })
  }
  for (const guest of guestsOf(lab, Object.keys(lab.hosts))) {
    const said = copies.get(guest.name) ?? null
    if (said !== null) add(guest, [`copies: ${said}`], { survives: guest.name })
  }
  return [...all.values()]
}

/** Where the lab says it. */
export function placesOf({ named, made, survives }: GuestSettings): readonly Place[] {
  return [
    ...(named === undefined ? [] : [servicePlace('proxmox', 'guests', named)]),
    ...(made === undefined ? [] : [hostPlace({ name: made, kind: 'guest' }, 'create')]),
    ...(survives === undefined ? [] : [hostPlace({ name: survives, kind: 'guest' }, 'survives')]),
  ]
}

function pathOf({ guest: { type, vmid, node } }: Guest): string {
  return `/etc/pve/nodes/${node}/${type === 'vm' ? 'qemu-server' : 'lxc'}/${vmid}.conf`
}

function keyOf(line: string): string {
  return line.slice(0, line.indexOf(':'))
}

/** In the form in which Proxmox VE writes it, sorted. What its file does not say is nobody's but those who look after it. */
function shapeLines(host: MadeGuest, { feet, features, mounts, onboot, startup, tags }: Shape): readonly string[] {
  const { create } = host.guest
  const line = (key: string, value: string | number | undefined) => (value === undefined ? [] : [`${key}: ${value}`])
  return [
    ...feet.map(({ bridge, at }) => `card/${bridge}: ${at.join(',')}`),
    ...line('cores', create.cores),
    ...line('disk', create.diskGiB === undefined ? undefined : sizeText(create.diskGiB)),
    ...line('features', create.features === undefined || features === '' ? undefined : features),
    ...line('memory', host.memoryMiB),
    ...mounts.map(
      ({ folder, diskGiB: size, backup }) => `mount${folder}: ${sizeText(size)}${backup ? ',backup=1' : ''}`,
    ),
    ...line('onboot', create.boot === undefined ? undefined : onboot),
    ...line('startup', startup ?? undefined),
    ...line('swap', create.swapMiB),
    ...line('tags', tags === '' ? undefined : tags),
  ].toSorted()
}

/** pve-common, JSONSchema.pm format_size: the largest unit in which it is whole. */
function sizeText(gibibytes: number): string {
  return gibibytes % 1024 === 0 ? `${gibibytes / 1024}T` : `${gibibytes}G`
}

/** SPICE: pve-docs, qm(1), "Display", "Audio Device", "SPICE Enhancements". Each monitor is a number behind the card's name. */
function linesOf({ display, monitors = 1, audio, usb = 0, sharing, boot }: GuestOptions): readonly string[] {
  const isSpice = display === 'spice'
  const ports = Array.from({ length: usb }, (_, index) => `usb${index}: spice`)
  return [
    ...(audio === true ? [`audio0: device=ich9-intel-hda,driver=${isSpice ? 'spice' : 'none'}`] : []),
    ...(boot === undefined ? [] : [`onboot: ${boot ? 1 : 0}`]),
    ...(sharing === true ? ['spice_enhancements: foldersharing=1,videostreaming=all'] : []),
    ...ports,
    ...(display === undefined ? [] : [`vga: ${isSpice ? `qxl${monitors > 1 ? monitors : ''}` : 'std'}`]),
  ]
}
