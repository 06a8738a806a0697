/** Describes what happens to a user's essential files when they leave the lab. */
import { defineEffect, type LabEffect } from '../../../renderers/renderer.ts'
import type { FileChange } from '../bundle/compare.ts'
import { describeLeftoverFile, leftoverFileAdvice, leftoverFileCommand } from '../bundle/leftover-files.ts'
import type { Step } from '../rollout/rollout.ts'

const left = defineEffect('file-left', 'notice', 'Does not remove', 'file')
const removed = defineEffect('file-removed', 'info', 'Removes', 'file')

export function describeLeftoverFiles(
  steps: readonly Step[],
  formatHosts: (hosts: readonly string[]) => string,
): readonly LabEffect[] {
  const changes = steps.flatMap(({ writes }) =>
    writes.flatMap((write) => write.changes.filter(({ leftover }) => leftover !== undefined)),
  )
  return [...Map.groupBy(changes, ({ path, leftover }) => `${leftover} ${path}`).values()].map((pathChanges) => {
    const { path, leftover } = pathChanges[0] as FileChange
    const hosts = formatHosts(pathChanges.map(({ host }) => host))
    if (leftover === 'certain') return left(path, describeLeftoverFile(path, hosts))
    const detail = `${path} is archived and removed on ${hosts} if the host has recorded that quorate created it. Otherwise it remains in effect.`
    return removed(path, `${detail} ${leftoverFileAdvice(path)}`)
  })
}

/** The shell command with which the effect's detail ends. Null for an effect that is not about such a file. */
export function findLeftoverCommand({ subject, detail }: LabEffect): string | null {
  const command = leftoverFileCommand(subject)
  return detail.endsWith(command) ? command : null
}
