/** quorate's real entry point, connected to the simulated hosts of the parent process. See signals.test.ts. */
import { once } from 'node:events'
import { connect } from 'node:net'
import { sshTransport, type HostTransport } from '../../scripts/cli/host-transport.ts'
import { wallClock, type Clock } from '../../scripts/lib/clock.ts'
import { createSshConnector } from '../../scripts/lib/ssh/connector.ts'
import { parseKnownHosts } from '../../scripts/lib/ssh/known-hosts.ts'
import { main } from '../../scripts/quorate.ts'
import { interceptMessages } from '../deployment/intercept-messages.ts'

export interface SimulatedHostAccess {
  readonly knownHosts: string
  readonly privateKey: string
  /** The loopback port of each address. */
  readonly ports: Readonly<Record<string, number>>
}

const { knownHosts, privateKey, ports } = JSON.parse(process.env['HOSTS'] ?? '') as SimulatedHostAccess

async function dial(address: string) {
  const socket = connect({ host: '127.0.0.1', port: ports[address]!, noDelay: true })
  await once(socket, 'connect')
  return socket
}

let isFirstConfirmation = true
const connectToHosts: HostTransport['connect'] = (routes) => {
  const access = { routes, knownHosts: parseKnownHosts(knownHosts), identity: { privateKey }, dial }
  // The first step stays in progress until the parent writes a line.
  const paused = interceptMessages(createSshConnector(access), async ({ verb }, send) => {
    if (verb === 'confirm' && isFirstConfirmation) {
      isFirstConfirmation = false
      process.stderr.write('paused\n')
      await once(process.stdin, 'data')
    }
    return await send()
  })
  return Promise.resolve(paused)
}

// The hosts' time runs faster, so the lease must be renewed more often.
const clock: Clock = { ...wallClock, after: (ms, callback) => wallClock.after(ms / 100, callback) }

Object.assign(sshTransport, { connect: connectToHosts, clock, findJumpHosts: () => Promise.resolve([]) })
await main()
process.stdout.write('', () => process.exit())
