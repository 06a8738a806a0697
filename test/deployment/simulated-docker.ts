/** Prepares and reads the test double of Docker on a simulated host. `folder` is the host's root folder. */
import { execFileSync } from 'node:child_process'
import { dirname, join } from 'node:path'
import { readFileLines, writeFileLines, writeWithFolders } from '../../scripts/lib/simulator/host-folder.ts'
import { installSimulatedDocker } from '../../scripts/lib/simulator/install-docker.ts'

/**
 * Without a trait, an image can be pulled, and its containers keep running. A container also crashes if it starts with
 * a mounted file of its project that has the line "# embedded: refuse". A Compose file with that line is invalid.
 */
export type ImageTrait =
  /** The registry does not have it. */
  | 'missing'
  /** Exits with 1, and keeps restarting if it has a restart policy. */
  | 'crashes'
  /** Exits with 0. */
  | 'job'
  /** It has a health check with this result. A `healthcheck` in the Compose file passes by default. */
  | 'healthy'
  | 'starting'
  | 'unhealthy'
  /** With the output of the health check. */
  | `unhealthy ${string}`
  /** One line of its log. */
  | `log ${string}`
  /** A VOLUME of the image, such as "volume /data". */
  | `volume ${string}`
  /**
   * A shell command that runs whenever a container starts. "{/data/rows}" stands for that path in the container. If
   * the command fails, the container crashes. Several of these traits are one script.
   */
  | `runs ${string}`
  /** The registry serves another image under this tag, such as "is shop/db:2.0". It has the traits of that name. */
  | `is ${string}`

export interface SimulatedContainer {
  readonly id: string
  readonly name: string
  readonly project: string
  readonly service: string
  readonly image: string
  /** Such as "running" or "exited". */
  readonly state: string
}

/** Replaces the image's traits, also for the containers that exist. */
export function setImageTraits(folder: string, image: string, ...traits: readonly ImageTrait[]): void {
  const file = join(folder, 'run/sim/docker/traits')
  const others = readFileLines(file).filter((line) => !line.startsWith(`${image} `))
  writeFileLines(file, [...others, ...traits.map((trait) => `${image} ${trait}`)])
}

/** An image that upgrades the format number in `file` to its own when it starts, and crashes if it finds a higher one. */
export function migratesData(file: string, format: number): ImageTrait {
  return `runs [ ! -e {${file}} ] || [ "$(cat {${file}})" -le ${format} ] || exit 1; echo ${format} >{${file}}`
}

/** Runs a program as the host's administrator, and returns its output. Throws if it fails. */
export function runOnSimulatedHost(folder: string, [program = '', ...words]: readonly string[], cwd = '/'): string {
  const shared = join(dirname(folder), '.lab')
  const env = { PATH: `${shared}/bin:${shared}/system`, QUORATE_ROOT: folder }
  return execFileSync(program, words, { env, cwd: join(folder, cwd), encoding: 'utf8', stdio: 'pipe' })
}

export function installDockerByHand(folder: string): void {
  installSimulatedDocker(folder)
  runOnSimulatedHost(folder, ['systemctl', 'start', 'docker.service'])
}

/** Writes the files to `path`, and runs "docker compose up" there. `options` are such as ['-p', 'shop']. */
export function runProjectByHand(
  folder: string,
  path: string,
  files: Readonly<Record<string, string>>,
  options: readonly string[] = [],
): void {
  installDockerByHand(folder)
  for (const [name, text] of Object.entries(files)) writeWithFolders(join(folder, path, name), text)
  runOnSimulatedHost(folder, ['docker', 'compose', ...options, 'up', '--detach'], path)
}

/** Includes the stopped ones. Sorted by name. */
export function listContainers(folder: string): readonly SimulatedContainer[] {
  const labels = '{{.Label "com.docker.compose.project"}} {{.Label "com.docker.compose.service"}}'
  const format = `{{.Names}} {{.ID}} ${labels} {{.Image}} {{.State}}`
  const lines = runOnSimulatedHost(folder, ['docker', 'ps', '--all', '--format', format]).split('\n').filter(Boolean)
  return lines.toSorted().map((line) => {
    const [name = '', id = '', project = '', service = '', image = '', state = ''] = line.split(' ')
    return { id, name, project, service, image, state }
  })
}

/** What the daemon has done, in order: "pull IMAGE", and "create", "start", "stop" or "remove" with a container's name. */
export function listDockerEvents(folder: string): readonly string[] {
  return readFileLines(join(folder, 'run/sim/journal')).flatMap((line) => /^\S+ docker: (.*)/.exec(line)?.[1] ?? [])
}
