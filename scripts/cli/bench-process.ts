/**
 * The child process that a benchmark times. It runs a complete `quorate deploy`, but maps the host addresses to local
 * ports.
 */
import { readFile } from 'node:fs/promises'
import { connect } from 'node:net'
import type { Duplex } from 'node:stream'
import { text } from 'node:stream/consumers'
import type { PerHost } from '../../renderers/renderer.ts'
import { adaptRenderingToTestDoubles } from '../lib/bench/adapt-to-test-doubles.ts'
import { createLoopbackConnector, type BenchmarkSshPortsAndKeys } from '../lib/bench/loopback-connector.ts'
import type { SshRoute } from '../lib/bundle/rendering.ts'
import { parseKnownHosts } from '../lib/ssh/known-hosts.ts'
import { wallClock } from '../lib/clock.ts'
import type { ExitCode } from '../lib/failure.ts'
import { createSshConnector } from '../lib/ssh/connector.ts'
import type { TerminalOutput } from './terminal.ts'
import { deployLab, wholeLabOptions } from './deploy-lab.ts'

/**
 * `part` is "deploy", "preview" for a run without --apply, or "simulated" for a deployment to simulated hosts. Reads the
 * hosts' connection details from standard input.
 */
export async function runBenchmarkSubprocess(part: string, lab: string, terminal: TerminalOutput): Promise<ExitCode> {
  const { ports, knownHosts, identity } = JSON.parse(await text(process.stdin)) as BenchmarkSshPortsAndKeys
  const privateKey = await readFile(identity, 'utf8')
  const isSimulated = part === 'simulated'
  const access = { knownHosts: parseKnownHosts(knownHosts), identity: { privateKey } }
  const createConnector = (routes: PerHost<SshRoute>) =>
    isSimulated
      ? createLoopbackConnector({ ...access, routes, dial: (_, port) => dialPort(port) }, ports)
      : createSshConnector({ ...access, routes, dial: (address) => dialPort(ports[address] ?? 0) })
  const overrides = { without: [], override: [], acceptOutage: [], adopt: false }
  const options = { lab, apply: part !== 'preview', json: true, ...wholeLabOptions, ...overrides }
  const transport = { connect: async (routes: PerHost<SshRoute>) => createConnector(routes), clock: wallClock }
  return await deployLab(options, terminal, transport, isSimulated ? adaptRenderingToTestDoubles : undefined)
}

function dialPort(port: number): Promise<Duplex> {
  return new Promise((resolve, reject) => {
    const socket = connect({ host: '127.0.0.1', port, noDelay: true })
    socket.once('connect', () => resolve(socket))
    socket.once('error', reject)
  })
}
