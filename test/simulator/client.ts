/** An SSH and SFTP client for tests, which runs ssh2-sftp-client over a simulated lab's connections. */
import type { Duplex } from 'node:stream'
import type { Client as Ssh } from 'ssh2'
import SftpClient from 'ssh2-sftp-client'
import type { SimulatedLab } from '../../scripts/lib/simulator/lab.ts'

export interface TestClient {
  readonly sftp: SftpClient
  readonly ssh: Ssh
  exec(command: string, input?: string | Buffer): Promise<SshExecResult>
  end(): Promise<void>
}

export interface SshExecResult {
  readonly code: number | null
  readonly signal: string | null
  readonly stdout: string
  readonly stderr: string
}

/** Logs in to the host at `address`, or over `sock` if that is given. */
export async function loginTestClient(
  lab: SimulatedLab,
  address: string,
  sock?: Duplex,
  key = lab.privateKey,
): Promise<TestClient> {
  // Without these callbacks, the client logs every closed connection.
  const sftp = new SftpClient('test', { error: () => {}, end: () => {}, close: () => {} })
  const socket = sock ?? (await lab.dial(address, 22))
  await sftp.connect({ sock: socket, username: 'root', privateKey: key, readyTimeout: 5000 })
  const ssh = (sftp as unknown as { client: Ssh }).client
  return {
    sftp,
    ssh,
    exec: (command, input) => exec(ssh, command, input),
    end: async () => {
      await sftp.end()
    },
  }
}

function exec(ssh: Ssh, command: string, input: string | Buffer = ''): Promise<SshExecResult> {
  return new Promise((resolve, reject) => {
    const lost = () => reject(new Error('the connection was lost'))
    ssh.once('close', lost)
    ssh.exec(command, (error, channel) => {
      if (error) return reject(error)
      const out: Buffer[] = []
      const err: Buffer[] = []
      channel.on('data', (chunk: Buffer) => out.push(chunk))
      channel.stderr.on('data', (chunk: Buffer) => err.push(chunk))
      channel.on('close', (code: number | null, signal: string | null) => {
        ssh.off('close', lost)
        const text = (chunks: Buffer[]) => Buffer.concat(chunks).toString()
        resolve({ code: code ?? null, signal: signal ?? null, stdout: text(out), stderr: text(err) })
      })
      channel.end(input)
    })
  })
}
