/** Settings of sshd that lock out the deployer, or the other nodes of a cluster. */
import type { Host, Lab } from '../renderer.ts'
import { allOf, firstOf, listenAddress, meansUser, type SshdLine } from './formats/sshd-lines.ts'
import { nodeToNodeLockOuts } from './node-to-node-ssh.ts'

export interface LockOut {
  readonly rule: string
  /** The line that does it. */
  readonly line: SshdLine
  /** What sshd does then, after "sshd on pve1". */
  readonly what: string
  readonly help: string
  /** Absent: error. */
  readonly severity?: 'warning'
  /** The network in which sshd has to listen as well. */
  readonly network?: string
}

/** `lines`: what holds for everybody on the host, in the order in which sshd reads it. */
export function sshdLockOuts(lab: Lab, host: Host, lines: readonly SshdLine[]): readonly LockOut[] {
  const ofDeployer = [...ports(lab, lines), ...addresses(lab, host, lines), ...users(lab, lines)]
  return ofDeployer.length > 0 ? ofDeployer : nodeToNodeLockOuts(lab, host, lines)
}

/** Port holds for what names no port of its own; where none is told, somebody else's file or the default of 22 decides. */
function ports({ management }: Lab, lines: readonly SshdLine[]): readonly LockOut[] {
  const own = allOf(lines, 'port').map(({ words: [word = ''] }) => Number(word))
  const listens = allOf(lines, 'listenaddress').map(({ words: [word = ''] }) => listenAddress(word).port)
  const numbers = listens.length === 0 ? own : listens.flatMap((port) => port ?? own)
  if (own.length === 0 && listens.some((port) => port === null)) return []
  const told = [...allOf(lines, 'port'), ...allOf(lines, 'listenaddress')]
  const first = told[0]
  const wanted = [management.port, ...(management.otherPorts ?? [])].filter((port) => !numbers.includes(port))
  if (first === undefined || numbers.length === 0 || wanted.length === 0) return []
  const what = `listens on port ${[...new Set(numbers)].join(', ')}, and quorate connects to port ${wanted.join(', ')} (management in lab.yaml)`
  const help = `add "Port ${wanted[0]}", or correct the port in lab.yaml; to change the port, list both in both places first`
  return [say('sshd-port', first, what, help)]
}

function addresses(lab: Lab, host: Host, lines: readonly SshdLine[]): readonly LockOut[] {
  const told = allOf(lines, 'listenaddress')
  const first = told[0]
  const own = waysTo(lab, host)
  const listens = told.map(({ words: [word = ''] }) => listenAddress(word).address)
  if (first === undefined || own.length === 0) return []
  const isOwn = (address: string) =>
    own.includes(address) || address === '0.0.0.0' || address === '::' || address === '*'
  if (listens.some(isOwn)) return []
  const what = `listens only on ${listens.join(', ')}, and quorate connects to ${own.join(', ')}`
  return [say('sshd-address', first, what, `add "ListenAddress ${own[0]}", or remove the line`)]
}

/** Addresses that the deployer comes to: a guest's are those that the node which carries it reaches. */
function waysTo(lab: Lab, { guest, addresses: attachments }: Host): readonly string[] {
  const networks =
    guest === null ? [lab.management.network] : Object.keys(lab.hosts[guest.node]?.addresses ?? {}).toSorted()
  return networks.flatMap((network) => attachments[network]?.addresses.map(({ ip }) => ip) ?? [])
}

function users({ management: { user } }: Lab, lines: readonly SshdLine[]): readonly LockOut[] {
  const root = firstOf(lines, 'permitrootlogin')
  const keys = firstOf(lines, 'pubkeyauthentication')
  const allowed = allOf(lines, 'allowusers')
  const denied = allOf(lines, 'denyusers').find(({ words }) =>
    words.some((word) => !word.includes('@') && meansUser(word, user)),
  )
  const isLeftOut = allowed.length > 0 && !allowed.some(({ words }) => words.some((word) => meansUser(word, user)))
  const refuses = `does not let ${user} log in, and quorate logs in as this user`
  return [
    ...(user === 'root' && root !== null && ['no', 'forced-commands-only'].includes(root.words[0] ?? '')
      ? [
          say(
            'sshd-user',
            root,
            refuses,
            'write "PermitRootLogin prohibit-password", or name another management.user in lab.yaml',
          ),
        ]
      : []),
    ...(isLeftOut ? [say('sshd-user', allowed[0] as SshdLine, refuses, `add ${user} to AllowUsers`)] : []),
    ...(denied === undefined ? [] : [say('sshd-user', denied, refuses, `remove ${user} from DenyUsers`)]),
    ...(keys?.words[0] === 'no'
      ? [say('sshd-key', keys, 'accepts no keys, and quorate logs in with a key', 'write "PubkeyAuthentication yes"')]
      : []),
  ]
}

function say(rule: string, line: SshdLine, what: string, help: string): LockOut {
  return { rule, line, what, help }
}
