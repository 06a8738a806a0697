/**
 * The administrator's workstation, with a lab repository and quorate's command line, which runs in the VM's network
 * namespace.
 */
import type { ChildProcess } from 'node:child_process'
import { mkdir, readFile, rm, writeFile } from 'node:fs/promises'
import { dirname, join } from 'node:path'
import { runProcess } from '../../scripts/lib/rehearsal/run-process.ts'
import { execute } from './harness/execute.ts'
import type { Network } from './harness/network.ts'

const launcher = join(import.meta.dirname, '../../scripts/launcher.js')

/** Contents by path below `lab/`. */
export type LabFiles = Readonly<Record<string, string>>

export type LabChanges = Readonly<Record<string, string | Buffer | null>>

export class Workstation {
  readonly #home: string
  readonly #repository: string
  readonly #network: Pick<Network, 'inside'>
  readonly #log: NodeJS.WritableStream
  readonly #running = new Set<ChildProcess>()

  constructor(home: string, network: Pick<Network, 'inside'>, log: NodeJS.WritableStream = process.stdout) {
    this.#log = log
    this.#home = home
    this.#repository = join(home, 'my-lab')
    this.#network = network
  }

  async init(...options: readonly string[]): Promise<void> {
    await execute(this.#commandLine(this.#home, [process.execPath, launcher, 'init', this.#repository, ...options]))
    // A test that needs a firewall writes its own.
    await rm(join(this.#repository, 'lab/services/firewall.yaml'), { force: true })
    await this.git('config', 'user.name', 'Administrator')
    await this.git('config', 'user.email', 'administrator@example.org')
  }

  /** Runs quorate in the repository, and shows what it printed. */
  async quorate(...args: readonly string[]): Promise<{ readonly exit: number | null; readonly output: string }> {
    const { exit, stdout, stderr } = await runProcess(
      this.#commandLine(this.#repository, [process.execPath, launcher, ...args]),
      '',
      { running: this.#running },
    )
    const output = `$ quorate ${args.join(' ')}\n${stdout}${stderr}exit ${exit}\n`
    this.#log.write(`\n${output}`)
    return { exit, output }
  }

  /** Ends the running calls of `quorate` without letting them clean up. */
  killQuorate(): void {
    for (const child of this.#running) child.kill('SIGKILL')
  }

  async setSecret(name: string, value: string): Promise<void> {
    await execute(this.#commandLine(this.#repository, [process.execPath, launcher, 'secrets', 'set', name]), value)
  }

  async getSecret(name: string): Promise<string> {
    const argv = [process.execPath, launcher, 'secrets', 'get', name]
    return (await execute(this.#commandLine(this.#repository, argv))).trim()
  }

  read(path: string): Promise<string> {
    return readFile(join(this.#repository, 'lab', path), 'utf8')
  }

  async git(...args: readonly string[]): Promise<string> {
    return (await execute(this.#commandLine(this.#repository, ['git', ...args]))).trim()
  }

  /** Null deletes a file or folder. */
  async write(files: LabChanges): Promise<void> {
    for (const [path, text] of Object.entries(files)) {
      const file = join(this.#repository, 'lab', path)
      await mkdir(dirname(file), { recursive: true })
      await (text === null ? rm(file, { recursive: true, force: true }) : writeFile(file, text))
    }
  }

  /** Returns the commit's hash. */
  async commit(message: string, files: LabChanges): Promise<string> {
    await this.write(files)
    await this.git('add', '--all')
    await this.git('commit', '--message', message)
    return await this.git('rev-parse', 'HEAD')
  }

  /** Uses an empty environment, because quorate behaves differently in GitHub Actions and with an SSH agent. */
  #commandLine(folder: string, argv: readonly string[]): readonly string[] {
    const environment = [`HOME=${this.#home}`, `PATH=${process.env['PATH']}`]
    return this.#network.inside(['env', '--ignore-environment', `--chdir=${folder}`, ...environment, ...argv])
  }
}
