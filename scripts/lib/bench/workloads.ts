/** The net work of a rollout on each host (its new guests, files and commands), and a check that a timed run did it. */
import { existsSync, readFileSync } from 'node:fs'
import { join } from 'node:path'
import type { FileContent, GuestCreationPlan } from '../../../renderers/renderer.ts'
import type { LabRendering } from '../bundle/rendering.ts'
import type { Rollout } from '../rollout/rollout.ts'
import { unique } from '../../../renderers/shared/collections.ts'
import { fillPlaceholders, type SecretValueProvider } from '../bundle/fill-placeholders.ts'

export interface HostWorkload {
  readonly host: string
  /** The commands that create and start the new guests of this node. "{keys}" is a file of authorized SSH keys. */
  readonly creation: readonly (readonly string[])[]
  readonly files: readonly WorkloadFile[]
  /** They run after the files are written. Each is listed once, even if several steps run it. */
  readonly commands: readonly (readonly string[])[]
}

export interface WorkloadFile {
  readonly path: string
  readonly mode: string
  /** Null for a file in which quorate manages only some entries. */
  readonly text: FileContent | null
}

/** Returns the workload of every host that the rollout writes to. */
export function listRolloutWorkPerHost(
  { waves, makes = [] }: Pick<Rollout, 'waves' | 'makes'>,
  { hosts, contents, guests = {} }: LabRendering,
): readonly HostWorkload[] {
  const writes = waves.flat().flatMap((step) => step.writes)
  const newGuests = makes.flatMap(({ host }) => guests[host] ?? [])
  return unique(writes.map(({ host }) => host)).map((host) => {
    const hostWrites = writes.filter((write) => write.host === host)
    const changed = new Set(hostWrites.flatMap(({ changes }) => changes.map(({ path }) => path)))
    const files = (hosts[host]?.parts ?? []).flatMap((part) => part.files).filter(({ path }) => changed.has(path))
    const commands: (readonly string[])[] = []
    // This is not an action, because the host script runs it for any such file.
    if (files.some(({ path }) => path.startsWith('/etc/systemd/'))) commands.push(['systemctl', 'daemon-reload'])
    for (const action of hostWrites.flatMap(({ acts }) => acts))
      commands.push('run' in action ? action.run : ['systemctl', action.do, action.unit])
    return {
      host,
      creation: newGuests.filter(({ node }) => node === host).flatMap(listCreationCommands),
      files: files.map(({ path, mode, own, content }) => ({
        path,
        mode,
        text: own === undefined ? (contents[content] ?? []) : null,
      })),
      commands: [...new Map(commands.map((command) => [JSON.stringify(command), command])).values()],
    }
  })
}

function listCreationCommands({ commands, tool, vmid }: GuestCreationPlan): readonly (readonly string[])[] {
  return [...commands, [tool, 'start', String(vmid)]]
}

/** File contents by "host/path", which is the path below the hosts' folder. A file that does not exist is absent. */
export type HostFileTexts = ReadonlyMap<string, string>

/** `hostsFolder` has one root directory per host. */
export function readWorkloadFiles(hostsFolder: string, workloads: readonly HostWorkload[]): HostFileTexts {
  const names = listFileNames(workloads).filter((name) => existsSync(join(hostsFolder, name)))
  return new Map(names.map((name) => [name, readFileSync(join(hostsFolder, name), 'utf8')]))
}

/** Leaves out the files that quorate shares with other programs, because the lab has only a part of their text. */
export function renderWorkloadFiles(workloads: readonly HostWorkload[], secrets: SecretValueProvider): HostFileTexts {
  const texts = new Map<string, string>()
  for (const { host, files } of workloads) {
    for (const { path, text } of files)
      if (text !== null) texts.set(join(host, path), fillPlaceholders(text, secrets, {}))
  }
  return texts
}

/** Throws unless every file of the workloads has changed, and has the text in `expected` if that has one. */
export function assertWorkloadFilesChanged(
  workloads: readonly HostWorkload[],
  { before, after, expected }: Readonly<Record<'before' | 'after' | 'expected', HostFileTexts>>,
): void {
  const unchanged = listFileNames(workloads).filter((name) => {
    const text = after.get(name)
    return text === undefined || text === before.get(name) || text !== (expected.get(name) ?? text)
  })
  if (unchanged.length > 0)
    throw new Error(`the run did not give these files their new content: ${unchanged.join(', ')}`)
}

function listFileNames(workloads: readonly HostWorkload[]): readonly string[] {
  return workloads.flatMap(({ host, files }) => files.map(({ path }) => join(host, path)))
}
