/** A lab in a real Git repository with simulated nodes, for running commands as a user would. */
import { mkdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { dirname, join } from 'node:path'
import { renderers } from '../../../renderers/index.ts'
import { runDeployCommand } from '../../../scripts/commands/deploy.ts'
import type { HostTransport } from '../../../scripts/cli/host-transport.ts'
import { renderLabOrThrow } from '../../../scripts/lib/bundle/load-lab.ts'
import { parseKnownHosts } from '../../../scripts/lib/ssh/known-hosts.ts'
import type { SshHostConnector } from '../../../scripts/lib/ssh/remote.ts'
import { startSimulatedLab, type SimulatedLab, type SimulatedLabOptions } from '../../../scripts/lib/simulator/lab.ts'
import { createTemporaryRepository, type TemporaryRepository } from '../../bundle/temporary-repository.ts'
import { createSshConnector } from '../../../scripts/lib/ssh/connector.ts'
import { recordingTerminal } from '../../tools/recording-terminal.ts'
import type { DeployCommandOptions } from '../../../scripts/cli/deploy-lab.ts'

export interface GitLab {
  readonly repository: TemporaryRepository
  readonly hosts: SimulatedLab
  readonly reach: HostTransport
  /** The lab's folder. */
  readonly lab: string
  /** Replaces the lab with exactly these files and commits them. Returns the commit hash. */
  commit(files: GitLabFiles): Promise<string>
  /** Runs `quorate deploy`, by default with --apply. `through` wraps the connections. */
  deploy(
    options?: Partial<DeployCommandOptions>,
    through?: (connect: SshHostConnector) => SshHostConnector,
  ): Promise<CapturedRun>
  /** Returns the commit of refs/quorate/deployed, or null if the ref does not exist. */
  deployed(): string | null
  /** Returns the content of a host's file, or null if it does not exist. */
  read(host: string, path: string): string | null
  close(): Promise<void>
}

/** File contents by path relative to the lab's folder. */
export type GitLabFiles = Readonly<Record<string, string>>

export interface CapturedRun {
  readonly exit: number
  readonly out: string
  readonly note: string
}

const base: GitLabFiles = {
  'lab.yaml': 'name: small\nplatform: debian\nmanagement: { user: root, port: 22, network: public }\n',
  'networks.yaml': 'public:\n  title: Public\n  carrier: physical\n  subnets: [192.0.2.0/24]\n',
}

/**
 * Returns a lab with these nodes, where n1 has 192.0.2.11 and so on. `items` is the text of lab/services/custom.yaml,
 * and `files` go below lab/files.
 */
export function buildGitLabFiles(nodes: readonly string[], items: string, files: GitLabFiles): GitLabFiles {
  const definitions = nodes.map((name) => [`nodes/${name}.yaml`, nodeFile(name)] as const)
  const sources = Object.entries(files).map(([path, text]) => [`files/${path}`, text] as const)
  return { ...base, ...Object.fromEntries([...definitions, ...sources]), 'services/custom.yaml': items }
}

function nodeFile(name: string): string {
  const id = Number(name.slice(1))
  return `title: ${name}\nid: ${id}\naddresses:\n  public: { port: eno1, address: 192.0.2.${10 + id}/24, gateway: 192.0.2.1 }\n`
}

/**
 * Starts the unconfigured simulated nodes of a lab. `superset` must contain every node and every requirement of any
 * later commit.
 */
export async function startGitLab(
  superset: GitLabFiles,
  hostOptions: Pick<SimulatedLabOptions, 'proxmox' | 'uncreatedGuests'> = {},
): Promise<GitLab> {
  const repository = await createTemporaryRepository()
  const lab = join(repository.folder, 'lab')
  const writeLab = (files: GitLabFiles) => {
    rmSync(lab, { recursive: true, force: true })
    for (const [path, text] of Object.entries(files)) {
      mkdirSync(dirname(join(lab, path)), { recursive: true })
      writeFileSync(join(lab, path), text)
    }
  }
  writeLab(superset)
  const silent = { note: (text: string) => process.stderr.write(text), colour: false, warnings: false }
  const rendering = await renderLabOrThrow(lab, repository.folder, renderers, silent)
  const folder = join(repository.folder, 'node_modules', 'hosts')
  const hosts = await startSimulatedLab({ rendering, folder, pace: 20, ...hostOptions })
  const knownHosts = parseKnownHosts(hosts.knownHosts)
  const identity = { privateKey: hosts.privateKey }
  const reach: HostTransport = {
    connect: (ways) => Promise.resolve(createSshConnector({ routes: ways, knownHosts, identity, dial: hosts.dial })),
    clock: hosts.clock,
  }
  return {
    repository,
    hosts,
    reach,
    lab,
    async commit(files) {
      writeLab(files)
      return repository.commit({ '.gitignore': 'node_modules/\n' })
    },
    async deploy(options = {}, through = (connect) => connect) {
      const { printed, terminal } = recordingTerminal({ columns: 120 })
      const allOptions = { ...plainDeployOptions, lab, apply: true, ...options }
      const connect: HostTransport['connect'] = async (...input) => through(await reach.connect(...input))
      const exit = await runDeployCommand(allOptions, terminal, { ...reach, connect })
      return { exit, ...printed }
    },
    deployed() {
      const ref = repository.git('for-each-ref', '--format=%(objectname)', 'refs/quorate/deployed').trim()
      return ref === '' ? null : ref
    },
    read(host, path) {
      try {
        return readFileSync(join(hosts.folder(host), path), 'utf8')
      } catch {
        return null
      }
    },
    async close() {
      await hosts.close()
      await repository.remove()
    },
  }
}

/** No overrides and no JSON output. */
export const plainDeployOptions = {
  only: [],
  cells: [],
  without: [],
  adopt: false,
  override: [],
  acceptOutage: [],
  acceptKey: [],
  artifacts: [],
  keep: false,
  json: false,
} as const
