/** Pings an address continuously from a network namespace. */
import { spawn } from 'node:child_process'
import type { AvailabilitySample } from './series.ts'

export interface PingSampler {
  /** Stops pinging and returns the samples. */
  stop(): Promise<readonly AvailabilitySample[]>
}

export const pingIntervalMs = 100

/** A null `namespace` means the namespace of this process. */
export function startPingSampler(namespace: string | null, address: string): PingSampler {
  const prefix = namespace === null ? [] : ['ip', 'netns', 'exec', namespace]
  const [program = '', ...args]: readonly string[] = [
    ...prefix,
    'ping',
    '-n',
    '-D',
    '-i',
    String(pingIntervalMs / 1000),
    address,
  ]
  const started = Date.now()
  const child = spawn(program, args, { stdio: ['ignore', 'pipe', 'ignore'] })
  const output: Buffer[] = []
  child.stdout.on('data', (chunk: Buffer) => output.push(chunk))
  const exited = new Promise<void>((resolve) => {
    child.once('close', () => resolve())
    child.once('error', () => resolve())
  })
  return {
    async stop() {
      child.kill('SIGINT')
      await exited
      return parsePingSamples(Buffer.concat(output).toString(), started)
    },
  }
}

/**
 * Parses the output of iputils `ping -D`. Each reply has a timestamp and a round-trip time, and a missing sequence
 * number is a lost packet.
 */
export function parsePingSamples(text: string, started: number): readonly AvailabilitySample[] {
  const replies = new Map<number, number>()
  for (const [, seconds, sequence, roundTripMs] of text.matchAll(
    /^\[(\d+\.\d+)\] \d+ bytes from .*icmp_seq=(\d+) .*time=([\d.]+) ms$/gm,
  )) {
    replies.set(Number(sequence), Number(seconds) * 1000 - Number(roundTripMs))
  }
  const sent = Number(/^(\d+) packets transmitted/m.exec(text)?.[1] ?? Math.max(0, ...replies.keys()))
  const samples: AvailabilitySample[] = []
  let last = started - pingIntervalMs
  for (let sequence = 1; sequence <= sent; sequence += 1) {
    const sentAt = replies.get(sequence)
    last = sentAt ?? last + pingIntervalMs
    samples.push({ at: last, isUp: sentAt !== undefined })
  }
  return samples
}
