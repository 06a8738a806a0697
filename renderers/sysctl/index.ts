/** Sets kernel variables with a sysctl.d file that is read last at boot. */
import {
  hostLabPath,
  serviceLabPath,
  selectServiceHosts,
  serviceDefinition,
  unknownHostNames,
  isHostSelected,
  runsProxmox,
  type PartActivation,
  type HostEffect,
  type NextBootChange,
  type Part,
  type Renderer,
  type RollbackScope,
  type Finding,
  type Lab,
  type Host,
  type PerHost,
} from '../renderer.ts'
import { template } from '../shared/templates/template.ts'
import { findIrreversibleSysctls } from '../shared/units/infer-rollback.ts'
import { definePart, defineFile, defineProbe } from '../shared/model/defaults.ts'
import { layers } from '../shared/model/part.ts'
import { unknownHostError, unknownHostErrors, listHostAndGroupNames } from '../shared/unknown-name.ts'
import { collectFindings, type Reporter } from '../shared/model/findings.ts'
import schema from './schema.json' with { type: 'json' }
import conf from './sysctl.conf.njk'
import type { SysctlService } from './schema.ts'

export type SysctlSettings = {
  readonly kind: 'node' | 'guest'
  /** In file order. */
  readonly variables: readonly { readonly key: string; readonly value: string }[]
}

export const sysctl: Renderer<SysctlSettings> = {
  service: 'sysctl',
  version: 1,
  schema,
  problems: validateSysctlService,
  settings: sysctlSettingsByHost,
  parts: (host, hostSettings) => [sysctlPart(host, hostSettings)],
  groups: () => [],
  transition: () => ({ kind: 'rolling' }),
  rollback,
  routing: () => ({ service: { forwarding: ['nodes'] } }),
}

/** Reports variables that quorate cannot set on the selected hosts. */
function validateSysctlService(lab: Lab): readonly Finding[] {
  const { forwarding = [], values = {} } = serviceDefinition<SysctlService>(lab, 'sysctl') ?? {}
  return collectFindings(serviceLabPath('sysctl', 'values'), (report) => {
    report.add(unknownHostErrors(lab, forwarding, serviceLabPath('sysctl', 'forwarding')))
    for (const name of unknownHostNames(lab, Object.keys(values)))
      report.add([unknownHostError(listHostAndGroupNames(lab), name, report.at(name).location)])
    for (const [group, variables] of Object.entries(values))
      for (const key of Object.keys(variables))
        checkSettable(report.at(group, key), selectServiceHosts(lab, [group]), key)
  })
}

function checkSettable(report: Reporter, hosts: readonly Host[], key: string): void {
  const node = hosts.find(runsProxmox)
  const container = hosts.find(({ guest }) => guest?.type === 'lxc')
  if (node !== undefined && key.startsWith('net.bridge.bridge-nf-')) {
    const message = `the Proxmox VE firewall manages ${key} on ${node.name} and would overwrite this value`
    report.keyError('left-to-proxmox', message, 'remove it; the firewall needs the value 1 while it is enabled')
  } else if (container !== undefined && !key.startsWith('net.')) {
    const message = `${key} cannot be set on ${container.name}, because containers use the value of their node`
    report.keyError('not-in-a-container', message, 'set it for "nodes", or for individual nodes or VMs by name')
  }
}

/** Returns settings only for hosts that have at least one variable. */
function sysctlSettingsByHost(lab: Lab): PerHost<SysctlSettings> {
  const service = serviceDefinition<SysctlService>(lab, 'sysctl') ?? {}
  const groups = Object.keys(service.values ?? {})
  const hosts = selectServiceHosts(lab, [...groups, ...(service.forwarding ?? [])])
  return Object.fromEntries(
    hosts.map((host) => [host.name, { kind: host.kind, variables: hostVariables(service, host) }]),
  )
}

/**
 * ip_forward comes first, because changing it resets other interface variables to their defaults (ip-sysctl.rst). The
 * reverse path filter is loose, because with several routes between hosts a reply may take a different route than the
 * request.
 */
