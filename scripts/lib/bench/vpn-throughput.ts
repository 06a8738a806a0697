/**
 * Compares the throughput of tinc and WireGuard, both running in user space. Real nodes use WireGuard in the kernel, so
 * the results do not predict real speeds.
 */
import script from './carriers.sh'
import { runBenchProgram } from './programs.ts'

/** Returns Mbit/s by program name, or null if this machine lacks the programs or namespace support. */
export async function measureVpnThroughput(): Promise<Readonly<Record<string, number>> | null> {
  const args = ['-rnmp', '--fork', '--mount-proc', '--kill-child', 'sh', '-c', script.text, 'sh', process.execPath]
  const output = await runBenchProgram('unshare', args).catch(() => null)
  if (output === null) return null
  return Object.fromEntries(
    [...output.matchAll(/^(\S+) (\d+)$/gm)].map(([, name = '', speed]) => [name, Number(speed)]),
  )
}
