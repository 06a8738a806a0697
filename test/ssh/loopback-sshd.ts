/** Real OpenSSH servers and agents on loopback, with keys in a temporary folder. */
import { execFileSync, spawn, type ChildProcess } from 'node:child_process'
import { existsSync, mkdirSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir, userInfo } from 'node:os'
import { join } from 'node:path'
import { setTimeout as sleep } from 'node:timers/promises'
import { findFreePort, localSshdBinaryPath, waitForSshdPort } from '../../scripts/lib/bench/openssh-servers.ts'

/** The reason why tests against OpenSSH cannot run here, or null if they can. */
export const openSshSkipReason = localSshdBinaryPath === null ? 'no sshd here: apt-get install openssh-server' : null

export interface LoopbackSshd {
  readonly port: number
  /** A line for known_hosts. */
  readonly pin: string
  stop(): Promise<unknown>
}

export function createSshSandbox() {
  const folder = mkdtempSync(join(tmpdir(), 'quorate-ssh-'))
  const stops: (() => Promise<unknown>)[] = []
  let count = 0
  const track = (child: ChildProcess) => {
    const gone = new Promise((resolve) => child.once('exit', resolve))
    const stop = () => {
      child.kill()
      return gone
    }
    stops.push(stop)
    return stop
  }
  /** Returns the path of the key, and generates the key on first use. */
  const key = (name: string, passphrase = '') => {
    const file = join(folder, name)
    if (!existsSync(file)) execFileSync('ssh-keygen', ['-q', '-t', 'ed25519', '-N', passphrase, '-f', file])
    return file
  }
  return {
    folder,
    key,
    /** Starts a server that accepts only this key. */
    async sshd(authorized: string, ...settings: readonly string[]): Promise<LoopbackSshd> {
      if (userInfo().uid === 0) mkdirSync('/run/sshd', { mode: 0o755, recursive: true })
      const [port, hostKey] = [await findFreePort(), key(`host-${(count += 1)}`)]
      const access = [`AuthorizedKeysFile ${authorized}.pub`, 'AuthenticationMethods publickey', 'StrictModes no']
      const server = [`ListenAddress 127.0.0.1:${port}`, `HostKey ${hostKey}`, 'UsePAM no', 'PidFile none']
      // HOME keeps the shells from reading the developer's startup files.
      const env = `SetEnv SHLVL=1 HOME=${folder} PATH=${folder}/bin:/usr/bin:/bin`
      writeFileSync(`${hostKey}.conf`, [...settings, ...access, ...server, env, 'PermitUserRC no', ''].join('\n'))
      const stop = track(spawn(localSshdBinaryPath ?? '', ['-D', '-f', `${hostKey}.conf`], { stdio: 'ignore' }))
      await waitForSshdPort(port, () => `see ${hostKey}.conf`)
      return { port, stop, pin: `[127.0.0.1]:${port} ${readFileSync(`${hostKey}.pub`, 'utf8')}` }
    },
    /** Returns the socket of a new ssh-agent that holds these keys. */
    async agent(...keys: readonly string[]): Promise<string> {
      const socket = join(folder, `agent-${(count += 1)}`)
      track(spawn('ssh-agent', ['-D', '-a', socket], { stdio: 'ignore' }))
      while (!existsSync(socket)) await sleep(10)
      execFileSync('ssh-add', ['-q', ...keys], { env: { PATH: process.env['PATH'], SSH_AUTH_SOCK: socket } })
      return socket
    },
    async close() {
      await Promise.all(stops.map((stop) => stop()))
      rmSync(folder, { recursive: true, maxRetries: 5 })
    },
  }
}