const forwardingVariables = {
  'net.ipv4.ip_forward': 1,
  'net.ipv6.conf.all.forwarding': 1,
  'net.ipv4.conf.all.rp_filter': 2,
} as const

function hostVariables({ forwarding: forwardingHosts = [], values = {} }: SysctlService, host: Host) {
  const groups = ['all', `${host.kind}s`, ...host.tags.toSorted(), host.name]
  const configured: Record<string, string | number> = Object.assign({}, ...groups.map((group) => values[group] ?? {}))
  const first: Record<string, string | number> = isHostSelected(host, forwardingHosts) ? { ...forwardingVariables } : {}
  const rest = Object.keys(configured)
    .filter((key) => !Object.hasOwn(first, key))
    .toSorted((a, b) => Number(b === 'net.ipv4.ip_forward') - Number(a === 'net.ipv4.ip_forward') || (a < b ? -1 : 1))
  return [...Object.keys(first), ...rest].map((key) => ({ key, value: String(configured[key] ?? first[key]) }))
}

/** The last value wins (sysctl.d(5)), so this name sorts after Debian's last file, 99-sysctl.conf. */
const path = '/etc/sysctl.d/zz-quorate.conf'

function sysctlPart(host: string, { kind, variables }: SysctlSettings): Part {
  const keys = variables.map(({ key }) => key)
  const text = template(conf, { variables })
  const from = [serviceLabPath('sysctl'), hostLabPath({ name: host, kind })]
  return definePart({
    id: 'sysctl',
    // A wrong filter or forwarding setting can lock the deployer out.
    layer: layers.access,
    // A host that forwards packets may be the only route to other hosts. Without this file, it would stop
    // forwarding at its next boot.
    files: [defineFile({ path, text, from, onChange: applyVariables(keys), stays: 'unless-taken-out' })],
    // After the file is removed, the kernel keeps the values until the next boot, unless another file sets them.
    onRemove: applyVariables(keys),
    needs: { packages: { procps: '/usr/sbin/sysctl' }, directories: ['/etc/sysctl.d'] },
    // Both the boot process and `sysctl --system` skip an unknown variable without an error.
    check: [defineProbe({ title: `the kernel knows ${keys.join(', ')}`, run: ['sysctl', '-n', ...keys] })],
    probe: variables.map(({ key, value }) =>
      defineProbe({
        title: `${key} is ${value}, and /etc/sysctl.conf does not say otherwise`,
        run: ['sysctl', '-n', key],
        stdout: `^${value.replaceAll(/[.|]/g, String.raw`\$&`).replaceAll(' ', String.raw`\s+`)}$`,
      }),
    ),
  })
}

/**
 * Reloads only the given variables. They are read from all sysctl files, as at boot, so this also works after quorate's
 * file is removed. systemd-sysctl.service is not restarted, because that would also reset variables that other
 * programs, such as the Proxmox firewall, have set since boot. sysctl matches the pattern against the lines of the
 * files (procps 4.0.2, measured).
 */
function applyVariables(keys: readonly string[]): HostEffect {
  const run = ['sysctl', `--pattern=^(${keys.join('|')})[ =]`, '--system']
  return { acts: [{ run }], interrupts: [], maxSeconds: 0 }
}

/** A rollback must account for disable_ipv6, because setting that variable also removes addresses and routes. */
function rollback(activation: PartActivation<SysctlSettings>): RollbackScope {
  const irreversible = findIrreversibleSysctls(activation.files)
  return { state: ['network', 'sysctl'], irreversible, nextBoot: describeRemovedVariables(activation) }
}

/** The kernel keeps the value of a variable that is removed from the file. */
function describeRemovedVariables({ files, before, after }: PartActivation<SysctlSettings>): readonly NextBootChange[] {
  const kept = new Set(after?.variables.map(({ key }) => key))
  const removed = (before?.variables ?? []).map(({ key }) => key).filter((key) => !kept.has(key))
  if (removed.length === 0 || files.every(({ stays }) => stays === true)) return []
  return [{ subject: path, what: `Removing ${removed.join(', ')} from ${path}` }]
}
