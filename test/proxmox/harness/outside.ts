/** What someone on the internet gets from the nodes. The test's process has its own network namespace, behind the WAN. */
import { spawn } from 'node:child_process'
import { createSocket } from 'node:dgram'
import { once } from 'node:events'
import { writeFileSync } from 'node:fs'
import { connect } from 'node:net'
import { join } from 'node:path'
import * as assert from 'uvu/assert'
import { readSection } from '../../docs/first-day.ts'
import { rentedPage } from '../../docs/manual.ts'
import { waitUntil } from '../../rehearsal/machines/inside/wait-until.ts'
import { createScratchFolder, type ProxmoxNodes } from './nodes.ts'

/** Tries every port on which the node listens. Returns those that answer, such as "tcp 22", sorted. */
export async function listAnsweringPorts(nodes: ProxmoxNodes, node: string, address: string): Promise<string[]> {
  const sockets = [...(await nodes.sh(node, 'ss -Htuln')).matchAll(/^(tcp|udp)(?: +\S+){3} +\S+:(\d+) /gm)]
  const answers = sockets.map(async ([, protocol, port]) => {
    const isOpen = await (protocol === 'tcp' ? acceptsTcp : answersUdp)(address, Number(port))
    return isOpen ? [`${protocol} ${port}`] : []
  })
  return [...new Set((await Promise.all(answers)).flat())].toSorted()
}

async function acceptsTcp(host: string, port: number): Promise<boolean> {
  const socket = connect({ host, port })
  const isOpen = await succeeds(once(socket, 'connect', { signal: AbortSignal.timeout(5000) }))
  socket.destroy()
  return isOpen
}

/** rpcbind answers a call of its procedure NULL (RFC 5531), and dnsmasq a query for the root's name servers. */
const rpcNullCall = Buffer.from(`000000010000000000000002000186a000000002${'00'.repeat(20)}`, 'hex')
const dnsQuery = Buffer.from('0001010000010000000000000000020001', 'hex')

async function answersUdp(host: string, port: number): Promise<boolean> {
  const socket = createSocket('udp4')
  const answer = once(socket, 'message', { signal: AbortSignal.timeout(5000) })
  socket.send(port === 53 ? dnsQuery : rpcNullCall, port, host)
  const isOpen = await succeeds(answer)
  socket.close()
  return isOpen
}

const succeeds = (attempt: Promise<unknown>): Promise<boolean> =>
  attempt.then(
    () => true,
    () => false,
  )

export interface SshTunnel {
  close(): Promise<void>
}

/** Runs the manual's command for the web interface, with the address of this node. */
export async function openWebInterfaceTunnel(nodes: ProxmoxNodes, address: string): Promise<SshTunnel> {
  const folder = await createScratchFolder('tunnel')
  writeFileSync(join(folder, 'identity'), nodes.twin.privateKey, { mode: 0o600 })
  const config = [`IdentityFile ${folder}/identity`, `UserKnownHostsFile ${folder}/known`, 'BatchMode yes']
  writeFileSync(join(folder, 'config'), `${config.join('\n')}\nStrictHostKeyChecking accept-new\n`)

  const { line } = readSection(rentedPage, 'Open the web interface')[0]!
  const [, ...args] = line.replace(/@\S+$/, `@${address}`).split(' ')
  const ssh = spawn('ssh', ['-F', join(folder, 'config'), ...args], { stdio: ['ignore', 'inherit', 'inherit'] })
  const ended = once(ssh, 'exit')
  await waitUntil(async () => {
    assert.is(ssh.exitCode, null, 'ssh has ended')
    return await acceptsTcp('127.0.0.1', 8006)
  }, 30)

  return {
    async close() {
      ssh.kill()
      await ended
    },
  }
}
