/** Detects sshd settings that lock out the deployer or the other cluster nodes. */
import type { Host, Lab } from '../renderer.ts'
import {
  sshdDirectivesWithKeyword,
  firstSshdDirective,
  parseSshdListenAddress,
  matchesSshdUserPattern,
  type SshdDirective,
} from './formats/parse-sshd-config.ts'
import { findNodeToNodeSshLockouts } from './node-to-node-ssh.ts'
import { chooseGuestAccess, listIpsInNetwork } from './network/attachments.ts'
import { findLoginUser } from './model/login-user.ts'
import type { SshdLockout } from './lockout-finding.ts'
import { unique } from './collections.ts'

/** `lines` are the host's global sshd directives, in the order in which sshd reads them. */
export function findSshdLockouts(lab: Lab, host: Host, lines: readonly SshdDirective[]): readonly SshdLockout[] {
  const deployerLockouts = [
    ...portLockouts(lab, lines),
    ...addressLockouts(lab, host, lines),
    ...userLockouts(findLoginUser(lab, host), lines),
  ]
  return deployerLockouts.length > 0 ? deployerLockouts : findNodeToNodeSshLockouts(lab, host, lines)
}

/**
 * The Port directive applies to each ListenAddress without its own port. If the lab's files set no port, sshd uses the
 * port from an unmanaged file, or else 22.
 */
function portLockouts({ management }: Lab, lines: readonly SshdDirective[]): readonly SshdLockout[] {
  const configuredPorts = sshdDirectivesWithKeyword(lines, 'port').map(({ words: [argument = ''] }) => Number(argument))
  const listens = sshdDirectivesWithKeyword(lines, 'listenaddress').map(
    ({ words: [argument = ''] }) => parseSshdListenAddress(argument).port,
  )
  const numbers = listens.length === 0 ? configuredPorts : listens.flatMap((port) => port ?? configuredPorts)
  if (configuredPorts.length === 0 && listens.some((port) => port === null)) return []
  const directives = [...sshdDirectivesWithKeyword(lines, 'port'), ...sshdDirectivesWithKeyword(lines, 'listenaddress')]
  const first = directives[0]
  const missingPorts = [management.port, ...(management.otherPorts ?? [])].filter((port) => !numbers.includes(port))
  if (first === undefined || numbers.length === 0 || missingPorts.length === 0) return []
  const what = `listens on port ${unique(numbers).join(', ')}, but quorate connects to port ${missingPorts.join(', ')} (management in lab.yaml)`
  const help = `add "Port ${missingPorts[0]}", or correct the port in lab.yaml; to change the port, first list the old and new ports in both files`
  return [lockout('sshd-port', first, what, help)]
}

function addressLockouts(lab: Lab, host: Host, lines: readonly SshdDirective[]): readonly SshdLockout[] {
  const directives = sshdDirectivesWithKeyword(lines, 'listenaddress')
  const first = directives[0]
  const reachable = managementAddresses(lab, host)
  const listens = directives.map(({ words: [argument = ''] }) => parseSshdListenAddress(argument).address)
  if (first === undefined || reachable.length === 0) return []
  const isReachable = (address: string) =>
    reachable.includes(address) ||
    (address === '0.0.0.0' && reachable[0] !== '::') ||
    address === '::' ||
    address === '*'
  if (listens.some(isReachable)) return []
  const what = `listens only on ${listens.join(', ')}, but quorate connects to ${reachable.join(', ')}`
  return [lockout('sshd-address', first, what, `add "ListenAddress ${reachable[0]}", or remove the line`)]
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
  const root = firstSshdDirective(lines, 'permitrootlogin')
  const keys = firstSshdDirective(lines, 'pubkeyauthentication')
  const allowed = sshdDirectivesWithKeyword(lines, 'allowusers')
  const denied = sshdDirectivesWithKeyword(lines, 'denyusers').find(({ words }) =>
    words.some((argument) => !argument.includes('@') && matchesSshdUserPattern(argument, user)),
  )
  const isNotAllowed =
    allowed.length > 0 && !allowed.some(({ words }) => words.some((argument) => matchesSshdUserPattern(argument, user)))
  const refusalMessage = `does not let ${user} log in, but quorate connects as that user`
  return [
    ...(user === 'root' && root !== null && ['no', 'forced-commands-only'].includes(root.words[0] ?? '')
      ? [
          lockout(
            'sshd-user',
            root,
            refusalMessage,
            'write "PermitRootLogin prohibit-password", or set a different management.user in lab.yaml',
          ),
        ]
      : []),
    ...(isNotAllowed
      ? [lockout('sshd-user', allowed[0] as SshdDirective, refusalMessage, `add ${user} to AllowUsers`)]
      : []),
    ...(denied === undefined ? [] : [lockout('sshd-user', denied, refusalMessage, `remove ${user} from DenyUsers`)]),
    ...(keys?.words[0] === 'no'
      ? [
          lockout(
            'sshd-key',
            keys,
            'does not allow public key authentication, which quorate uses to log in',
            'write "PubkeyAuthentication yes"',
          ),
        ]
      : []),
  ]
}

function lockout(rule: string, line: SshdDirective, effect: string, help: string): SshdLockout {
  return { rule, line, effect, help }
}
