/**
 * The example lab's hosts for timed runs. They are simulated hosts with a real clock, and each has a real OpenSSH server
 * on loopback in front of it.
 */
import { copyFileSync, mkdirSync, readFileSync, renameSync, rmSync } from 'node:fs'
import { join } from 'node:path'
import type { SecretValueProvider } from '../bundle/fill-placeholders.ts'
import type { HostConfigBundle, LabRendering } from '../bundle/rendering.ts'
import { loadServiceRenderers } from '../definition/load-renderers.ts'
import type { LabSourceFile } from '../definition/read-sources.ts'
import type { DeployOutcome } from '../engine/outcome.ts'
import { pregenerateFakeSecrets } from '../secrets/sources.ts'
import { quoratePackageRoot } from '../roots.ts'
import { startSimulatedLab } from '../simulator/lab.ts'
import { adaptRenderingToTestDoubles } from './adapt-to-test-doubles.ts'
import type { BenchmarkSshPortsAndKeys } from './environment.ts'
import { deployToNewSimulatedHosts } from './first-deployment.ts'
import { copySimulatedHosts } from './host-folders.ts'
import { createInstalledLauncher } from './installed-launcher.ts'
import { createBenchRepository } from './lab-repository.ts'
import { startSandboxedSshServers, type SandboxedHost, type SandboxedSshServers } from './openssh-servers.ts'
import { readExampleLab, renderLabSources, type PlannedBenchRollout } from './rollout-estimates.ts'
import { runBenchProgram } from './run-program.ts'
import { encryptBenchmarkSecrets } from './secrets-file.ts'

export interface ExampleLabHosts {
  /** Has one root directory per host. */
  readonly hostsFolder: string
  readonly servers: SandboxedSshServers
  readonly secrets: SecretValueProvider
  /**
   * Boots a fresh copy of the hosts, on which the unchanged lab is deployed, commits the change, and calls `use`. Its
   * argument runs `quorate deploy --apply` in a separate process.
   */
  withChange<T>(change: PlannedBenchRollout, use: (deploy: () => Promise<DeployOutcome>) => Promise<T>): Promise<T>
}

/** Writes only inside `folder`, which must be a real path. The caller closes `servers`. */
export async function startExampleLabHosts(
  folder: string,
  changes: readonly PlannedBenchRollout[],
): Promise<ExampleLabHosts> {
  const [hostsFolder, snapshot, repository] = [join(folder, 'hosts'), join(folder, 'deployed'), join(folder, 'git')]
  const renderers = await loadServiceRenderers(quoratePackageRoot)
  const declared = renderLabSources(readExampleLab(), renderers).secrets
  const secrets = await pregenerateFakeSecrets(declared)
  const env = { SOPS_AGE_KEY_FILE: join(folder, 'age.key') }
  const sources = [...readExampleLab(), ...(await encryptBenchmarkSecrets(declared, secrets, env.SOPS_AGE_KEY_FILE))]
  const current = adaptRenderingToTestDoubles(renderLabSources(sources, renderers))
  const launcher = createInstalledLauncher(folder)
  const names = new Set(changes.flatMap(({ after }) => Object.keys(after.hosts)))
  const servers = await startSandboxedSshServers(
    folder,
    [...names].map((name) => describeSandbox(hostsFolder, name)),
  )
  try {
    installHostKeys(hostsFolder, current, servers)
    await deployToNewSimulatedHosts(hostsFolder, current, renderers, secrets)
    renameSync(hostsFolder, snapshot)
  } catch (error) {
    await servers.close()
    throw error
  }

  const commitChange = async (changed: readonly LabSourceFile[], after: LabRendering) => {
    rmSync(repository, { recursive: true, force: true })
    const { lab, commit } = await createBenchRepository(repository)
    const args = [launcher, 'bench-part', 'simulated', '--lab', lab]
    const options = { cwd: repository, env, stdin: JSON.stringify(describeSshAccess(after, servers)) }
    const deploy = async () => JSON.parse(await runBenchProgram(process.execPath, args, options)) as DeployOutcome
    await commit(sources)
    // This also records the deployed commit, which an everyday change starts from.
    if ((await deploy()).steps.length > 0) throw new Error('the hosts were not up to date before the change')
    await commit(changed)
    return deploy
  }
  return {
    hostsFolder,
    servers,
    secrets,
    async withChange({ sources: changed, after }, use) {
      copySimulatedHosts(snapshot, hostsFolder)
      installHostKeys(hostsFolder, after, servers)
      // The simulated lab powers a guest in `guests` off until its node starts it.
      const newGuests = Object.entries(after.guests ?? {}).filter(([name]) => current.hosts[name] === undefined)
      const rendering = { ...after, guests: Object.fromEntries(newGuests) }
      const simulated = await startSimulatedLab({ rendering, folder: hostsFolder, pace: 1 })
      try {
        return await use(await commitChange(changed, after))
      } finally {
        await simulated.close('permanently')
      }
    },
  }
}

/** The environment matches that of the programs which the simulated host starts itself. */
function describeSandbox(hostsFolder: string, name: string): SandboxedHost {
  const root = join(hostsFolder, name)
  const env = { QUORATE_OWNERS: 'noted', HOME: join(root, 'root'), LANG: 'C.UTF-8' }
  return { name, root, programs: join(hostsFolder, '.lab/bin'), env }
}

/** A node reads the key of a guest from the guest's files, so they must have the key of the real server. */
function installHostKeys(hostsFolder: string, { hosts }: LabRendering, servers: SandboxedSshServers): void {
  for (const host of Object.keys(hosts)) {
    const folder = join(hostsFolder, host, 'etc/ssh')
    mkdirSync(folder, { recursive: true })
    for (const suffix of ['', '.pub'])
      copyFileSync(servers.hostKey(host) + suffix, join(folder, `ssh_host_ed25519_key${suffix}`))
  }
}

/** As in a real lab, the keys of the guests that quorate creates are not pinned. */
function describeSshAccess({ hosts }: LabRendering, servers: SandboxedSshServers): BenchmarkSshPortsAndKeys {
  const bundles = Object.values(hosts)
  const ports = bundles.flatMap(({ host, way }) =>
    way.addresses.map((address) => [address, servers.port(host)] as const),
  )
  const pin = ({ host }: HostConfigBundle) =>
    `[127.0.0.1]:${servers.port(host)} ${readFileSync(`${servers.hostKey(host)}.pub`, 'utf8')}`
  const pinned = bundles.filter(({ way }) => way.guest === undefined)
  return { ports: Object.fromEntries(ports), knownHosts: pinned.map(pin).join(''), identity: servers.identity }
}
