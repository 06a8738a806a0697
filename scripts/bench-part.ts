/**
 * The child process that a benchmark times. It runs a complete `quorate deploy`, but maps the host addresses to local
 * ports.
 */
import { readFile } from 'node:fs/promises'
import { connect } from 'node:net'
import type { Duplex } from 'node:stream'
import { text } from 'node:stream/consumers'
import { runDeployCommand } from './deploy.ts'
import type { BenchmarkSshPortsAndKeys } from './lib/bench/environment.ts'
import { parseKnownHosts } from './lib/deployment/ssh/known-hosts.ts'
import { wallClock } from './lib/deployment/wall-clock.ts'
import type { ExitCode } from './lib/failure.ts'
import type { TerminalOutput } from './cli/terminal.ts'
import { createSshConnector } from './lib/deployment/ssh/connector.ts'

/**
 * `part` is "deploy", or "preview" for a run without --apply. Reads the hosts' connection details from standard input.
 */
export async function runBenchmarkSubprocess(
  { part, lab }: { readonly part: string; readonly lab: string },
  terminal: TerminalOutput,
): Promise<ExitCode> {
  const { ports, knownHosts, identity } = JSON.parse(await text(process.stdin)) as BenchmarkSshPortsAndKeys
  const privateKey = await readFile(identity, 'utf8')
  const defaults = {
    only: [],
    cells: [],
    without: [],
    override: [],
    artifacts: [],
    acceptOutage: [],
    acceptKey: [],
    adopt: false,
    keep: false,
  }
  return await runDeployCommand({ lab, apply: part === 'deploy', json: true, ...defaults }, terminal, {
    connect: (ways) =>
      Promise.resolve(
        createSshConnector({
          routes: ways,
          knownHosts: parseKnownHosts(knownHosts),
          identity: { privateKey },
          dial: (address) => dialPort(ports[address] ?? 0),
        }),
      ),
    clock: wallClock,
  })
}

function dialPort(port: number): Promise<Duplex> {
  return new Promise((resolve, reject) => {
    const socket = connect({ host: '127.0.0.1', port, noDelay: true })
    socket.once('connect', () => resolve(socket))
    socket.once('error', reject)
  })
}
