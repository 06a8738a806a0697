/** `quorate restore-test`: restores the newest backup of guests beside them, tries it, and removes it again. */
import { atWork, type WorkOptions } from './cli/at-work.ts'
import { harmless } from './lib/definition/shown.ts'
import { restoreTest, type Restored } from './lib/deployment/restore/restore-test.ts'
import { refuseUnknownHosts } from './lib/bundle/unknown-hosts.ts'
import { FailureError, type Exit } from './lib/failure.ts'
import { overSsh } from './cli/reach.ts'
import type { Terminal } from './cli/terminal.ts'

/** `words`: the guests; none: all that have `backup:`. 4 where one of them fails. */
export async function testRestores(
  options: WorkOptions & { readonly words: readonly string[] },
  terminal: Terminal,
  reach = overSsh,
): Promise<Exit> {
  const { words, apply } = options
  const { lab, onHosts, ...work } = await atWork(options, terminal, reach)
  refuseUnknownHosts(work.target, words, 'quorate restore-test')
  const hosts = Object.values(lab.hosts).filter(({ name, guest }) =>
    words.length === 0 ? guest?.backup !== undefined : words.includes(name),
  )
  const node = hosts.find(({ guest }) => guest === null)
  if (hosts.length === 0 || node !== undefined) {
    const what = node === undefined ? 'no guest has "backup" in its file' : `${node.name} is a node`
    throw new FailureError(
      { code: 'usage', what, where: 'quorate restore-test', now: 'nothing was restored', next: 'name a guest' },
      2,
    )
  }
  const guests: Restored[] = []
  await onHosts(async (place) => {
    for (const host of hosts) guests.push(await restoreTest({ ...place, ...work, apply }, host))
  })
  const text = guests.flatMap(linesOf).map(harmless).join('\n')
  terminal.out(`${options.json ? JSON.stringify({ format: 1, lab: lab.name, guests }, null, 2) : text}\n`)
  return guests.every(({ failure }) => failure === null) ? 0 : 4
}

function linesOf({ guest, backup, passed, skipped, failure }: Restored): readonly string[] {
  if (failure !== null)
    return [`${guest}  failed: ${failure.what} (${failure.where})`, `  now   ${failure.now}`, `  next  ${failure.next}`]
  if (passed.length === 0) return [`${guest}  there is room for ${backup}; --apply restores and tries it`]
  const line = `${guest}  ${backup} was restored, tried and removed: ${passed.join(' · ')}`
  if (skipped === undefined) return [line]
  const names = skipped.length === 0 ? '' : ` (${skipped.join(' · ')})`
  return [line, `  note  Its services were not probed${names}. That needs qemu-guest-agent in the VM.`]
}
