/** The carriers side by side, both in user space. Nodes have WireGuard in their kernel, so no advice on speed follows from it. */
import script from './carriers.sh'
import { runProgram } from './run-program.ts'

/** Mbit/s by name; null where this machine lacks the programs, or namespaces. */
export async function userSpaceCarriers(): Promise<Readonly<Record<string, number>> | null> {
  const words = ['-rnmp', '--fork', '--mount-proc', '--kill-child', 'sh', '-c', script.text, 'sh', process.execPath]
  const said = await runProgram('unshare', words).catch(() => null)
  return said === null
    ? null
    : Object.fromEntries([...said.matchAll(/^(\S+) (\d+)$/gm)].map(([, name = '', speed]) => [name, Number(speed)]))
}
