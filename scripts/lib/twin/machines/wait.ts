/** Waits for machines to boot. Each function throws a FailureError (exit 4) after `ms` milliseconds. */
import { connect } from 'node:net'
import { setTimeout as sleep } from 'node:timers/promises'
import { FailureError } from '../../failure.ts'
import type { Machine } from './machine.ts'

/** sshd starts long before the daemons of Proxmox VE. */
export async function untilBooted(machine: Machine, ms: number): Promise<void> {
  await untilTrue(`the end of the boot of ${machine.name}`, ms, async () => {
    const { stdout } = await machine.exec(['timeout', '5', 'systemctl', 'is-system-running', '--wait'])
    return /^(running|degraded)/.test(stdout)
  })
}

export async function untilSshAnswers(
  name: string,
  addresses: readonly string[],
  port: number,
  ms: number,
): Promise<void> {
  const tryOne = (address: string) =>
    new Promise<boolean>((resolve) => {
      const socket = connect({ host: address, port, timeout: 1000 })
      const end = (well: boolean) => {
        socket.destroy()
        resolve(well)
      }
      socket.once('data', () => end(true))
      socket.once('error', () => end(false))
      socket.once('timeout', () => end(false))
    })
  await untilTrue(`sshd of ${name}`, ms, async () => (await Promise.all(addresses.map(tryOne))).includes(true))
}

export async function untilTrue(what: string, ms: number, ask: () => Promise<boolean>): Promise<void> {
  const until = performance.now() + ms
  while (!(await ask())) {
    if (performance.now() > until) {
      throw new FailureError(
        {
          code: 'rehearsal-setup-failed',
          what: `${what} has not appeared after ${ms / 1000} s`,
          where: 'twin',
          now: 'no real host was touched',
          next: 'look around with --keep',
        },
        4,
      )
    }
    await sleep(100)
  }
}
