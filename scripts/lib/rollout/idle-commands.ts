/** An item's commands run in a step, and only a changed file causes one. This finds the changed commands that no step runs. */
import { isDeepStrictEqual } from 'node:util'
import { defineEffect, type HostAction, type LabEffect, type Probe } from '../../../renderers/renderer.ts'
import { isCustomPart } from '../../../renderers/shared/model/part.ts'
import { quoteShellWord } from '../../../renderers/shared/quote-shell-word.ts'
import type { HostBundles, PartManifest } from '../bundle/rendering.ts'
import type { Step } from './rollout.ts'
import { hideSecretsInCommand } from '../../../renderers/shared/plaintext-secrets/hide-secrets.ts'

export interface IdleCommand {
  readonly kind: 'action' | 'check' | 'probe'
  readonly item: string
  readonly command: string
  readonly hosts: readonly string[]
}

const notRun = defineEffect('command-not-run', 'notice', 'Does not run the new commands of', 'item')
const notTested = defineEffect('command-not-run', 'notice', 'Records an untested probe for', 'item')

export function describeIdleCommand(
  { kind, item, command, hosts }: IdleCommand,
  formatHosts: (hosts: readonly string[]) => string,
): LabEffect {
  const subject = `The changed ${kind} of ${item}`
  const where = formatHosts(hosts)
  if (kind === 'probe')
    return notTested(
      item,
      `${subject} is tried once on ${where}, and a failure is only a warning. It will run: ${command}`,
    )

  const until = "until one of the item's files changes, for example by a comment"
  return notRun(item, `${subject} does not run on ${where} ${until}. Then it will run: ${command}`)
}

export function findIdleCommands(
  before: HostBundles,
  after: HostBundles,
  steps: readonly Step[],
): readonly IdleCommand[] {
  const stepsByPart = Map.groupBy(steps, ({ part }) => part)
  const found: IdleCommand[] = []

  for (const { host, parts } of Object.values(after)) {
    for (const next of parts.filter(({ id }) => isCustomPart(id))) {
      const old = before[host]?.parts.find(({ id }) => id === next.id)
      if (old === undefined || isDeepStrictEqual(listCommands(old), listCommands(next))) continue

      const writes = (stepsByPart.get(next.id) ?? []).flatMap((step) =>
        step.writes.filter((each) => each.host === host),
      )
      // A removed file brings the old actions with it.
      if (writes.some(({ changes }) => changes.some(({ kind }) => kind !== 'removed'))) continue

      const add = (kind: IdleCommand['kind'], known: readonly HostAction[], wanted: readonly HostAction[]) => {
        for (const action of wanted.filter((each) => !known.some((other) => isDeepStrictEqual(each, other))))
          found.push({ kind, item: next.id.slice('custom.'.length), command: formatCommand(action), hosts: [host] })
      }
      add('action', [...listActions(old), ...writes.flatMap(({ acts }) => acts)], listActions(next))
      if (writes.length === 0)
        for (const kind of ['check', 'probe'] as const) add(kind, listTests(old[kind]), listTests(next[kind]))
    }
  }

  const groups = Map.groupBy(found, ({ kind, item, command }) => `${kind} ${item} ${command}`)
  return [...groups.values()].map((same) => ({ ...same[0]!, hosts: same.flatMap((each) => each.hosts) }))
}

function listCommands({ files, check, probe }: PartManifest): readonly unknown[] {
  return [files[0]?.onChange.acts, check, probe]
}

/** Every deployment enables the units that should start at boot. */
function listActions({ files }: PartManifest): readonly HostAction[] {
  return (files[0]?.onChange.acts ?? []).filter((action) => 'run' in action || action.do !== 'enable')
}

/** A new title or more time cannot make a test fail. */
function listTests(probes: readonly Probe[]): readonly HostAction[] {
  return probes.map(({ run, exit, stdout, stderrNot }) => ({ run, exit, stdout, stderrNot }))
}

function formatCommand(action: HostAction): string {
  return ('run' in action ? hideSecretsInCommand(action.run) : ['systemctl', action.do, action.unit])
    .map(quoteShellWord)
    .join(' ')
}
