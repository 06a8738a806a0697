import { selectServiceHosts, serviceDefinition, type Host, type Lab, type PerHost } from '../renderer.ts'
import { unique } from '../shared/collections.ts'
import type { SshdService } from './schema.ts'

export type SshdSettings = {
  readonly kind: 'node' | 'guest'
  readonly ports: readonly number[]
  /** The listen addresses. If empty, sshd listens on all addresses. */
  readonly listen: readonly string[]
  /** The allowed users. If empty, all users may log in. */
  readonly users: readonly string[]
  readonly rootLogin: boolean
  readonly passwords: boolean
  readonly keys: Readonly<Record<string, readonly string[]>>
  /** Absent for Debian. */
  readonly isUbuntu?: true
}

export function sshdSettingsByHost(lab: Lab): PerHost<SshdSettings> {
  const service = serviceDefinition<SshdService>(lab, 'sshd')
  if (service === null) return {}
  return Object.fromEntries(
    selectServiceHosts(lab, service.hosts).map((host) => [host.name, buildSshdSettingsForHost(lab, service, host)]),
  )
}

export function buildSshdSettingsForHost(lab: Lab, service: SshdService, host: Host): SshdSettings {
  const { port, otherPorts = [] } = lab.management
  return {
    kind: host.kind,
    ports: unique([port, ...otherPorts, ...(isProxmoxNode(host) ? [22] : [])]),
    listen: (service.listen ?? []).flatMap((network) => host.addresses[network]?.addresses.map(({ ip }) => ip) ?? []),
    users: service.users ?? [],
    rootLogin: service.rootLogin ?? true,
    passwords: service.passwords ?? false,
    keys: service.keys ?? {},
    ...(host.guest?.os === 'ubuntu' ? { isUbuntu: true } : {}),
  }
}

/**
 * Proxmox VE nodes connect to each other as root on port 22 for migration, replication and web interface shells (DOMAIN
 * §12).
 */
export function isProxmoxNode({ kind, platform }: Host): boolean {
  return kind === 'node' && platform === 'proxmox'
}
