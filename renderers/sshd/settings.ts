/** Derives each host's settings from the lab, and renders them as a drop-in for sshd_config. */
import {
  isServiceHost,
  selectServiceHosts,
  serviceDefinition,
  runsProxmox,
  type Host,
  type Lab,
  type PerHost,
  type FileContent,
} from '../renderer.ts'
import { unique } from '../shared/collections.ts'
import { template } from '../shared/templates/template.ts'
import { listIpsInNetwork } from '../shared/network/attachments.ts'
import { authorizedKeysFolder, type SshKeysByUser } from '../shared/ssh-keys.ts'
import type { SshdService } from './schema.ts'
import conf from './sshd.conf.njk'

export type SshdSettings = {
  readonly kind: 'node' | 'guest'
  readonly ports: readonly number[]
  /** The listen addresses. If empty, sshd listens on all addresses. */
  readonly listen: readonly string[]
  /** The allowed users. If empty, all users may log in. */
  readonly users: readonly string[]
  readonly rootLogin: boolean
  readonly passwords: boolean
  /** The keys that this host accepts. Every user has at least one. */
  readonly keys: SshKeysByUser
  /** Absent for Debian. */
  readonly isUbuntu?: true
}

export function sshdSettingsByHost(lab: Lab): PerHost<SshdSettings> {
  const service = serviceDefinition<SshdService>(lab, 'sshd')
  if (service === null) return {}
  const hosts = selectServiceHosts(lab, service.hosts)
  return Object.fromEntries(hosts.map((host) => [host.name, buildSshdSettingsForHost(lab, service, host)]))
}

export function buildSshdSettingsForHost(lab: Lab, service: SshdService, host: Host): SshdSettings {
  const { port, otherPorts = [] } = lab.management
  return {
    kind: host.kind,
    // Proxmox VE nodes connect to each other as root on port 22 for migration, replication and web interface shells.
    ports: unique([port, ...otherPorts, ...(runsProxmox(host) ? [22] : [])]),
    listen: (service.listen ?? []).flatMap((network) => listIpsInNetwork(host, network)),
    users: service.users ?? [],
    rootLogin: service.rootLogin ?? true,
    passwords: service.passwords ?? false,
    keys: selectKeys(service, host),
    ...(host.guest?.os === 'ubuntu' ? { isUbuntu: true } : {}),
  }
}

function selectKeys({ keys = {} }: SshdService, host: Host): SshKeysByUser {
  const selected: [string, readonly string[]][] = []
  for (const [user, entries] of Object.entries(keys)) {
    const lines = entries.flatMap((entry) => {
      if (typeof entry === 'string') return [entry]
      return isServiceHost(host, entry.hosts) ? [entry.key] : []
    })
    if (lines.length > 0) selected.push([user, unique(lines)])
  }
  return Object.fromEntries(selected)
}

/** Sorts before the files of cloud-init and others, because sshd uses the first value it reads (sshd_config(5)). */
export const sshdDropInPath = '/etc/ssh/sshd_config.d/00-quorate.conf'

/** Renders the sshd drop-in for one host. */
export function renderSshdConfig({ ports, listen, users, rootLogin, passwords, keys }: SshdSettings): FileContent {
  return template(conf, {
    ports,
    listen,
    users,
    root: rootLogin ? 'prohibit-password' : 'no',
    passwords: passwords ? 'yes' : 'no',
    hasKeys: Object.keys(keys).length > 0,
    keysFolder: authorizedKeysFolder,
  })
}
