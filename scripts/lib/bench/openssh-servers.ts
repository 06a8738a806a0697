/**
 * Runs one real OpenSSH server per host on loopback. Each host has a folder as its root directory and fake systemd
 * tools on its PATH.
 */
import { execFileSync, spawn, type ChildProcess } from 'node:child_process'
import {
  chmodSync,
  existsSync,
  mkdirSync,
  mkdtempSync,
  readFileSync,
  rmSync,
  symlinkSync,
  writeFileSync,
} from 'node:fs'
import { connect, createServer, type AddressInfo } from 'node:net'
import { tmpdir, userInfo } from 'node:os'
import { join } from 'node:path'
import type { Duplex } from 'node:stream'
import { readIfExists } from '../simulator/host-folder.ts'
import { probeTcpPort } from '../rehearsal/machines/wait.ts'

export const localSshdBinaryPath = ['/usr/sbin/sshd', '/usr/local/sbin/sshd'].find((path) => existsSync(path)) ?? null

export interface BenchmarkSshServers {
  /** Connects to the host that has this address in the lab. */
  dial(address: string, port: number): Promise<Duplex>
  /** Maps an address in the lab to its port on 127.0.0.1. */
  port(address: string): number
  /** Path of the client's private key. */
  readonly identity: string
  readonly knownHosts: string
  readonly privateKey: string
  root(host: string): string
  /** The arguments of the systemctl calls on the host, excluding status queries. */
  systemctlCalls(host: string): readonly string[]
  close(): Promise<void>
}

/** A host whose root directory is a folder, and whose system programs are test doubles. */
export interface SandboxedHost {
  readonly name: string
  readonly root: string
  /** The folder of the test doubles, which comes first in PATH. */
  readonly programs: string
  /** Further environment variables for its commands. */
  readonly env?: Readonly<Record<string, string>>
}

export interface SandboxedSshServers {
  /** The host's port on 127.0.0.1. */
  port(host: string): number
  /** Path of the host's private key. The public key has ".pub" appended. */
  hostKey(host: string): string
  /** Path of the client's private key. */
  readonly identity: string
  close(): Promise<void>
}

/** Starts one server per host, which only the current user can log in to. Keys and settings are written to `folder`. */
export async function startSandboxedSshServers(
  folder: string,
  hosts: readonly SandboxedHost[],
): Promise<SandboxedSshServers> {
  // sshd refuses logins without /run/sshd, which Debian's unit normally creates. The benchmark never removes this
  // folder, because another sshd may have started to use it.
  if (userInfo().uid === 0) mkdirSync('/run/sshd', { mode: 0o755, recursive: true })
  const identity = join(folder, 'client')
  const hostKey = (host: string) => join(folder, `${host}.key`)
  generateKey(identity)
  const servers: { readonly child: ChildProcess; readonly exited: Promise<void> }[] = []
  const ports = new Map<string, number>()
  // A session can outlive its server and its test doubles. It finds this machine's programs only through these links, so
  // that it cannot fall back on the real systemctl once the test doubles are deleted.
  const systemFolders = ['/usr/bin', '/bin'].map((target, index) => {
    const link = join(folder, `system-${index}`)
    symlinkSync(target, link)
    return link
  })
  const kill = () => {
    for (const link of systemFolders) rmSync(link, { force: true })
    for (const { child } of servers) child.kill()
  }
  // Stop the servers even if this process exits early, and before their folders are deleted.
  process.prependOnceListener('exit', kill)
  const close = async () => {
    process.off('exit', kill)
    kill()
    await Promise.all(servers.map(({ exited }) => exited))
  }
  try {
    for (const host of hosts) {
      generateKey(hostKey(host.name))
      const port = await findFreePort()
      const config = join(folder, `${host.name}.conf`)
      writeFileSync(config, sshdConfig(host, port, { hostKey: hostKey(host.name), identity, systemFolders }))
      const args = ['-D', '-e', '-f', config]
      const child = spawn(localSshdBinaryPath ?? '', args, { stdio: ['ignore', 'ignore', 'pipe'] })
      let errors = ''
      child.stderr.on('data', (chunk: Buffer) => (errors += chunk.toString()))
      servers.push({ child, exited: new Promise((resolve) => child.once('close', () => resolve())) })
      await waitForSshdPort(port, () => errors)
      assertSshServerUsesSandboxRoot(port, identity, host.root)
      ports.set(host.name, port)
    }
  } catch (error) {
    await close()
    throw error
  }
  return { port: (host) => ports.get(host) ?? 1, hostKey, identity, close }
}

/** The result ends with a line break. */
export function readServerPublicKey(servers: SandboxedSshServers, host: string): string {
  return readFileSync(`${servers.hostKey(host)}.pub`, 'utf8')
}

/**
 * Starts hosts that have only fake systemd tools. `hosts` maps each host name to its address in the lab. `folders` are
 * created on every host.
 */
