/** The small lab's nodes as the Proxmox VE installer leaves them, with helpers that run commands on them as root. */
import { readFileSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import type { SimulatedLab, SimulatedLabOptions } from '../../scripts/lib/simulator/lab.ts'
import { loginTestClient, type SshExecResult } from './client.ts'
import { smallNodeAddress, smallLabNodes, withSmallLab } from './small-lab.ts'

export interface InstalledLab {
  readonly lab: SimulatedLab
  /** Runs a command on a host. Only its paths are rewritten, so that "/etc/…" refers to the host's own /etc. */
  on(host: string, command: string): Promise<SshExecResult>
  /** Like `on`, but the command must exit with 0. Returns its standard output. */
  ask(host: string, command: string): Promise<string>
  /** Lets root on `from` log in to `to`, and adds the host key of `to` to its known hosts. */
  trust(from: string, to: string): void
  /** Runs `pvecm create` on the first host and `pvecm add` on the others. */
  join(...hosts: readonly string[]): Promise<void>
  file(host: string, path: string): string
}

export async function withInstalledLab(
  test: (lab: InstalledLab) => Promise<void>,
  proxmox: NonNullable<SimulatedLabOptions['proxmox']> = 'as-installed',
): Promise<void> {
  await withSmallLab(
    async (lab) => {
      const on = async (host: string, command: string) => {
        const client = await loginTestClient(lab, smallNodeAddress(host))
        const result = await client.exec(
          '/bin/sh -s',
          command.replaceAll(/(?<=^|[\s>'"])\/(etc|root|var)\//gm, '$QUORATE_ROOT/$1/'),
        )
        await client.end()
        return result
      }
      const ask = async (host: string, command: string) => {
        const { code, stdout, stderr } = await on(host, command)
        if (code !== 0) throw new Error(`${host}: ${command} ended with ${code}: ${stderr}`)
        return stdout
      }
      const file = (host: string, path: string) => join(lab.folder(host), path)
      const trust = (from: string, to: string) => {
        writeFileSync(file(to, 'etc/pve/priv/authorized_keys'), readFileSync(file(from, 'root/.ssh/id_rsa.pub')), {
          flag: 'a',
        })
        const key = readFileSync(file(to, 'etc/ssh/ssh_host_ed25519_key.pub'), 'utf8')
        writeFileSync(file(from, 'root/.ssh/known_hosts'), `${smallNodeAddress(to)} ${key}`, { flag: 'a' })
      }
      const joinCluster = async (first = '', ...others: readonly string[]) => {
        await ask(first, `pvecm create small --nodeid ${first.slice(-1)} --votes 1 --link0 ${smallNodeAddress(first)}`)
        for (const host of others) {
          trust(host, first)
          const output = await ask(
            host,
            `pvecm add ${smallNodeAddress(first)} --use_ssh 1 --nodeid ${host.slice(-1)} --votes 1 --link0 ${smallNodeAddress(host)} 2>&1`,
          )
          if (!output.includes('successfully added node')) throw new Error(output)
        }
      }
      // /etc/pve is read-only until the members have found each other.
      const isReadOnly = async (node: string) => (await ask(node, 'stat -c %a /etc/pve/nodes')) !== '755\n'
      if (proxmox === 'clustered')
        for (const node of smallLabNodes) while (await isReadOnly(node)) await lab.clock.sleep(500)
      await test({ lab, on, ask, trust, join: joinCluster, file })
    },
    50,
    { proxmox },
  )
}
