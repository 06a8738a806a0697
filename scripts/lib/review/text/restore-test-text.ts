/** The text that `restore-test` prints for one guest. */
import type { RestoreTestResult } from '../../procedures/restore-test/restore-test.ts'
import { formatFailureWithCause } from './error-text.ts'

export function formatRestoreResult(result: RestoreTestResult): readonly string[] {
  const { guest, backup, passed, skipped, otherSystem, failure } = result
  if (failure !== null) return formatFailureWithCause(`${guest}  failed: `, failure)
  if (passed.length === 0)
    return [`${guest}  there is enough space to restore ${backup}; add --apply to restore and test it`]
  const line = `${guest}  ${backup} was restored and tested, and the restored guest was removed: ${passed.join(' · ')}`
  if (otherSystem === true)
    return [line, '  note  The guest has "os: other", so quorate did not check that its system boots.']
  if (skipped === undefined) return [line]
  const names = skipped.length === 0 ? '' : ` (${skipped.join(' · ')})`
  return [line, `  note  The guest's services were not probed${names}, because that needs qemu-guest-agent in the VM.`]
}
