/** One simulated host, with its SSH server, processes, timers, and the faults that tests can inject. */
import { spawnSync } from 'node:child_process'
import { existsSync, readdirSync, rmSync, watch, writeFileSync } from 'node:fs'
import { createServer, type AddressInfo, type Socket } from 'node:net'
import { randomUUID } from 'node:crypto'
import { dirname, join } from 'node:path'
import type { Duplex } from 'node:stream'
import { once } from 'node:events'
import { markBusyForProgram, openTimeFiles, type SimulatedClock } from './clock.ts'
import atHand from './at-hand.sh'
import { pipeProcessToSshChannel, createSshServer, type SimulatedExecChannel, type SshKeyPair } from './ssh-server.ts'
import { simStateFolder, readFileLines } from './host-folder.ts'
import type { SimulatedProcessManager } from './process-manager.ts'
import { serveSftp } from './sftp-server.ts'
import { linkSystemPrograms } from './system-programs.ts'
import { runTransientServices, runTransientTimers } from './transient-units.ts'

/** A message is one client request: a command, the start of SFTP, a jump to another host, or one SFTP request. */
export interface SimulatedHost {
  readonly name: string
  readonly folder: string
  /** Port on 127.0.0.1. */
  readonly port: number
  /** The number of messages received since the start. */
  messages(): number
  /**
   * True if the host is powered on and connected to the public network. If `address` is given, that address must work
   * too.
   */
  reachable(address?: string): boolean
  /** Drops all connections at the `after`-th message from now (1 is the next one), before that message is executed. */
  drop(when: { readonly after: number }): void
  /**
   * Stops reading and responding from the `after`-th message on. Connections stay open, and programs and timers keep
   * running.
   */
  freeze(when: { readonly after: number }): void
  thaw(): void
  /** Refuses new connections and keeps existing ones. */
  refuse(): void
  accept(): void
  /** Makes the next command fail with this exit code and message instead of running. */
  failNextExec(result: { readonly exit: number; readonly stderr: string }): void
  /** Cuts the power. Connections, programs and timers stop immediately, and files are kept. */
  kill(): Promise<void>
  /** Powers the host on. Starts quorate's guard unit first if it is enabled, then the other enabled units. */
  boot(): Promise<void>
}

export interface SimulatedHostOptions {
  readonly name: string
  /** The users that may log in. Programs run as the first one. */
  readonly users: readonly [string, ...string[]]
  readonly folder: string
  /** Outside folders that the host's symbolic links may point to, namely the shared /etc/pve. */
  readonly shared: readonly string[]
  readonly shims: string
  readonly hostKey: SshKeyPair
  /** Whether a base64 public key may log in. */
  isAuthorized(key: string): boolean
  readonly clock: SimulatedClock
  readonly processes: SimulatedProcessManager
  jump(from: string, address: string, port: number): Promise<Duplex | null>
  /** Called whenever something may have changed on the host. */
  onChange(): void
}

export interface SimulatedHostHandle {
  readonly node: SimulatedHost
  /** Runs a program on the host and resolves when it exits. Resolves immediately if the host is off. */
  run(argv: readonly string[]): Promise<void>
  /** `mayBootAgain` preserves the state that a later boot from the same folder needs. */
  close(mayBootAgain: boolean): Promise<void>
}

/** State that systemd and the kernel keep in memory, which is cleared on power-off. */
const volatileFolders = ['units', 'ip', 'link', 'firing', 'loaded']

