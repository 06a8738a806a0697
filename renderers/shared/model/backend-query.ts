/** How a deployment asks a proxy which of its backends have a working server. */

export interface BackendQuery {
  /** Changes nothing, and prints one line for each of the proxy's findings: BACKEND SERVER STATE. */
  readonly run: readonly string[]
  /** Receives all states that `run` has printed for one server. */
  assessServer(states: readonly string[]): ServerHealth
  /** How long the proxy may take to notice that a server has failed. */
  readonly lagSeconds: number
  readonly backends: readonly ProxyBackend[]
  /** Where to look if a backend has no working server. */
  readonly advice: string
}

export interface ProxyBackend {
  readonly name: string
  /** Names the requests that it receives. They identify a backend that was renamed. */
  readonly routes: readonly string[]
  /** Address and port by server. */
  readonly servers: Readonly<Record<string, string>>
  /** Absent if a server only has to accept a connection. */
  readonly check?: BackendCheck
}

export interface BackendCheck {
  /** Changes if the proxy expects something else of the servers. */
  readonly id: string
  /** How much longer than `lagSeconds` it takes to notice a server that accepts the connection, but does not answer. */
  readonly answerSeconds: number
}

export interface ServerHealth {
  /** "unknown" until the server's first check has ended. */
  readonly state: 'up' | 'down' | 'unknown'
  readonly detail: string
}
