/**
 * The example lab's hosts for timed runs. They are simulated hosts with a real clock, and each has a real OpenSSH server
 * on loopback in front of it.
 */
import { copyFileSync, mkdirSync, readFileSync, renameSync, rmSync, existsSync, readdirSync } from 'node:fs'
import { join } from 'node:path'
import { execFileSync, spawnSync } from 'node:child_process'
import type { SecretValueProvider } from '../bundle/fill-placeholders.ts'
import type { LabRendering } from '../bundle/rendering.ts'
import { loadServiceRenderers } from '../definition/load-renderers.ts'
import type { LabSourceFile } from '../definition/read-sources.ts'
import type { DeployOutcome } from '../engine/outcome.ts'
import { pregenerateFakeSecrets } from '../secrets/fake-secrets.ts'
import { quoratePackageRoot } from '../roots.ts'
import { startSimulatedLab } from '../simulator/lab.ts'
import type { Renderer } from '../../../renderers/renderer.ts'
import { runDeployment } from '../deploy/deploy.ts'
import { listJumpHosts } from '../rollout/planner-options.ts'
import { writeWithFolders, simStateFolder } from '../simulator/host-folder.ts'
import { createSimulatedDeployer } from '../simulator/deployer.ts'
import { secretsFileName } from '../definition/secrets-file.ts'
import { parseAgeIdentities } from '../secrets/identities.ts'
import { decryptSopsDataKey, generateAgeIdentityFile } from '../secrets/age-keys.ts'
import { createSopsText, updateSopsText } from '../secrets/sops-cipher.ts'
import { parseSopsFile } from '../secrets/sops-file.ts'
import { unique, filterValues } from '../../../renderers/shared/collections.ts'
import { adaptRenderingToTestDoubles } from './adapt-to-test-doubles.ts'
import type { BenchmarkSshPortsAndKeys } from './loopback-connector.ts'
import { disableLabScripts } from '../simulator/skip-lab-commands.ts'
import { createInstalledLauncher, createBenchRepository, runBenchProgram } from './programs.ts'
import {
  startSandboxedSshServers,
  readServerPublicKey,
  type SandboxedHost,
  type SandboxedSshServers,
} from './openssh-servers.ts'
import { readExampleLab, renderLabSources, type PlannedBenchRollout } from './rollout-estimates.ts'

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
  const hostsFolder = join(folder, 'hosts')
  const snapshot = join(folder, 'deployed')
  const repository = join(folder, 'git')
  const renderers = await loadServiceRenderers(quoratePackageRoot)
  const declared = renderLabSources(readExampleLab(), renderers).secrets
  const secrets = await pregenerateFakeSecrets(declared)
  const env = { SOPS_AGE_KEY_FILE: join(folder, 'age.key') }
  const sources = [...readExampleLab(), ...(await encryptBenchmarkSecrets(declared, secrets, env.SOPS_AGE_KEY_FILE))]
  const current = adaptRenderingToTestDoubles(renderLabSources(sources, renderers))
  const launcher = createInstalledLauncher(folder)
  const names = unique(changes.flatMap(({ after }) => Object.keys(after.hosts)))
  const sandboxes = names.map((name) => describeSandbox(hostsFolder, name))
  const servers = await startSandboxedSshServers(folder, sandboxes)
  try {
    installHostKeys(hostsFolder, current, servers)
    disableLabScripts(hostsFolder, current, ['custom'])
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
      disableLabScripts(hostsFolder, after, ['custom'])
      // The simulated lab powers a guest in `guests` off until its node starts it.
      const guests = filterValues(after.guests ?? {}, (_, name) => current.hosts[name] === undefined)
      const simulated = await startSimulatedLab({
        rendering: { ...after, guests },
        folder: hostsFolder,
        pace: 1,
        manualInstalls: 'all',
      })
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
  const ports: Record<string, number> = {}
  let knownHosts = ''
  for (const { host, way } of Object.values(hosts)) {
    const port = servers.port(host)
    for (const address of way.addresses) ports[address] = port
    if (way.guest === undefined) knownHosts += `[127.0.0.1]:${port} ${readServerPublicKey(servers, host)}`
  }
  return { ports, knownHosts, identity: servers.identity }
}

