/** Connects to TCP ports, to show that an upgrade closes none of them. */
import { once } from 'node:events'
import { connect } from 'node:net'
import { setTimeout as sleep } from 'node:timers/promises'

/** `socket` is "ADDRESS:PORT". */
export async function isOpen(socket: string): Promise<boolean> {
  const { hostname, port } = new URL(`tcp://${socket}`)
  const connection = connect(Number(port), hostname)
  try {
    await once(connection, 'connect', { signal: AbortSignal.timeout(5000) })
    return true
  } catch {
    return false
  } finally {
    connection.destroy()
  }
}

/** Connects to the sockets every second while `run` runs, and returns those that failed at least once. */
export async function listInterrupted(sockets: readonly string[], run: () => Promise<unknown>): Promise<string[]> {
  const interrupted = new Set<string>()
  const finished = new AbortController()
  const watch = async (socket: string) => {
    for (; !finished.signal.aborted; await sleep(1000)) if (!(await isOpen(socket))) interrupted.add(socket)
  }

  await Promise.all([run().finally(() => finished.abort()), ...sockets.map(watch)])
  return [...interrupted]
}
