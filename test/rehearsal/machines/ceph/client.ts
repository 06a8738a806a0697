/** Runs client.py in a network namespace of its own, on the same switch as the nodes' public Ceph network. */
import { spawn } from 'node:child_process'
import { once } from 'node:events'
import { readFileSync } from 'node:fs'
import { join } from 'node:path'
import { createInterface } from 'node:readline'
import { simulatedWanNetnsName } from '../../../../scripts/lib/rehearsal/machines/network-commands.ts'
import { waitInRehearsal } from '../../../../scripts/lib/rehearsal/machines/wait.ts'
import { runProcessOrThrow } from '../../../../scripts/lib/rehearsal/run-process.ts'

export interface RadosClientOptions {
  /** A root file system with python3-rados. It is not written to. */
  readonly image: string
  /** The index of the switch, and the client's address there with its prefix length. */
  readonly segment: number
  readonly address: string
  readonly monitors: string
  readonly key: string
  readonly pool: string
}

export interface RadosClientResult {
  readonly written: number
  /** The numbers of the acknowledged objects that were missing or wrong in any read. */
  readonly lost: readonly number[]
}

const namespace = 'rados.'

/** Resolves after the first write. */
export async function startRadosClient({ image, segment, address, ...settings }: RadosClientOptions) {
  const commands = [
    `netns add ${namespace}`,
    `-n ${simulatedWanNetnsName} link add rados type veth peer name eth0 netns ${namespace}`,
    `-n ${simulatedWanNetnsName} link set rados master s${segment} up`,
    `-n ${namespace} addr add ${address} dev eth0`,
    `-n ${namespace} link set eth0 up`,
  ]
  for (const command of commands) await runProcessOrThrow(['ip', ...command.split(' ')])
  const script = readFileSync(join(import.meta.dirname, 'client.py'), 'utf8')
  const child = spawn('ip', ['netns', 'exec', namespace, 'chroot', image, '/usr/bin/python3', '-B', '-c', script], {
    stdio: ['pipe', 'pipe', 'inherit'],
  })
  child.stdin.write(`${JSON.stringify(settings)}\n`)
  const closed = once(child, 'close')
  const durations: number[] = []
  let result: RadosClientResult | null = null
  createInterface({ input: child.stdout }).on('line', (line) => {
    const message = JSON.parse(line) as RadosClientResult | { readonly seconds: number }
    if ('seconds' in message) durations.push(message.seconds)
    else result = message
  })
  const waitForWrites = (count: number) => {
    const wanted = durations.length + count
    return waitInRehearsal('the librados client to write', 120_000, () => Promise.resolve(durations.length >= wanted))
  }
  await waitForWrites(1)
  return {
    /** Returns the longest time, in seconds, that one write and one read took while `action` ran. */
    async measureLongestStall(action: () => Promise<unknown>): Promise<number> {
      const first = durations.length
      await action()
      // Enough writes to reach every placement group, so that a stall that is still going on is counted.
      await waitForWrites(100)
      return Math.max(...durations.slice(first))
    },
    /** Reads every object again over a new connection. */
    async stop(): Promise<RadosClientResult> {
      child.stdin.end()
      await closed
      if (result === null) throw new Error('the librados client failed')
      return result
    },
  }
}
