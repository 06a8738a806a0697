import type { HostTransport } from '../../scripts/cli/host-transport.ts'
import type { SshHostConnector } from '../../scripts/lib/ssh/remote.ts'
import { parseHostCall } from '../hosts/changing-calls.ts'

/** Runs `other` once: after a command has inspected the hosts, and before it takes the lease. */
export function runBeforeLease(connect: SshHostConnector, other: () => unknown): SshHostConnector {
  let done: Promise<unknown> | undefined
  return async (host, ...route) => {
    const remote = await connect(host, ...route)
    return {
      ...remote,
      async exec(command, stdin, ...rest) {
        if (parseHostCall(host, stdin).verb === 'lease') await (done ??= Promise.resolve(other()))
        return await remote.exec(command, stdin, ...rest)
      },
    }
  }
}

/** Like `runBeforeLease`, for a command that connects by itself. */
export function overtake(reach: HostTransport, other: () => unknown): HostTransport {
  return { ...reach, connect: async (...args) => runBeforeLease(await reach.connect(...args), other) }
}
