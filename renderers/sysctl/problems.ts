import {
  builtinHostGroups,
  selectServiceHosts,
  keyErrorFinding,
  serviceDefinition,
  serviceLabPath,
  unknownHostNames,
  type Finding,
  type Lab,
} from '../renderer.ts'
import { unknownHostError, errorsForUnknownHostsInList } from '../shared/unknown-name.ts'
import type { SysctlService } from './schema.ts'

/** Reports variables that quorate cannot set on the selected hosts. */
export function validateSysctlService(lab: Lab): readonly Finding[] {
  const { forwarding = [], values = {} } = serviceDefinition<SysctlService>(lab, 'sysctl') ?? {}
  const hosts = Object.values(lab.hosts)
  const validNames = [...builtinHostGroups, ...hosts.map(({ name }) => name), ...hosts.flatMap(({ tags }) => tags)]
  return [
    ...errorsForUnknownHostsInList(lab, forwarding, serviceLabPath('sysctl', 'forwarding')),
    ...unknownHostNames(lab, Object.keys(values)).map((name) =>
      unknownHostError(validNames, name, serviceLabPath('sysctl', 'values', name)),
    ),
    ...Object.entries(values).flatMap(([group, variables]) =>
      Object.keys(variables).flatMap((key) => unsettableVariableProblems(lab, group, key)),
    ),
  ]
}

function unsettableVariableProblems(lab: Lab, group: string, key: string): readonly Finding[] {
  const hosts = selectServiceHosts(lab, [group])
  const at = serviceLabPath('sysctl', 'values', group, key)
  const node = hosts.find(({ kind, platform }) => kind === 'node' && platform === 'proxmox')
  if (node !== undefined && key.startsWith('net.bridge.bridge-nf-')) {
    const message = `the Proxmox VE firewall manages ${key} on ${node.name} and would overwrite this value`
    return [
      keyErrorFinding('left-to-proxmox', at, message, 'remove it; the firewall needs the value 1 while it is enabled'),
    ]
  }
  const container = hosts.find(({ guest }) => guest?.type === 'lxc')
  if (container === undefined || key.startsWith('net.')) return []
  const message = `${key} cannot be set on ${container.name}, because containers use the value of their node`
  return [
    keyErrorFinding('not-in-a-container', at, message, 'set it for "nodes", or for individual nodes or VMs by name'),
  ]
}
