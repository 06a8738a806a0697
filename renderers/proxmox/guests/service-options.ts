/** Formats the options under "guests" in services/proxmox.yaml. */
import { serviceDefinition, type Lab } from '../../renderer.ts'
import type { PveGuestOptionsDefinition } from '../definition-types.ts'
import type { ProxmoxService } from '../schema.ts'
import type { VmOrContainerHost } from './select-guests.ts'

/** Returns the "key: value" lines that the service sets for one guest. */
export function listServiceOptionLines(lab: Lab, host: VmOrContainerHost): readonly string[] {
  const guests = serviceDefinition<ProxmoxService>(lab, 'proxmox')?.guests ?? {}
  return Object.entries(guests).flatMap(([selector, options]) =>
    selector === host.name || host.tags.includes(selector) ? formatOptionLines(options) : [],
  )
}

/**
 * For SPICE see pve-docs, qm(1): "Display", "Audio Device" and "SPICE Enhancements". The number of monitors is appended
 * to the display type, as in "qxl2".
 */
export function formatOptionLines({
  display,
  monitors = 1,
  audio,
  usb = 0,
  sharing,
  boot,
}: PveGuestOptionsDefinition): readonly string[] {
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
