import { describeLeftoverFile } from '../../bundle/leftover-files.ts'
import type { HostStatusReply } from '../client/inspection.ts'

/** The problems on a host that need an administrator, one sentence each, except those that its health check finds. */
export function describeHostProblems(status: HostStatusReply): readonly string[] {
  const describe = (kind: keyof typeof sentences) => (status[kind] === undefined ? [] : [sentences[kind]])
  const pin = status['kernel-pin']
  const nooutOsds = status['upkeep-noout']?.osds.match(/osd\.\d+/g)?.join(', ')
  return [
    ...describe('task-running'),
    ...describe('upkeep-open'),
    ...describe('shutting-down'),
    ...(status['startup-problems']?.lines.split('\n').filter((line) => line !== '') ?? []),
    ...describe('sshd-reduced'),
    ...(nooutOsds === undefined
      ? []
      : [
          `${nooutPrefix} ${nooutOsds}, so Ceph does not rebuild their data while they are down; run "quorate upkeep --apply" to remove the flag once they are up`,
        ]),
    ...(pin === undefined ? [] : [describeKernelPin(pin.pinned, pin.failed)]),
    ...(status.troubles?.lines.split('\n').filter((line) => line !== '') ?? []),
    ...status.leftover
      .filter(({ path }) => !status.managed.some((file) => file.path === path))
      .map(({ path }) => describeLeftoverFile(path)),
  ]
}

/** Whether the list of open work says the same. `status --json` has both. */
export function isAboutOpenWork(problem: string): boolean {
  return [sentences['upkeep-open'], sentences['shutting-down'], nooutPrefix].some((text) => problem.startsWith(text))
}

const nooutPrefix = 'upkeep has set noout on'

const sentences = {
  'sshd-reduced':
    'a rollback restored an invalid file, so sshd runs without some of its settings and would not start at boot; fix the file that "sshd -t" names',
  'task-running': 'an update, migration or backup is running; see /var/lib/quorate/task/log',
  'upkeep-open': 'its update is unfinished; run "quorate upkeep --apply" to resume it',
  'shutting-down': 'a shutdown of the lab is running or has stopped halfway; "quorate startup --apply" undoes it',
}

function describeKernelPin(pinned: string | null, failed: string | null): string {
  const pin = `quorate has pinned ${pinned === null ? 'the old kernel' : `the kernel ${pinned}`}`
  return failed === null
    ? `${pin} until a newer one has booted; run "quorate upkeep --apply" to try the newer one`
    : `${pin}, because ${failed} did not boot; run "quorate upkeep --apply --retry-kernel" to try it again`
}
