/** A server that has been rebooted since the working lab was deployed to it. */
import { mkdtemp, readdir, readFile, rm } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import * as assert from 'uvu/assert'
import { execute } from './harness/execute.ts'
import { nics } from './harness/machine.ts'
import { createNetwork } from './harness/network.ts'
import { workingLab } from './lab-files.ts'
import { gatewayAddress, Server, serverAddress, serverName, type Preinstalled } from './server.ts'
import { Workstation } from './workstation.ts'

export class DeployedLab {
  readonly server: Server
  readonly workstation: Workstation
  readonly #folder: string
  #goodCommit = ''
  #needsReset = true

  private constructor(folder: string, server: Server) {
    this.server = server
    this.workstation = new Workstation(folder, server.network)
    this.#folder = folder
  }

  /** `latePath` is the server's folder that is mounted late. */
  static async create(latePath: string): Promise<DeployedLab> {
    const network = await createNetwork(`${gatewayAddress}/24`)
    const folder = await mkdtemp(join(tmpdir(), 'quorate-vm-'))
    const lab = new DeployedLab(folder, new Server(folder, network))
    try {
      await lab.#withDiagnostics(() => lab.#setUp(latePath))
      return lab
    } catch (error) {
      await lab.close()
      throw error
    }
  }

  /** Tests share the running VM. After one has failed, the next one starts from the saved disk. */
  async use(test: (lab: DeployedLab) => Promise<void>): Promise<void> {
    await this.#withDiagnostics(async () => {
      if (this.#needsReset) await this.#reset()
      this.#needsReset = true
      await test(this)
      this.#needsReset = false
    })
  }

  deploy(...options: readonly string[]) {
    return this.workstation.quorate('deploy', '--apply', '--identity', this.server.identity, ...options)
  }

  async returnToGoodCommit(): Promise<void> {
    await this.workstation.git('reset', '--hard', this.#goodCommit)
    assertSuccess(await this.deploy('--at', this.#goodCommit))
  }

  async close(): Promise<void> {
    await this.server.cutPower()
    this.server.network.close()
    await rm(this.#folder, { recursive: true, force: true })
  }

  async #setUp(latePath: string): Promise<void> {
    const { server, workstation } = this
    await workstation.init(
      '--node',
      `${serverName}=${serverAddress}/24`,
      '--platform=debian',
      `--port=${nics.connected}`,
    )
    await workstation.commit('Describe the server', workingLab)
    await server.install(latePath, await this.#renderFirewall())
    await server.boot()
    const fingerprint = await server.console('ssh-keygen -lf /etc/ssh/ssh_host_ed25519_key.pub | cut -d" " -f2')
    assertSuccess(await workstation.quorate('trust', `${serverName}=${fingerprint}`))
    this.#goodCommit = await workstation.commit('Pin the host key', {})
    assertSuccess(await this.deploy('--adopt'))
    await server.saveDisk()
  }

  /**
   * The firewall service is preinstalled with the system, and the first deployment adopts it. Deploying it would reload
   * systemd three times, which under emulation takes about as long as the rollback timer allows.
   */
  async #renderFirewall(): Promise<Preinstalled> {
    const out = join(this.#folder, 'rendered')
    assertSuccess(await this.workstation.quorate('render', '--out', out))
    const paths = await readdir(join(out, serverName), { recursive: true })
    const files = paths
      .filter((path) => /firewall[^/]*$/.test(path))
      .map(async (path) => [`/${path}`, await readFile(join(out, serverName, path), 'utf8')] as const)
    return { files: Object.fromEntries(await Promise.all(files)), units: ['quorate-firewall.service'] }
  }

  async #reset(): Promise<void> {
    await this.server.restoreDisk()
    await this.server.boot()
    await this.returnToGoodCommit()
  }

  /** Prints the logs if `act` fails, because the VM is gone by the time the failure is read. */
  async #withDiagnostics(act: () => Promise<void>): Promise<void> {
    try {
      await act()
    } catch (error) {
      const logs = {
        generations: () =>
          this.server.console(
            'cd /var/lib/quorate/generations; for each in *; do echo $each: $(ls $each); cat $each/journal; done',
            30,
          ),
        journal: () =>
          this.server.console(
            'journalctl --boot --output=short-monotonic _TRANSPORT=journal _TRANSPORT=stdout _TRANSPORT=syslog | tail -n 400',
            60,
          ),
        'boot log': () => execute(['tail', '-n', '40', this.server.bootLog]),
      }
      for (const [title, read] of Object.entries(logs)) {
        process.stdout.write(`\n--- ${title} ---\n${await read().catch(String)}\n`)
      }
      throw error
    }
  }
}

export function assertSuccess({ exit, output }: { readonly exit: number | null; readonly output: string }): void {
  assert.is(exit, 0, `${output.split('\n', 1)[0]} failed; its output is above`)
}
