/** The net work of a rollout on each host, without checks: the guests it creates, its files and its commands. Pure. */
import type { FileContent, GuestCreationPlan } from '../../../renderers/renderer.ts'
import type { LabRendering } from '../bundle/rendering.ts'
import type { Rollout } from '../rollout/rollout.ts'
import { unique } from '../../../renderers/shared/collections.ts'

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
    const commands = [
      // This is not an action, because the host script runs it for any such file.
      ...(files.some(({ path }) => path.startsWith('/etc/systemd/')) ? [['systemctl', 'daemon-reload']] : []),
      ...hostWrites.flatMap(({ acts }) =>
        acts.map((action) => ('run' in action ? action.run : ['systemctl', action.do, action.unit])),
      ),
    ]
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
