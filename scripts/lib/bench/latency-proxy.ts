/** A TCP proxy on loopback that delays every message and counts round trips. */
import { connect, createServer, type AddressInfo, type Socket } from 'node:net'

export interface LatencyProxy {
  /** Port on 127.0.0.1. */
  readonly port: number
  /**
   * Round trips since the proxy started, over all connections. Client data sent within one round-trip time cannot
   * depend on a response, so it counts as the same round trip. With no delay, every chunk counts.
   */
  roundTrips(): number
  close(): Promise<void>
}

/** Forwards connections to a port on 127.0.0.1, adding `delayMs` to every message in each direction. */
export async function startLatencyProxy(targetPort: number, delayMs: number): Promise<LatencyProxy> {
  let tripCount = 0
  let last = -Infinity
  const sockets = new Set<Socket>()
  const server = createServer((client) => {
    const upstream = connect({ host: '127.0.0.1', port: targetPort, noDelay: true })
    client.setNoDelay(true)
    client.on('data', () => {
      const now = performance.now()
      if (now - last < 2 * delayMs) return
      last = now
      tripCount += 1
    })
    forward(client, upstream, delayMs)
    forward(upstream, client, delayMs)
    for (const socket of [client, upstream]) {
      sockets.add(socket)
      socket.on('close', () => sockets.delete(socket))
    }
  })
  await new Promise<void>((resolve) => server.listen(0, '127.0.0.1', resolve))
  return {
    port: (server.address() as AddressInfo).port,
    roundTrips: () => tripCount,
    close: () =>
      new Promise((resolve) => {
        server.close(() => resolve())
        for (const socket of sockets) socket.destroy()
      }),
  }
}

/** Data stays in order, because timers with the same delay fire in the order they were set. */
function forward(from: Socket, to: Socket, delayMs: number): void {
  const later = (work: () => void) => (delayMs === 0 ? work() : setTimeout(work, delayMs))
  from.on('data', (chunk: Buffer) => later(() => to.writable && to.write(chunk)))
  from.on('end', () => later(() => to.end()))
  from.on('close', () => later(() => to.destroy()))
  from.on('error', () => to.destroy())
}
