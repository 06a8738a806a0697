/** Detects sshd settings that lock out the deployer or the other cluster nodes. */
import { listNodes, serviceDefinition, type Host, type Lab } from '../renderer.ts'
import {
  sshdDirectivesWithKeyword,
  firstSshdDirective,
  matchesSshdUserPattern,
  listSshdArguments,
  listSshdListenAddresses,
  type SshdDirective,
} from './formats/parse-sshd-config.ts'
import { chooseGuestAccess, listIpsInNetwork } from './network/attachments.ts'
import { findLoginUser } from './model/login-user.ts'
import { unique } from './collections.ts'
import { runsProxmox } from './model/lab.ts'
import { ipFamily } from './network/subnet.ts'

export interface SshdLockout {
  readonly rule: string
  /** The line that causes the lockout. */
  readonly line: SshdDirective
  /** Describes the effect. It completes a sentence that starts with "sshd on pve1". */
  readonly effect: string
  readonly help: string
  /** Defaults to error. */
  readonly severity?: 'warning'
  /** An additional network in which sshd must listen. */
  readonly network?: string
}

/** `lines` are the host's global sshd directives, in the order in which sshd reads them. */
export function findSshdLockouts(lab: Lab, host: Host, lines: readonly SshdDirective[]): readonly SshdLockout[] {
  const deployerLockouts = [
    ...portLockouts(lab, lines),
    ...addressLockouts(lab, host, lines),
    ...userLockouts(findLoginUser(lab, host), lines),
  ]
  return deployerLockouts.length > 0 ? deployerLockouts : nodeToNodeLockouts(lab, host, lines)
}

/**
 * The Port directive applies to each ListenAddress without its own port. If the lab's files set no port, sshd uses the
 * port from an unmanaged file, or else 22.
 */
function portLockouts({ management }: Lab, lines: readonly SshdDirective[]): readonly SshdLockout[] {
  const line = firstSshdDirective(lines, 'port') ?? firstSshdDirective(lines, 'listenaddress')
  const ports = listSshdArguments(lines, 'port').map(Number)
  const listens = listSshdListenAddresses(lines)
  if (line === null || (ports.length === 0 && listens.some(({ port }) => port === null))) return []
  const open = listens.length === 0 ? ports : listens.flatMap(({ port }) => port ?? ports)
  const missing = [management.port, ...(management.otherPorts ?? [])].filter((port) => !open.includes(port))
  if (missing.length === 0) return []
  const effect = `listens on port ${unique(open).join(', ')}, but quorate connects to port ${missing.join(', ')} (management in lab.yaml)`
  const help = `add "Port ${missing[0]}", or correct the port in lab.yaml; to change the port, first list the old and new ports in both files`
  return [{ rule: 'sshd-port', line, effect, help }]
}

function addressLockouts(lab: Lab, host: Host, lines: readonly SshdDirective[]): readonly SshdLockout[] {
  const line = firstSshdDirective(lines, 'listenaddress')
  const reachable = managementAddresses(lab, host)
  if (line === null || reachable.length === 0) return []
  const listens = listSshdListenAddresses(lines).map(({ address }) => address)
  const wildcards = reachable[0] === '::' ? ['*', '::'] : ['*', '::', '0.0.0.0']
  if (listens.some((address) => reachable.includes(address) || wildcards.includes(address))) return []
  const effect = `listens only on ${listens.join(', ')}, but quorate connects to ${reachable.join(', ')}`
  return [{ rule: 'sshd-address', line, effect, help: `add "ListenAddress ${reachable[0]}", or remove the line` }]
}

/**
 * Returns the addresses that the deployer connects to. For a guest that is reached at an unknown DHCP address or a
 * link-local one, sshd has to listen on all addresses.
 */
function managementAddresses(lab: Lab, host: Host): readonly string[] {
  const { kind, networks } =
    host.guest === null ? { kind: 'direct', networks: [lab.management.network] } : chooseGuestAccess(lab, host)
  if (kind === 'link') return ['::']
  if (networks.length === 0 && kind !== 'direct') return ['0.0.0.0']
  return networks.flatMap((network) => listIpsInNetwork(host, network))
}

