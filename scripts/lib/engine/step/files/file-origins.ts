import type { FileChange } from '../../../bundle/file-change.ts'
import type { FileOrigin, StagedFile } from '../../../hosts/client/stage.ts'
import type { InspectedHostFiles } from '../../../hosts/state/inspect.ts'

/** What the host must remember about an essential file once the step is confirmed. Empty if that does not change. */
export function describeFileOrigin(
  { path, kind, leftover }: FileChange,
  { op, expectedHash }: StagedFile,
  { managed }: InspectedHostFiles,
): readonly FileOrigin[] {
  const record = (origin: FileOrigin['origin']) => [{ path, origin, hash: expectedHash }]
  if (kind === 'removed') return record(op === 'put' && leftover === 'certain' ? 'left' : 'none')
  if (managed.some((file) => file.path === path)) return []
  return record(expectedHash === 'absent' ? 'created' : 'none')
}
