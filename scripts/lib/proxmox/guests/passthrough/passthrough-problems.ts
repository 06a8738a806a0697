/** Finds the reasons why a node cannot give its devices to a guest. Pure. */
import type { GuestPassthrough } from '../../../../../renderers/renderer.ts'
import type { NodeDevices } from './node-devices.ts'

export interface PassthroughProblem {
  readonly what: string
  readonly next: string
}

/** On a node that the guest would only fail over to (`isHomeNode` is false), just the mapped devices there are checked. */
export function findPassthroughProblems(
  { pci, usb }: Pick<GuestPassthrough, 'pci' | 'usb'>,
  devices: NodeDevices,
  isHomeNode: boolean,
): readonly PassthroughProblem[] {
  const resolve = (bus: string, name: string, check: (entry: NodeDevices['mappings'][number]) => Problems) => {
    const entries = devices.mappings.filter((entry) => entry.bus === bus && entry.name === name)
    if (entries.length > 0 || !isHomeNode) return entries.flatMap(check)
    const what = `the ${bus.toUpperCase()} mapping "${name}" has no device on this node`
    return [{ what, next: 'add the device under Datacenter > Resource Mappings in Proxmox VE' }]
  }
  return [
    ...pci.flatMap(({ address, mapping, mdev }) => {
      const check = (path: string) => findPciProblems(path, mdev !== undefined, devices)
      if (mapping !== undefined) return resolve('pci', mapping, ({ paths }) => paths.flatMap(check))
      return isHomeNode ? check(address ?? '') : []
    }),
    ...usb.flatMap(({ id, port, mapping }) => {
      if (mapping !== undefined)
        return resolve('usb', mapping, (entry) => findUsbProblems(entry.paths[0], entry.id, devices))
      return isHomeNode ? findUsbProblems(port, id, devices) : []
    }),
  ]
}

type Problems = readonly PassthroughProblem[]

/**
 * An address without a function selects all functions. The node keeps a mediated device, and the bridges in an IOMMU
 * group.
 */
function findPciProblems(name: string, isMediated: boolean, { pci, used }: NodeDevices): Problems {
  const address = name.split(':').length === 2 ? `0000:${name}` : name
  const selected = pci.filter((device) => device.address === address || device.address.startsWith(`${address}.`))
  if (selected.length === 0)
    return [{ what: `there is no PCI device ${name}`, next: 'use an address that "lspci -D" lists on the node' }]
  if (selected.some(({ group }) => group === '')) {
    const next = 'enable VT-d or AMD-Vi in the firmware, add intel_iommu=on for a kernel before 6.8, and reboot'
    return [{ what: `the IOMMU is off, so the PCI device ${name} cannot be passed through`, next }]
  }
  const claimedDevices = pci.filter(
    (device) => selected.includes(device) || (!device.isBridge && selected.some(({ group }) => group === device.group)),
  )
  return (isMediated ? [] : claimedDevices).flatMap((device) =>
    used
      .filter(({ parents }) => parents.includes(device.address))
      .map(({ name: lost, use }) => ({
        what: `the PCI device ${name} is in IOMMU group ${device.group}, so the node would lose ${lost} (${device.address}), which is ${use}`,
        next: 'choose another device, move the card to a slot with its own IOMMU group, or stop using it on the node',
      })),
  )
}

/** A USB device need not be plugged in. An ID selects any device that has it. */
function findUsbProblems(port: string | undefined, id: string | undefined, { usb, used }: NodeDevices): Problems {
  const selected = usb.filter((device) => (port === undefined ? device.id === id : device.port === port))
  return used
    .filter(({ parents }) => selected.some((device) => parents.includes(device.port)))
    .map(({ name, use }) => ({
      what: `with the USB device ${port ?? id}, the node would lose ${name}, which is ${use}`,
      next: 'select another device by its port, or stop using this one on the node',
    }))
}
