import {
  builtinGroups,
  hostsOf,
  mistakenKey,
  serviceOf,
  servicePlace,
  unknownHosts,
  type Finding,
  type Lab,
} from '../renderer.ts'
import { unknownHost, unknownMembers } from '../shared/unknown-name.ts'
import type { SysctlService } from './schema.ts'

/** Variables that are not ours to set, on the hosts that would get them. */
export function problems(lab: Lab): readonly Finding[] {
  const { forwarding = [], values = {} } = serviceOf<SysctlService>(lab, 'sysctl') ?? {}
  const hosts = Object.values(lab.hosts)
  const known = [...builtinGroups, ...hosts.map(({ name }) => name), ...hosts.flatMap(({ tags }) => tags)]
  return [
    ...unknownMembers(lab, forwarding, servicePlace('sysctl', 'forwarding')),
    ...unknownHosts(lab, Object.keys(values)).map((name) =>
      unknownHost(known, name, servicePlace('sysctl', 'values', name)),
    ),
    ...Object.entries(values).flatMap(([group, own]) => Object.keys(own).flatMap((key) => foreign(lab, group, key))),
  ]
}

function foreign(lab: Lab, group: string, key: string): readonly Finding[] {
  const hosts = hostsOf(lab, [group])
  const at = servicePlace('sysctl', 'values', group, key)
  const node = hosts.find(({ kind, platform }) => kind === 'node' && platform === 'proxmox')
  if (node !== undefined && key.startsWith('net.bridge.bridge-nf-')) {
    const message = `the firewall of Proxmox VE sets ${key} on ${node.name} itself, and would set it back`
    return [mistakenKey('left-to-proxmox', at, message, 'leave it out; the firewall needs 1 while it is on')]
  }
  const box = hosts.find(({ guest }) => guest?.type === 'lxc')
  if (box === undefined || key.startsWith('net.')) return []
  const message = `${key} cannot be set in a container: ${box.name} uses the value of its node`
  return [mistakenKey('not-in-a-container', at, message, 'set it for "nodes", or for single machines by name')]
}
