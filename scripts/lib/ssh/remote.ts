/** The interface to a connected host. */
import type { Duplex } from 'node:stream'
import type { SshEndpoint } from '../bundle/ssh-route.ts'
import { FailureError } from '../failure.ts'
import type { OrderedSshRoute } from './routes.ts'
import type { KnownHosts } from './known-hosts.ts'
import type { UserSshConfig } from './user-config.ts'

/**
 * Opens a new connection to a host. Throws a FailureError that says whether the host is unreachable, has an unknown or
 * changed host key, or refuses the login key.
 */
export type SshHostConnector = (host: string, route: OrderedSshRoute) => Promise<RemoteHostConnection>

export interface RemoteHostConnection {
  /** The endpoint that this connection uses. */
  readonly endpoint: SshEndpoint
  /**
   * Runs a command with standard input. Never waits longer than `ms` times the host's timeout factor, and rejects if
   * the connection is lost. If script fragments are given in `parts`, the command must start a shell, which reads the
   * fragments before `stdin`. That shell is reused for later calls and gets each fragment only once.
   */
  exec(command: string, stdin: string, ms: number, parts?: readonly ShellScriptFragment[]): Promise<RemoteCommandResult>
  /** Creates new files with mode 0600. Their folder must exist. */
  put(files: readonly SftpFileUpload[], ms: number): Promise<void>
  /** Starts SFTP ahead of the first `put`. */
  prepareUploads?(): void
  /** What the login shell printed before the first command, or empty. */
  greeting?(): string
  /** The public keys that may have been used for the login, in base64 as in authorized_keys. */
  keys(): Promise<readonly string[]>
  close(): void
}

/** Shell text that defines functions and variables. Fragments with the same name must have the same text. */
export interface ShellScriptFragment {
  readonly name: string
  /** Ends with a newline. */
  readonly text: string
}

export interface RemoteCommandResult {
  /** Null if the command was killed by a signal. */
  readonly exit: number | null
  readonly stdout: string
  readonly stderr: string
}

export interface SftpFileUpload {
  /** An absolute path, as the SFTP server sees it. */
  readonly path: string
  readonly content: Buffer
}

export interface SshConnectOptions {
  /** The routes of all hosts that may serve as jump hosts. */
  readonly routes: Readonly<Record<string, OrderedSshRoute>>
  readonly knownHosts: KnownHosts
  /** The only key for the lab's hosts, or the socket of an ssh-agent (empty if none). Passwords are not supported. */
  readonly identity: { readonly privateKey: string; readonly file?: string } | { readonly agent: string }
  /** The user's keys and jump hosts. Rehearsals and the demo never set this. */
  readonly userConfig?: UserSshConfig | null
  /** The socket of an ssh-agent for the user's jump hosts, if `identity` is a key. */
  readonly jumpAgent?: string | undefined
  /** Opens a byte stream to an address. Defaults to TCP. */
  readonly dial?: (address: string, port: number) => Promise<Duplex>
  /** The timeout factor of the host that is being connected to. It is taken from the host's route. */
  readonly timeoutFactor?: number
  /** The timeout for establishing a connection. */
  readonly connectMs?: number
  /** The keepalive interval. Three unanswered keepalives close the connection. */
  readonly keepaliveMs?: number
  /** Waits about `ms` before a retry after sshd has rejected a connection. */
  readonly pause?: (ms: number) => Promise<unknown>
}

/**
 * The command that starts a root shell which reads its script from stdin. Users other than root need a sudo rule for
 * exactly `/bin/sh -s`. Without one the shell runs unprivileged, and the host script reports that. A simulated host
 * needs no sudo, because its root is a folder that the user owns.
 */
export function rootShellCommand({ user }: { readonly user: string }): string {
  return user === 'root' ? 'sh -s' : `sh -c '${sudoScript}'`
}

/** The user's login shell parses this first. csh allows neither a line break nor "!" between single quotes. */
const sudoScript =
  'if [ -z "$QUORATE_ROOT" ] && sudo -n -l /bin/sh -s >/dev/null 2>&1; then exec sudo -n /bin/sh -s; else exec sh -s; fi'

/** The host did respond, so it must not be treated as down. The error's `next` field says how to regain access. */
export class UnusableHostError extends FailureError {}
