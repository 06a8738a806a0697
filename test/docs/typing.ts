/**
 * Extracts the commands from a documentation page, and provides simulated hosts at the lab's addresses to run them
 * against.
 */
import { execFileSync, spawn } from 'node:child_process'
import { existsSync } from 'node:fs'
import { createRequire, syncBuiltinESMExports } from 'node:module'
import type * as Net from 'node:net'
import { join } from 'node:path'
import type { LabRendering } from '../../scripts/lib/bundle/rendering.ts'
import { sshKeyFingerprint } from '../../scripts/lib/ssh/known-hosts.ts'
import { wallClock } from '../../scripts/lib/clock.ts'
import type { SimulatedLab } from '../../scripts/lib/simulator/lab.ts'
import { runCli } from '../../scripts/quorate.ts'
import { plainCliHooks } from '../tools/recording-terminal.ts'

export interface Step {
  /** The heading that the command appears under. */
  readonly task: string
  /** The host to run on, from "# on HOST" in the block's first line. Null for the user's own machine. */
  readonly host: string | null
  readonly line: string
  /** The expected exit code, from a trailing comment. Defaults to 0. */
  readonly exit: number
}

/** Extracts the shell commands. A command is one line, or several if it has a here-document. */
export function stepsOf(text: string): readonly Step[] {
  return text.split(/^## /m).flatMap((section) => {
    const task = section.split('\n')[0] ?? ''
    const blocks = [...section.matchAll(/^```sh\n([\s\S]*?)^```$/gm)].map(([, block = '']) => block)
    return blocks.flatMap((block) => {
      const [first = '', host = null] = /^# on (\w+)\n/.exec(block) ?? []
      return [...block.slice(first.length).matchAll(/^.*<<'END'\n[\s\S]*?^END$|^.+$/gm)].map(([command]) => {
        const [, line = '', exit = '0'] = /^([\s\S]*?)(?: # exit (\d))?$/.exec(command) ?? []
        return { task, host, line, exit: Number(exit) }
      })
    })
  })
}

interface Said {
  readonly exit: number
  /** Standard output and standard error. */
  readonly said: string
  /** Standard output only. */
  readonly out: string
}

/** Runs the command line in this process. */
export async function quorate(words: readonly string[]): Promise<Said> {
  let said = ''
  let out = ''
  const hear = (text: string) => void (said += text)
  const print = (text: string) => {
    out += text
    hear(text)
  }
  const exit = await runCli(words, { out: print, note: hear, colour: false, columns: 100, live: false }, plainCliHooks)
  return { exit, said, out }
}

/**
 * Redirects connections to the lab's addresses to the simulated hosts, and makes deployments use the simulated clock.
 * Returns a function that undoes both.
 */
export function enter(lab: SimulatedLab, { hosts }: LabRendering): () => void {
  const net = createRequire(import.meta.url)('node:net') as { connect: typeof Net.connect }
  const { connect } = net
  const time = { ...wallClock }
  const ports = new Map(
    Object.values(hosts).flatMap(({ host, way }) => way.addresses.map((address) => [address, lab.node(host).port])),
  )
  net.connect = ((options: Net.TcpNetConnectOpts) => {
    const port = ports.get(options.host ?? '')
    return connect(port === undefined ? options : { ...options, host: '127.0.0.1', port })
  }) as typeof Net.connect
  syncBuiltinESMExports()
  Object.assign(wallClock, lab.clock)
  return () => {
    net.connect = connect
    syncBuiltinESMExports()
    Object.assign(wallClock, time)
  }
}

/** An SSH agent with the lab's key. */
export async function startAgent(folder: string, privateKey: string) {
  const socket = join(folder, 'agent')
  const agent = spawn('ssh-agent', ['-D', '-a', socket], { stdio: 'ignore' })
  while (!existsSync(socket)) await new Promise((resolve) => setTimeout(resolve, 20))
  execFileSync('ssh-add', ['-q', '-'], { input: privateKey, env: { ...process.env, SSH_AUTH_SOCK: socket } })
  return { socket, end: () => void agent.kill() }
}

/** Replaces each "HOST=SHA256:…" in the line with that host's actual key fingerprint. */
export function withKeys(line: string, { knownHosts }: SimulatedLab, { hosts }: LabRendering): string {
  return line.replaceAll(/(\w+)=SHA256:…/g, (_, host: string) => {
    const known = knownHosts.split('\n').find((each) => each.startsWith(`${hosts[host]?.way.addresses[0]} `))
    return `${host}=${sshKeyFingerprint(Buffer.from(known?.split(' ')[2] ?? '', 'base64'))}`
  })
}
