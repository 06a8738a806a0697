/** The sockets that services declare, so that `check` can find those that are open to the internet. */
import type { LabPath } from './lab.ts'

export interface Listener {
  /** What answers, such as "Prometheus". */
  readonly title: string
  readonly host: string
  /** "0.0.0.0" stands for all IPv4 addresses of the host, and "::" for all of its addresses. */
  readonly addresses: readonly string[]
  readonly protocol: 'tcp' | 'udp'
  readonly port: number
  /** The setting that makes the host listen. */
  readonly at: LabPath
}

/** A listener that passes its connections on, without authenticating the clients. */
export interface Relay extends Listener {
  /** The servers behind it, each as ADDRESS:PORT. */
  readonly targets: readonly string[]
}
