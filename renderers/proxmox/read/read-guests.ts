/** What the nodes of Proxmox VE know of their guests. */
import type { Fact, GuestFact, RunningHost } from '../../renderer.ts'
import { creationOf, partsOf } from './read-creation.ts'

/** All nodes have the same files; each guest is told of once. */
export function guestFacts(hosts: readonly RunningHost[]): readonly Fact[] {
  const told = new Set<string>()
  return hosts.flatMap(({ name: host, files }) =>
    Object.entries(files).flatMap(([path, { text }]): readonly Fact[] => {
      const [, node = '', folder, vmid = ''] =
        /^\/etc\/pve\/nodes\/([^/]+)\/(lxc|qemu-server)\/(\d+)\.conf$/.exec(path) ?? []
      if (vmid === '' || told.has(vmid)) return []
      told.add(vmid)
      const at = { host, path, line: 0 }
      return [{ at, ...guestOf(text, folder === 'lxc' ? 'lxc' : 'vm', Number(vmid), node) }]
    }),
  )
}

/** "key: value", up to the first snapshot, which begins with "[" (pct.conf(5), qm.conf(5)). */
function guestOf(text: string, type: 'lxc' | 'vm', vmid: number, node: string): GuestFact {
  const lines = (text.split(/^\[/m)[0] ?? '').split('\n')
  const pairs = lines.flatMap((line) => {
    const [, key, value] = /^([a-z]+\d*):(.*)$/.exec(line) ?? []
    return key === undefined || value === undefined ? [] : [[key, value.trim()] as const]
  })
  const values = new Map(pairs)
  const name = (values.get(type === 'lxc' ? 'hostname' : 'name') ?? `guest-${vmid}`).split('.')[0]?.toLowerCase() ?? ''
  const feet = pairs.flatMap(([key, value]) => {
    const [, number] = /^net(\d+)$/.exec(key) ?? []
    if (number === undefined) return []
    const own = partsOf(value)
    const addressed = type === 'lxc' ? own : partsOf(values.get(`ipconfig${number}`) ?? '')
    const given = (...keys: readonly string[]) => keys.flatMap((one) => addressed.get(one) ?? [])
    return [
      {
        bridge: own.get('bridge') ?? '',
        ...(own.has('tag') ? { tag: own.get('tag') ?? '' } : {}),
        addresses: given('ip', 'ip6').filter((address) => address.includes('/')),
        gateways: given('gw', 'gw6'),
      },
    ]
  })
  const memory = /^\d+$/.exec(values.get('memory') ?? '')?.[0]
  const create = type === 'lxc' ? creationOf(values) : undefined
  return {
    kind: 'guest',
    name,
    type,
    vmid,
    node,
    feet,
    ...(values.get('template') === '1' ? { isTemplate: true } : {}),
    ...(typeof create === 'string' ? { whyNoCreate: create } : {}),
    ...(typeof create === 'object' ? { create, ...(memory === undefined ? {} : { memoryMiB: Number(memory) }) } : {}),
  }
}
