/** Looks through the files of a container's volume for those that a backup could leave out. */
import { runReadOnlyHostCommand } from '../../../hosts/client/commands.ts'
import { requireCommandSuccess } from '../../../hosts/command-runner.ts'
import type { Session } from '../../../hosts/session.ts'
import script from './scan-volume.sh'

export interface VolumeScanRequest {
  /** The volume ID. */
  readonly source: string
  /** The values of lxc.idmap. Empty for a privileged container. */
  readonly idMap: readonly string[]
  /** The paths on the volume that other volumes are mounted over. */
  readonly covered: readonly string[]
}

/** The first file of its kind and detail. */
export interface FileFinding {
  /**
   * "covered": below the covered path in `detail`. "attribute": has the extended attribute in `detail`, which is "user.*"
   * for all of that namespace. "other-file-system": in a nested dataset or subvolume. "pxarexclude": such a file with a
   * pattern. Only with an ID map, "lost+found": in a folder of that name, and "unreadable": by the container's root.
   */
  readonly kind: 'covered' | 'attribute' | 'other-file-system' | 'pxarexclude' | 'lost+found' | 'unreadable'
  readonly detail: string
  /** On the volume. */
  readonly path: string
}

export interface VolumeScan {
  readonly findings: readonly FileFinding[]
  /** An archive has at least this size before it is compressed. */
  readonly minimumBytes: number
}

/** Without progress, the lease is renewed for 15 minutes. */
const scanSeconds = 600

/** Throws a FailureError unless it has seen every file. */
export async function scanVolume(session: Session, node: string, request: VolumeScanRequest): Promise<VolumeScan> {
  const { source, idMap, covered } = request
  const argv = ['sh', '-c', script.text, 'sh', source, idMap.join(','), ...covered]
  const result = await runReadOnlyHostCommand(session, node, argv, scanSeconds, { retry: false })
  const output = requireCommandSuccess(node, `looking through the files of ${source}`, result)

  const records = output.split('\n').map((line) => line.split('\t'))
  const findings = records.filter((fields) => fields.length === 3)
  return {
    findings: findings.map(([kind, detail = '', path = '']) => ({ kind: kind as FileFinding['kind'], detail, path })),
    minimumBytes: Number(records.find(([kind]) => kind === 'bytes')?.[1]),
  }
}
