/** Puts the benchmark's lab into a repository with workflows, and brings its simulated hosts to the first commit. */
import { execFileSync } from 'node:child_process'
import { renameSync, rmSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { runBenchProgram } from '../../../scripts/lib/bench/programs.ts'
import { filterValues } from '../../../renderers/shared/collections.ts'
import type { LabRendering } from '../../../scripts/lib/bundle/rendering.ts'
import { createFakeSecrets } from '../../../scripts/lib/secrets/fake-secrets.ts'
import { writeWithFolders } from '../../../scripts/lib/simulator/host-folder.ts'
import { startSimulatedLab, type SimulatedLab } from '../../../scripts/lib/simulator/lab.ts'
import type { TemporaryRepository } from '../../bundle/temporary-repository.ts'
import { runOnSimulatedHost } from '../../deployment/simulated-docker.ts'
import { GithubLab } from '../../workflows/act/harness/github-lab.ts'
import type { QuorateVersion } from '../../workflows/act/harness/installed-labs.ts'
import { addContainer, applicationHost, generateLab, listApplications, type LabSize } from './lab.ts'

export interface DailyLab {
  readonly github: GithubLab
  /** Runs the installed command in the clone. Throws if it fails. */
  readonly quorate: (args: readonly string[]) => Promise<unknown>
  readonly deploy: () => Promise<unknown>
  /** Leaves out the logins through a jump host. */
  readonly countLogins: () => number
  /** As the workflow does after a deployment. */
  readonly pushDeployedRef: () => void
}

const program = 'node_modules/.bin/quorate'
const deployedRef = 'refs/quorate/deployed'

export async function startDailyLab(
  version: QuorateVersion,
  size: LabSize,
  { hasHosts }: { readonly hasHosts: boolean },
): Promise<DailyLab> {
  let logins = 0
  const github = await GithubLab.start({
    version,
    async startHosts(clone, folder) {
      const planned = await writeLab(clone, size)
      const hosts = hasHosts
        ? await startConfiguredHosts(planned, size, folder)
        : await startSimulatedLab({ rendering: { ...planned.current, hosts: {}, guests: {} }, folder, pace: 1 })
      return { ...hosts, dial: (address, port) => ((logins += 1), hosts.dial(address, port)) }
    },
  })

  const identity = join(github.home, 'identity')
  writeFileSync(identity, github.hosts.privateKey, { mode: 0o600 })
  const env = { HOME: github.home, SSH_AUTH_SOCK: '' }
  const quorate = (args: readonly string[]) => runBenchProgram(program, args, { cwd: github.clone.folder, env })
  const deploy = (...options: readonly string[]) => quorate(['deploy', '--apply', '--identity', identity, ...options])
  const pushDeployedRef = () => void github.clone.git('push', '-q', '--force', 'origin', deployedRef)

  await github.commitToMain()
  if (hasHosts) await deploy('--adopt')
  else github.clone.git('update-ref', deployedRef, 'HEAD')
  pushDeployedRef()
  return { github, quorate, deploy, countLogins: () => logins, pushDeployedRef }
}

interface Renderings {
  readonly current: LabRendering
  /** With the containers that the rows add. */
  readonly later: LabRendering
}

/** The installed version renders the lab, because another one may generate other files. */
async function writeLab(clone: TemporaryRepository, size: LabSize): Promise<Renderings> {
  const render = () => {
    const output = execFileSync(program, ['render', '--json'], {
      cwd: clone.folder,
      maxBuffer: Infinity,
      stdio: 'pipe',
    })
    return JSON.parse(output.toString()) as LabRendering
  }
  const added = { ...addContainer(size.guests), ...addContainer(size.guests + 1) }

  rmSync(join(clone.folder, 'lab'), { recursive: true })
  await clone.write({ ...generateLab(size), ...added })
  const later = render()
  for (const path of Object.keys(added)) rmSync(join(clone.folder, path))
  return { current: render(), later }
}

/** The hosts start with their files and containers in place, because adopting them needs no soak. */
async function startConfiguredHosts(
  { current, later }: Renderings,
  size: LabSize,
  folder: string,
): Promise<SimulatedLab> {
  const rendering = {
    ...later,
    hosts: filterValues({ ...later.hosts, ...current.hosts }, ({ way }) => way.noLogin !== true),
    contents: { ...later.contents, ...current.contents },
  }
  const uncreatedGuests = Object.keys(later.hosts).filter((name) => current.hosts[name] === undefined)
  const hosts = await startSimulatedLab({
    rendering,
    folder,
    pace: 1,
    configured: createFakeSecrets(),
    uncreatedGuests,
  })

  // The test doubles of pct and qm look for this file on the guest's node.
  for (const { node, vmid } of Object.values(current.guests ?? {}))
    writeWithFolders(join(hosts.folder(node), 'run/guests', String(vmid)), 'running')
  addMonitoringDoubles(join(folder, '.lab/bin'))

  for (const { host, parts } of Object.values(current.hosts))
    for (const { path, owner } of parts.flatMap(({ files }) => files))
      if (owner !== 'root:root') runOnSimulatedHost(hosts.folder(host), ['chown', owner, `.${path}`])

  const docker = hosts.folder(applicationHost)
  const applications = listApplications(size.applications)
  for (const name of applications) runOnSimulatedHost(docker, ['docker', 'compose', 'up', '--detach'], `/opt/${name}`)
  // The application that is updated also needs the records that its first step would have left.
  runOnSimulatedHost(docker, ['quorate-app', 'up', applications[0]!])
  return hosts
}

/** The simulator lacks these. The checkers accept every file, and a node exporter works as soon as it has its settings. */
function addMonitoringDoubles(bin: string): void {
  const listener = String.raw`s/.*listen-address=\([0-9.]*:9100\).*/LISTEN 0 4096 \1 0.0.0.0:*/p`
  const scripts = {
    promtool: '',
    amtool: '',
    ss: `case $* in *:9100) exec sed -n '${listener}' "$QUORATE_ROOT/etc/default/prometheus-node-exporter" ;; esac
exec "${bin}/ss-of-simulator" "$@"`,
    find: `case $* in *quorate.prom*) exec echo quorate.prom ;; esac
exec "${bin}/../system/find" "$@"`,
  }

  renameSync(join(bin, 'ss'), join(bin, 'ss-of-simulator'))
  for (const [name, text] of Object.entries(scripts))
    writeFileSync(join(bin, name), `#!/bin/sh\n${text}\n`, { mode: 0o755 })
}
