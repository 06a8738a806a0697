/** Prepares and reads the test double of Docker on a simulated host. `folder` is the host's root folder. */
import { join } from 'node:path'
import { readFileLines, writeWithFolders } from '../../scripts/lib/simulator/host-folder.ts'
import { installSimulatedDocker } from '../../scripts/lib/simulator/install-docker.ts'
import { runOnSimulatedHost, setImageTraits, type ImageTrait } from '../../scripts/lib/simulator/operate-host.ts'

export { runOnSimulatedHost, setImageTraits, type ImageTrait }

export interface SimulatedContainer {
  readonly id: string
  readonly name: string
  readonly project: string
  readonly service: string
  readonly image: string
  /** Such as "running" or "exited". */
  readonly state: string
}

/** An image that upgrades the format number in `file` to its own when it starts, and crashes if it finds a higher one. */
export function migratesData(file: string, format: number): ImageTrait {
  return `runs [ ! -e {${file}} ] || [ "$(cat {${file}})" -le ${format} ] || exit 1; echo ${format} >{${file}}`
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
