/** Imports guests from their configuration files on the Proxmox VE nodes. */
import type { ImportFact, GuestImportFact, RunningHost } from '../../renderer.ts'
import { importContainerCreateOptions, parsePvePropertyString } from './read-create-options.ts'

/** Reports each guest once, although all nodes have the same files. */
export function importGuestsFromPveConfigs(hosts: readonly RunningHost[]): readonly ImportFact[] {
  const seenVmids = new Set<string>()
  return hosts.flatMap(({ name: host, files }) =>
    Object.entries(files).flatMap(([path, { text }]): readonly ImportFact[] => {
      const [, node = '', folder, vmid = ''] =
        /^\/etc\/pve\/nodes\/([^/]+)\/(lxc|qemu-server)\/(\d+)\.conf$/.exec(path) ?? []
      if (vmid === '' || seenVmids.has(vmid)) return []
      seenVmids.add(vmid)
      const at = { host, path, line: 0 }
      return [{ at, ...parseGuestConfig(text, folder === 'lxc' ? 'lxc' : 'vm', Number(vmid), node) }]
    }),
  )
}

/** Parses the "key: value" lines up to the first snapshot, which starts with "[" (pct.conf(5), qm.conf(5)). */
function parseGuestConfig(text: string, type: 'lxc' | 'vm', vmid: number, node: string): GuestImportFact {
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
    const nic = parsePvePropertyString(value)
    const ipConfig = type === 'lxc' ? nic : parsePvePropertyString(values.get(`ipconfig${number}`) ?? '')
    const ipValues = (...keys: readonly string[]) => keys.flatMap((ipKey) => ipConfig.get(ipKey) ?? [])
    return [
      {
        bridge: nic.get('bridge') ?? '',
        ...(nic.has('tag') ? { tag: nic.get('tag') ?? '' } : {}),
        addresses: ipValues('ip', 'ip6').filter((address) => address.includes('/')),
        gateways: ipValues('gw', 'gw6'),
      },
    ]
  })
  const memory = /^\d+$/.exec(values.get('memory') ?? '')?.[0]
  const create = type === 'lxc' ? importContainerCreateOptions(values) : undefined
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
