import { text, type Fields } from '../host/host-side.ts'

const sentences = new Map([
  ['task-running', 'an update, a migration or a backup is at work: see /var/lib/quorate/task/log'],
  ['upkeep-open', 'its update is not finished: "quorate upkeep --apply" goes on with it'],
  ['troubles-unknown', 'copies, backups and disks were not looked at lately: systemctl start quorate-health.service'],
])

/** What needs a person, as a host says when it is inspected; a sentence each. */
export function troublesIn(records: readonly Fields[]): readonly string[] {
  return records
    .flatMap(([kind = '', said, failed]) => {
      if (kind === 'kernel-pin') return describeKernelPin(said, failed)
      return kind === 'troubles' ? text(said).split('\n') : (sentences.get(kind) ?? [])
    })
    .filter((line) => line !== '')
}

function describeKernelPin(pinned = '-', failed = '-'): string {
  const pin = `quorate has pinned ${pinned === '-' ? 'the old kernel' : `the kernel ${pinned}`}`
  return failed === '-'
    ? `${pin} until a newer one has booted: "quorate upkeep --apply" tries it`
    : `${pin}, because ${failed} did not boot: "quorate upkeep --apply --retry-kernel" tries it again`
}