export async function startBenchmarkSshServers(
  hosts: Readonly<Record<string, string>>,
  folders: readonly string[],
): Promise<BenchmarkSshServers> {
  const base = mkdtempSync(join(tmpdir(), 'quorate-openssh-'))
  // Retry, because a process started by a session may briefly outlive its server.
  const cleanUp = () => rmSync(base, { recursive: true, force: true, maxRetries: 10, retryDelay: 100 })
  process.once('exit', cleanUp)
  const sandboxes = Object.keys(hosts).map((host) => {
    for (const folder of ['run/systemd/system', 'etc/systemd/system', ...folders])
      mkdirSync(join(base, host, folder), { recursive: true })
    writeFakePrograms(base, host)
    return { name: host, root: join(base, host), programs: join(base, `${host}.bin`) }
  })
  const servers = await startSandboxedSshServers(base, sandboxes)
  const names = new Map(Object.entries(hosts).map(([host, address]) => [address, host]))
  const port = (address: string) => servers.port(names.get(address) ?? '')
  return {
    port,
    identity: servers.identity,
    dial: (address) =>
      new Promise((resolve, reject) => {
        const socket = connect({ host: '127.0.0.1', port: port(address), noDelay: true })
        socket.once('connect', () => resolve(socket))
        socket.once('error', reject)
      }),
    knownHosts: Object.entries(hosts)
      .map(([host, address]) => `${address} ${readServerPublicKey(servers, host)}`)
      .join(''),
    privateKey: readFileSync(servers.identity, 'utf8'),
    root: (host) => join(base, host),
    systemctlCalls: (host) => (readIfExists(join(base, `${host}.told`)) ?? '').split('\n').slice(0, -1),
    async close() {
      await servers.close()
      process.off('exit', cleanUp)
      cleanUp()
    },
  }
}

interface SshdFiles {
  readonly hostKey: string
  readonly identity: string
  readonly systemFolders: readonly string[]
}

function sshdConfig({ root, programs, env }: SandboxedHost, port: number, files: SshdFiles): string {
  const { hostKey, identity, systemFolders } = files
  // bash reads ~/.bashrc for every command from sshd, except in a nested shell. SHLVL=1 keeps that file out of the
  // measurement.
  const variables = { ...env, SHLVL: '1', QUORATE_ROOT: root, PATH: [programs, ...systemFolders].join(':') }
  const assignments = Object.entries(variables).map(([name, value]) => `${name}=${value}`)
  return [
    `Port ${port}`,
    'ListenAddress 127.0.0.1',
    `HostKey ${hostKey}`,
    `AuthorizedKeysFile ${identity}.pub`,
    'PasswordAuthentication no',
    'KbdInteractiveAuthentication no',
    'PermitRootLogin prohibit-password',
    'StrictModes no',
    'UsePAM no',
    'PidFile none',
    'LogLevel ERROR',
    'Subsystem sftp internal-sftp',
    // A jump host must never connect to an address of the lab, which may exist in this machine's network.
    'AllowTcpForwarding local',
    'PermitOpen 127.0.0.1:*',
    `SetEnv ${assignments.join(' ')}`,
    '',
  ].join('\n')
}

/**
 * Throws unless commands on this server get `root` as their QUORATE_ROOT. Without that variable, the host script would
 * change the machine that runs the benchmark. Note that sshd ignores every `SetEnv` line except the first.
 */
export function assertSshServerUsesSandboxRoot(port: number, identity: string, root: string): void {
  const options = ['BatchMode=yes', 'StrictHostKeyChecking=no', 'UserKnownHostsFile=/dev/null', 'LogLevel=ERROR']
  const args = ['-F', 'none', '-i', identity, '-p', String(port), ...options.flatMap((option) => ['-o', option])]
  const actualRoot = execFileSync('ssh', [...args, '127.0.0.1', 'printf %s "$QUORATE_ROOT"'], { encoding: 'utf8' })
  if (actualRoot === root) return
  const used = actualRoot === '' ? "this machine's own /" : actualRoot
  throw new Error(`Commands run through the sshd on port ${port} use ${used} as their root instead of ${root}`)
}

/** Fakes as much of systemd as a deployment needs. Every unit is healthy, and timers are accepted but never fire. */
function writeFakePrograms(base: string, host: string): void {
  const bin = join(base, `${host}.bin`)
  mkdirSync(bin)
  const programs = {
    systemctl: `case $1 in
is-active | is-enabled) case $2 in missing*) exit 3 ;; esac; exit 0 ;;
is-failed) echo active; exit 1 ;;
show) printf '%s\\n' Type=notify ActiveState=active ConditionResult=yes InvocationID=1f; exit 0 ;;
esac
echo "$*" >>'${join(base, `${host}.told`)}'`,
    'systemd-run': 'exit 0',
    // A rollback must never restore the network settings of the machine that runs these servers.
    ip: 'exit 0',
    nft: 'exit 0',
    wg: 'exit 0',
  }
  for (const [name, script] of Object.entries(programs)) {
    writeFileSync(join(bin, name), `#!/bin/sh\n${script}\n`)
    chmodSync(join(bin, name), 0o755)
  }
}

function generateKey(file: string): void {
  execFileSync('ssh-keygen', ['-q', '-t', 'ed25519', '-N', '', '-C', '', '-f', file])
}

/** Returns an unused TCP port on 127.0.0.1. */
export function findFreePort(): Promise<number> {
  return new Promise((resolve) => {
    const server = createServer().listen(0, '127.0.0.1', () => {
      const { port } = server.address() as AddressInfo
      server.close(() => resolve(port))
    })
  })
}

/**
 * Waits until a port on 127.0.0.1 accepts connections. `errors` supplies the server's error output for the timeout
 * message.
 */
export async function waitForSshdPort(port: number, errors: () => string): Promise<void> {
  for (let attempt = 0; attempt < 200; attempt += 1) {
    if (await probeTcpPort({ host: '127.0.0.1', port }, 'connect')) return
    await new Promise((resolve) => setTimeout(resolve, 25))
  }
  throw new Error(`sshd does not answer on port ${port}: ${errors()}`)
}
