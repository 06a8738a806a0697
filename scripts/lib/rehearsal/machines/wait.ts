/** Waits for machines to boot. Each wait throws a FailureError (exit 4) after `ms` milliseconds. */
import { connect, type TcpNetConnectOpts } from 'node:net'
import { setTimeout as sleep } from 'node:timers/promises'
import { failed } from '../../failure.ts'
import type { SshRoute } from '../../bundle/rendering.ts'
import type { RehearsalMachine } from './machine.ts'

/** Waits for systemd to finish booting, because sshd starts long before the Proxmox VE daemons. */
export async function waitForMachineBoot(machine: RehearsalMachine, ms: number): Promise<void> {
  await waitInRehearsal(`${machine.name} to finish booting`, ms, async () => {
    const { stdout } = await machine.exec(['timeout', '5', 'systemctl', 'is-system-running', '--wait'])
    return /^(running|degraded)/.test(stdout)
  })
}

export async function waitForSshBanner(name: string, route: SshRoute | undefined, ms: number): Promise<void> {
  const { addresses = [], port = 22 } = route ?? {}
  await waitInRehearsal(`sshd on ${name}`, ms, async () => {
    const answers = await Promise.all(addresses.map((host) => probeTcpPort({ host, port, timeout: 1000 }, 'data')))
    return answers.includes(true)
  })
}

/** Connects once, and resolves to whether the connection got as far as `event`. */
export function probeTcpPort(options: TcpNetConnectOpts, event: 'connect' | 'data'): Promise<boolean> {
  return new Promise((resolve) => {
    const socket = connect(options)
    const end = (ok: boolean) => {
      socket.destroy()
      resolve(ok)
    }
    socket.once(event, () => end(true))
    socket.once('error', () => end(false))
    socket.once('timeout', () => end(false))
  })
}

export async function waitInRehearsal(what: string, ms: number, check: () => Promise<boolean>): Promise<void> {
  const deadline = performance.now() + ms
  while (!(await check())) {
    if (performance.now() > deadline) {
      throw failed('rehearsal-setup-failed', 'rehearse', {
        what: `timed out after ${ms / 1000} s waiting for ${what}`,
        now: 'no real host was touched',
        next: 'run again with --keep to inspect the rehearsal hosts',
      })
    }
    await sleep(100)
  }
}
