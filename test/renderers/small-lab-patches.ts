/** Patches for the small lab. */
export const patchService = (name: string, keys: string) => `services/${name}.yaml: { ${keys} }`
export const patchNode = (id: number, keys: string) => `nodes/n${id}.yaml: { ${keys} }`
export const patchWebGuest = (keys: string) => `guests/web.yaml: { ${keys} }`

export function addNode(id: number): string {
  return patchNode(id, `id: ${id}, addresses: { lan: { port: eno1, address: 10.9.0.${id} } }`)
}

export function addGuest(name: string, id: number, node: string, keys = ''): string {
  return `guests/${name}.yaml: { type: vm, vmid: ${100 + id}, node: ${node}, addresses: { lan: 10.9.0.${20 + id} }, ${keys} }`
}

/** A physical network on the nodes' second NIC. */
export function addSecondNetwork(ids: readonly number[] = [1, 2, 3]): readonly string[] {
  return [
    'networks.yaml: { back: { carrier: physical, bridge: vmbr1, subnets: [10.9.5.0/24] } }',
    ...ids.map((id) => patchNode(id, `addresses: { back: { port: eno2, address: 10.9.5.${id} } }`)),
  ]
}

export function addVpn(carrier: string, ids: readonly number[] = [1, 2, 3]): readonly string[] {
  return [
    `networks.yaml: { vpn: { carrier: ${carrier}, subnets: [10.9.1.0/24] } }`,
    ...ids.map((id) => patchNode(id, `addresses: { vpn: 10.9.1.${id} }`)),
    patchService(carrier, 'over: lan, networks: { vpn: { port: 7000 } }'),
  ]
}