/**
 * The hosts start with their files in place, because adopting them is faster than deploying everything. They are left in
 * `folder`, powered off. Every timed run starts from this state.
 */
async function deployToNewSimulatedHosts(
  folder: string,
  target: LabRendering,
  renderers: readonly Renderer[],
  secrets: SecretValueProvider,
): Promise<void> {
  const lab = await startSimulatedLab({ rendering: target, folder, pace: 50, configured: secrets })
  try {
    // The test doubles of pct and qm look for this file on the guest's node.
    for (const { node, vmid } of Object.values(target.guests ?? {}))
      writeWithFolders(join(lab.folder(node), 'run/guests', String(vmid)), 'running')
    const { defaults } = createSimulatedDeployer(lab, target, 'bench')
    const deployLast = listJumpHosts(target)
    const { failure } = await runDeployment({ ...defaults, target, renderers, secrets, adopt: true, deployLast })
    if (failure !== null) throw new Error(`the first deployment failed: ${failure.what}`)
  } finally {
    await lab.close()
  }
}

/**
 * Returns a secrets.yaml with throwaway values, so that a timed deployment decrypts it like any other. Writes a new age
 * identity to `keyFile`. Returns no file if the lab stores no secret.
 */
export async function encryptBenchmarkSecrets(
  declared: LabRendering['secrets'],
  values: SecretValueProvider,
  keyFile: string,
): Promise<readonly LabSourceFile[]> {
  const [first, ...others] = Object.entries(declared)
    .filter(([, { madeOn }]) => madeOn === undefined)
    .map(([id, { kind }]) => ({
      path: id.split('.'),
      value: values.value(id, kind, kind === 'rsa-key-pair' ? 'private' : 'whole'),
    }))
  if (first === undefined) return []
  let text = requireText(await createSopsText([await generateAgeIdentityFile(keyFile)], first))
  const identities = parseAgeIdentities(readFileSync(keyFile, 'utf8'), keyFile)
  const found = await decryptSopsDataKey(parseSopsFile(text, secretsFileName).recipients, identities, secretsFileName)
  for (const secret of others)
    text = requireText('key' in found ? updateSopsText(text, secretsFileName, found.key, secret) : null)
  return [{ path: secretsFileName, text }]
}

function requireText(text: string | null): string {
  if (text === null) throw new Error("the benchmark's secrets cannot be encrypted")
  return text
}

/** The test double of chown records a file's owner here, under the file's inode number. */
const ownersFolder = join(simStateFolder, 'owners')

/** Copies the folder with the hosts' root directories, replacing `to`. The hosts must be powered off. */
export function copySimulatedHosts(from: string, to: string): void {
  removeSimulatedHosts(to)
  execFileSync('cp', ['-a', from, to])
  for (const host of readdirSync(from).filter((name) => existsSync(join(from, name, ownersFolder))))
    copyRecordedOwners(join(from, host), join(to, host))
}

export function removeSimulatedHosts(folder: string): void {
  // Without quorum, /etc/pve is read-only for an ordinary user.
  spawnSync('chmod', ['-R', 'u+rwX', folder])
  // Retry, because a process started by a session may briefly outlive its connection.
  rmSync(folder, { recursive: true, force: true, maxRetries: 10, retryDelay: 100 })
}

function copyRecordedOwners(from: string, to: string): void {
  const recorded = new Set(readdirSync(join(from, ownersFolder)))
  const newInodes = listInodes(to)
  rmSync(join(to, ownersFolder), { recursive: true })
  mkdirSync(join(to, ownersFolder))
  for (const [path, inode] of listInodes(from)) {
    const newInode = newInodes.get(path)
    if (recorded.has(inode) && newInode !== undefined)
      copyFileSync(join(from, ownersFolder, inode), join(to, ownersFolder, newInode))
  }
}

/** Inode numbers by relative path. */
function listInodes(root: string): ReadonlyMap<string, string> {
  const output = execFileSync('find', [root, '-printf', String.raw`%i %P\n`], { encoding: 'utf8' })
  return new Map([...output.matchAll(/^(\d+) (.+)$/gm)].map(([, inode = '', path = '']) => [path, inode]))
}
