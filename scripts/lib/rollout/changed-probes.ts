/** An item's checks and probes run in its steps, and changing one causes no step. This finds those that no step runs. */
import { isDeepStrictEqual } from 'node:util'
import { defineEffect, type LabEffect, type Probe } from '../../../renderers/renderer.ts'
import { isCustomPart } from '../../../renderers/shared/model/part.ts'
import { quoteShellWord } from '../../../renderers/shared/quote-shell-word.ts'
import type { HostBundles } from '../bundle/rendering.ts'
import { writtenHosts, type Step } from './rollout.ts'
import { hideSecretsInCommand } from '../../../renderers/shared/plaintext-secrets/hide-secrets.ts'

export interface ChangedProbe {
  readonly kind: 'check' | 'probe'
  readonly item: string
  readonly command: string
  readonly hosts: readonly string[]
}

const notRun = defineEffect('command-not-run', 'notice', 'Records an untested check for', 'item')
const notTested = defineEffect('command-not-run', 'notice', 'Records an untested probe for', 'item')

export function describeChangedProbe(
  { kind, item, command, hosts }: ChangedProbe,
  formatHosts: (hosts: readonly string[]) => string,
): LabEffect {
  const subject = `The changed ${kind} of ${item}`
  const where = formatHosts(hosts)
  if (kind === 'probe')
    return notTested(
      item,
      `${subject} is tried once on ${where}, and a failure is only a warning. It will run: ${command}`,
    )

  return notRun(item, `${subject} does not run on ${where} until the item next changes. Then it will run: ${command}`)
}

export function findChangedProbes(
  before: HostBundles,
  after: HostBundles,
  steps: readonly Step[],
): readonly ChangedProbe[] {
  const stepsByPart = Map.groupBy(steps, ({ part }) => part)
  const found: ChangedProbe[] = []

  for (const { host, parts } of Object.values(after)) {
    for (const next of parts.filter(({ id }) => isCustomPart(id))) {
      const old = before[host]?.parts.find(({ id }) => id === next.id)
      if (old === undefined || isDeepStrictEqual([old.check, old.probe], [next.check, next.probe])) continue
      if (stepsByPart.get(next.id)?.some((step) => writtenHosts(step).includes(host)) === true) continue

      const item = next.id.slice('custom.'.length)
      for (const kind of ['check', 'probe'] as const) {
        const changed = next[kind].filter((probe) => !old[kind].some((known) => isSameTest(known, probe)))
        for (const probe of changed) found.push({ kind, item, command: formatCommand(probe), hosts: [host] })
      }
    }
  }

  const groups = Map.groupBy(found, ({ kind, item, command }) => `${kind} ${item} ${command}`)
  return [...groups.values()].map((same) => ({ ...same[0]!, hosts: same.flatMap((each) => each.hosts) }))
}

/** A new title or more time cannot make a test fail. */
function isSameTest(one: Probe, other: Probe): boolean {
  return (['run', 'exit', 'stdout', 'stderrNot'] as const).every((key) => isDeepStrictEqual(one[key], other[key]))
}

function formatCommand({ run }: Probe): string {
  return hideSecretsInCommand(run).map(quoteShellWord).join(' ')
}
