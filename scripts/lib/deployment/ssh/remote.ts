/** A host, once it was reached. */
import type { Duplex } from 'node:stream'
import type { Route } from './addresses.ts'
import type { Entry } from '../../bundle/entry.ts'
import type { KnownHosts } from './known-hosts.ts'

/** Opens a new connection to a host. Throws a FailureError that says whether it is away, unknown, changed or refuses the key. */
export type Connect = (host: string, way: Route) => Promise<Remote>

export interface Remote {
  /** By which it was reached. */
  readonly entry: Entry
  /**
   * Runs a command with standard input. Never waits longer than `ms`; rejects when the connection is lost.
   * With `parts`, the command must start a shell, which reads them before `stdin`. That shell is reused for later calls, and gets each part only once.
   */
  exec(command: string, stdin: string, ms: number, parts?: readonly ScriptPart[]): Promise<Ran>
  /** Writes files that did not exist, mode 0600; the folder has to be there. */
  put(files: readonly Upload[], ms: number): Promise<void>
  /** Begins what the first `put` would begin with. */
  expectFiles?(): void
  /** The public keys that may have let us in, in base64, as a line of authorized_keys holds them. */
  keys(): Promise<readonly string[]>
  close(): void
}

/** Shell text that defines functions and variables. Parts with the same name must have the same text. */
export interface ScriptPart {
  readonly name: string
  /** Ends with a newline. */
  readonly text: string
}

export interface Ran {
  /** Null where a signal ended it. */
  readonly exit: number | null
  readonly stdout: string
  readonly stderr: string
}

export interface Upload {
  /** Absolute, as SFTP sees it. */
  readonly path: string
  readonly content: Buffer
}

export interface ConnectOptions {
  /** Of every host that may be jumped through. */
  readonly ways: Readonly<Record<string, Route>>
  readonly knownHosts: KnownHosts
  /** A private key's text, or the socket of an ssh-agent. Passwords are not supported. */
  readonly identity: { readonly privateKey: string } | { readonly agent: string }
  /** Opens a byte stream to an address; TCP where it is not given. */
  readonly dial?: (address: string, port: number) => Promise<Duplex>
  /** Until a connection is ready. Milliseconds. */
  readonly connectMs?: number
  /** Between keepalives; three that are not answered end the connection. Milliseconds. */
  readonly keepaliveMs?: number
  /** Waits for about so many milliseconds before a further try where sshd turns somebody away. */
  readonly pause?: (ms: number) => Promise<unknown>
}