/** Boots a host whose folder was populated by `installSimulatedDebian`. */
export async function startSimulatedHost(options: SimulatedHostOptions): Promise<SimulatedHostHandle> {
  const { name, folder, clock, processes } = options
  const sim = join(folder, simStateFolder)
  const sockets = new Set<Socket>()
  let messages = 0
  let isOn = false
  let isRefusing = false
  let booted = 0
  let dropAt = Infinity
  let freezeAt = Infinity
  let thawed: PromiseWithResolvers<void> | null = null
  let failure: { readonly exit: number; readonly stderr: string } | null = null

  const env = {
    PATH: `${options.shims}:${linkSystemPrograms(dirname(options.shims))}`,
    QUORATE_ROOT: folder,
    // If the current user cannot change file owners, chown and similar tools are test doubles that record the owner.
    QUORATE_OWNERS: 'noted',
    HOME: join(folder, 'root'),
    USER: options.users[0],
    LOGNAME: options.users[0],
    SHELL: '/bin/sh',
    LANG: 'C.UTF-8',
  }
  const time = openTimeFiles(folder, clock)
  const writeTime = () => time.update(booted)
  const ticking = setInterval(writeTime, 100).unref()

  const breakConnections = () => {
    for (const socket of sockets) socket.destroy()
  }
  // "dead" has the provider's addresses that the host no longer configures, while another of its addresses still works.
  const isDead = (address?: string) => address !== undefined && readFileLines(join(sim, 'dead')).includes(address)
  const reachable = (address?: string) => isOn && !existsSync(join(sim, 'cut')) && !isDead(address)
  const settle = () => {
    if (!isOn) return
    timers.poll()
    services.poll()
    if (!reachable()) breakConnections()
    options.onChange()
  }

  const spawn = (argv: readonly string[]) => {
    writeTime()
    return processes.start(name, argv, { env, cwd: folder })
  }
  const run = (argv: readonly string[]) =>
    new Promise<void>((resolve) => {
      if (!isOn) return resolve()
      const done = markBusyForProgram(clock, sim)
      const child = spawn(argv)
      child.stdin.end()
      child.stdout.resume()
      child.stderr.resume()
      const onExit = () => {
        done()
        resolve()
      }
      child.once('error', onExit)
      child.once('close', onExit)
    }).then(settle)

  const timers = runTransientTimers(sim, clock, run)
  const services = runTransientServices(sim, clock, spawn, settle)
  // Coalesce change events, because programs write several files at once.
  let isScheduled = false
  const scheduleSettle = () => {
    if (isScheduled) return
    isScheduled = true
    setImmediate(() => {
      isScheduled = false
      settle()
    })
  }
  const watchers = ['', 'timers', 'services'].map((subfolder) =>
    watch(join(sim, subfolder), { persistent: false }, scheduleSettle),
  )

  const freezeNow = () => {
    if (thawed) return
    thawed = Promise.withResolvers<void>()
    for (const socket of sockets) pauseSocket(socket)
  }
  const waitUntilThawed = async () => {
    if (thawed) await thawed.promise
  }
  const acceptMessage = (): boolean => {
    messages += 1
    if (messages >= freezeAt) freezeNow()
    if (messages < dropAt) return isOn
    dropAt = Infinity
    breakConnections()
    return false
  }

  const exec = async (command: string, channel: SimulatedExecChannel) => {
    if (!(await canRun(channel))) return
    let done = clock.markBusy()
    const onResponse = () => {
      done()
      settle()
    }
    // Skip the outer shell if it would only start another shell.
    const child = spawn(command === 'sh -s' ? ['/bin/sh', '-s'] : ['/bin/sh', '-c', command])
    if (/\bsh -s\b/.test(command)) child.stdin.write(atHand.text)
    const onRequest = async () => {
      if (!acceptMessage() || !(await canRun(channel))) return false
      writeTime()
      done = clock.markBusy()
      return true
    }
    await pipeProcessToSshChannel(child, channel, { onRequest, onResponse })
    onResponse()
  }
  const canRun = async (channel: SimulatedExecChannel): Promise<boolean> => {
    await waitUntilThawed()
    if (!isOn) channel.close()
    if (!isOn || failure === null) return isOn
    const { exit, stderr } = failure
    failure = null
    channel.stderr.write(stderr)
    channel.exit(exit)
    channel.end()
    return false
  }

  const serveSsh = createSshServer(options.hostKey, options.isAuthorized, {
    users: options.users,
    exec,
    sftp: (stream) => serveSftp(stream, { folders: [folder, ...options.shared], acceptMessage, waitUntilThawed }),
    jump: (address, port) => options.jump(name, address, port),
    acceptMessage,
  })
  const server = createServer({ noDelay: true }, (socket) => {
    if (isRefusing || !reachable()) return socket.destroy()
    sockets.add(socket)
    socket.on('close', () => sockets.delete(socket))
    if (thawed) pauseSocket(socket)
    // A login counts as busy time, because this process runs both the client and the server.
    const done = clock.markBusy()
    socket.on('close', done)
    serveSsh(socket, done)
  })
  await once(server.listen(0, '127.0.0.1'), 'listening')

  const powerOff = async (mayBootAgain = true) => {
    isOn = false
    rmSync(join(sim, 'on'), { force: true })
    timers.clear()
    services.clear()
    breakConnections()
    await processes.kill(name)
    // Snapshot the shared /etc/pve, so that this host does not see what others write while it is off.
    if (mayBootAgain && existsSync(join(sim, 'pmxcfs'))) spawnSync(join(options.shims, 'pmxcfs'), ['keep'], { env })
    for (const part of volatileFolders)
      for (const file of readdirSync(join(sim, part))) rmSync(join(sim, part, file), { recursive: true, force: true })
  }
  const powerOn = async () => {
    if (isOn) return
    isOn = true
    booted = clock.now()
    writeFileSync(join(folder, 'proc/sys/kernel/random/boot_id'), `${randomUUID()}\n`)
    writeFileSync(join(sim, 'on'), '')
    await run([join(options.shims, 'sim-boot')])
  }

  const node: SimulatedHost = {
    name,
    folder,
    port: (server.address() as AddressInfo).port,
    messages: () => messages,
    reachable,
    drop: ({ after }) => void (dropAt = messages + after),
    freeze: ({ after }) => {
      freezeAt = messages + after
      if (after <= 0) freezeNow()
    },
    thaw() {
      freezeAt = Infinity
      const frozen = thawed
      thawed = null
      for (const socket of sockets) {
        socket.uncork()
        socket.resume()
      }
      frozen?.resolve()
    },
    refuse: () => void (isRefusing = true),
    accept: () => void (isRefusing = false),
    failNextExec: (result) => void (failure = result),
    kill: () => powerOff(),
    boot: powerOn,
  }
  await powerOn()
  let closing: Promise<void> | null = null
  return { node, run, close: (mayBootAgain) => (closing ??= end(mayBootAgain)) }

  async function end(mayBootAgain: boolean): Promise<void> {
    clearInterval(ticking)
    for (const watcher of watchers) watcher.close()
    const closed = new Promise<void>((resolve) => void server.close(() => resolve()))
    node.thaw()
    await powerOff(mayBootAgain)
    await closed
    time.close()
  }
}

/** Stops traffic in both directions without closing the connection. */
function pauseSocket(socket: Socket): void {
  socket.pause()
  socket.cork()
}