function userLockouts(user: string, lines: readonly SshdDirective[]): readonly SshdLockout[] {
  const lockouts: SshdLockout[] = []
  const refusal = `does not let ${user} log in, but quorate connects as that user`
  const add = (line: SshdDirective, help: string) => lockouts.push({ rule: 'sshd-user', line, effect: refusal, help })
  const matches = (pattern: string) => matchesSshdUserPattern(pattern, user)

  const root = firstSshdDirective(lines, 'permitrootlogin')
  if (user === 'root' && root !== null && ['no', 'forced-commands-only'].includes(root.words[0] ?? ''))
    add(root, 'write "PermitRootLogin prohibit-password", or set a different management.user in lab.yaml')

  const allowed = sshdDirectivesWithKeyword(lines, 'allowusers')
  if (allowed[0] !== undefined && !allowed.some(({ words }) => words.some(matches)))
    add(allowed[0], `add ${user} to AllowUsers`)

  const matchesAnywhere = (pattern: string) => !pattern.includes('@') && matches(pattern)
  const denied = sshdDirectivesWithKeyword(lines, 'denyusers').find(({ words }) => words.some(matchesAnywhere))
  if (denied !== undefined) add(denied, `remove ${user} from DenyUsers`)

  const keys = firstSshdDirective(lines, 'pubkeyauthentication')
  if (keys?.words[0] === 'no') {
    const effect = 'does not allow public key authentication, which quorate uses to log in'
    lockouts.push({ rule: 'sshd-key', line: keys, effect, help: 'write "PubkeyAuthentication yes"' })
  }
  return lockouts
}

/**
 * Proxmox VE nodes log in to each other as root on port 22, for migration, replication and the API (pve-cluster 9.1.6,
 * SSHInfo.pm).
 */
function nodeToNodeLockouts(lab: Lab, host: Host, lines: readonly SshdDirective[]): readonly SshdLockout[] {
  const nodes = listNodes(lab).filter(runsProxmox)
  const line = firstSshdDirective(lines, 'listenaddress') ?? firstSshdDirective(lines, 'port')
  if (line === null || nodes.length < 2 || !nodes.includes(host)) return []
  const ports = listSshdArguments(lines, 'port')
  const hasPort22 = ports.length === 0 || ports.includes('22')
  const listens = listSshdListenAddresses(lines)
  if (listens.length === 0 && hasPort22) return []
  const onPort22 = listens.filter(({ port }) => (port === null ? hasPort22 : port === 22))
  const consequence = 'so migration and replication would fail'
  if (onPort22.length === 0) {
    const effect = `does not listen on port 22, which Proxmox VE uses between its nodes, ${consequence}`
    // Only a warning, because root's ssh_config may set the other port.
    return [{ rule: 'sshd-between-nodes', severity: 'warning', line, effect, help: 'add "Port 22"' }]
  }
  const lockouts: SshdLockout[] = []
  for (const [network, reason] of nodeToNodeNetworks(lab)) {
    const [ip] = listIpsInNetwork(host, network)
    if (ip === undefined) continue
    if (onPort22.some(({ address }) => [ip, '*', ipFamily(ip) === 6 ? '::' : '0.0.0.0'].includes(address))) continue
    const effect = `does not listen on ${ip} in "${network}", where the other nodes connect because ${reason}, ${consequence}`
    lockouts.push({ rule: 'sshd-between-nodes', line, effect, help: `add "ListenAddress ${ip}"`, network })
  }
  return lockouts
}

type MigrationDefinition = { readonly datacenter?: { readonly migration?: { readonly network: string } } }

/** Returns the networks in which other nodes connect to a node, each with the setting that selects it. */
function nodeToNodeNetworks(lab: Lab): readonly (readonly [network: string, why: string])[] {
  const networks: [string, string][] = []
  const named = serviceDefinition<{ readonly network: string }>(lab, 'hosts')?.network
  if (named !== undefined) networks.push([named, 'services/hosts.yaml maps the node name to this address'])
  const migration = serviceDefinition<MigrationDefinition>(lab, 'proxmox')?.datacenter?.migration?.network
  if (migration !== undefined) networks.push([migration, 'that is the migration network in services/proxmox.yaml'])
  return networks
}
