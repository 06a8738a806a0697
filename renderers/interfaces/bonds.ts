import type { Host } from '../renderer.ts'

/** A bond that ifupdown2 creates. */
export type NetworkBondSettings = {
  readonly name: string
  readonly ports: readonly string[]
  readonly mode: string
}

/** Returns the bonds of a node without duplicates, because a VLAN on a bond may repeat the bond's definition. */
export function nodeNetworkBonds({ addresses }: Host): readonly NetworkBondSettings[] {
  const bonds = Object.values(addresses).flatMap(({ port, bond }) =>
    port === null || bond === undefined
      ? []
      : [{ name: port.split('.')[0] ?? port, ports: bond.ports, mode: bond.mode }],
  )
  return [...new Map(bonds.map((bond) => [bond.name, bond])).values()]
}

/**
 * Returns the bond options as the Proxmox web interface writes them. Without "miimon" the kernel does not monitor links
 * (bonding.rst), and the bond would keep sending on a failed port.
 */
export function ifupdownBondOptionLines({ ports, mode }: NetworkBondSettings): readonly string[] {
  return [
    `bond-slaves ${ports.join(' ')}`,
    'bond-miimon 100',
    `bond-mode ${mode}`,
    ...(mode === 'active-backup' ? [`bond-primary ${ports[0] ?? ''}`] : []),
    // Hashes IP addresses too. With MAC addresses alone, all traffic to one neighbour would use the same port.
    ...(['802.3ad', 'balance-xor'].includes(mode) ? ['bond-xmit-hash-policy layer2+3'] : []),
  ]
}
