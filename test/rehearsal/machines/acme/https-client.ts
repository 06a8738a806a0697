/** A client that verifies the wiki's certificate. */
import { Agent, get } from 'node:https'
import { TLSSocket } from 'node:tls'

export interface HttpsTarget {
  readonly address: string
  readonly name: string
  /** The only trusted root, in PEM. */
  readonly root: string
}

/** Returns the serial number of the certificate. Rejects unless it is valid for the name and the status is 200. */
export function requestVerified({ address, name, root }: HttpsTarget, agent: Agent | false = false): Promise<string> {
  return new Promise((resolve, reject) => {
    const options = { host: address, servername: name, headers: { host: name }, ca: root, agent }
    get(options, (response) => {
      if (!(response.socket instanceof TLSSocket)) return reject(new Error('the connection does not use TLS'))
      const { serialNumber } = response.socket.getPeerCertificate()
      response.on('error', reject).resume()
      response.on('end', () =>
        response.statusCode === 200 ? resolve(serialNumber) : reject(new Error(`status ${response.statusCode}`)),
      )
    }).on('error', reject)
  })
}

/**
 * Sends requests to each target while `work` runs, both on new connections and on one that is kept alive. Returns the
 * errors, and the serial numbers that each target showed.
 */
export async function underLoad(targets: readonly HttpsTarget[], work: () => Promise<void>) {
  const errors: string[] = []
  const serials = targets.map(() => new Set<string>())
  const finished = new AbortController()
  const agents = targets.map(() => new Agent({ keepAlive: true, maxCachedSessions: 0 }))
  const clients = targets.flatMap((target, index) =>
    [agents[index], false as const].map(async (agent) => {
      while (!finished.signal.aborted) {
        await requestVerified(target, agent).then(
          (serial) => serials[index]?.add(serial),
          (error: unknown) => errors.push(`${target.address}: ${String(error)}`),
        )
      }
    }),
  )
  await work().finally(() => finished.abort())
  await Promise.all(clients)
  for (const agent of agents) agent.destroy()
  return { errors, serials: serials.map((seen) => [...seen]) }
}
