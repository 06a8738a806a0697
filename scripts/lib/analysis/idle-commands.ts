/** An item's commands run in a step, and only a changed file causes one. This finds the changed commands that no step runs. */
import { isDeepStrictEqual } from 'node:util'
import {
  defineEffect,
  type HostAction,
  type Lab,
  type LabEffect,
  type ManagedFile,
  type Part,
  type Renderer,
} from '../../../renderers/renderer.ts'
import { groupByKey } from '../../../renderers/shared/collections.ts'
import { isCustomPart } from '../../../renderers/shared/model/part.ts'
import { quoteShellWord } from '../../../renderers/shared/quote-shell-word.ts'
import { cachedServiceSettings } from '../definition/service-settings.ts'
import { abbreviateHostList } from '../hosts/host-selection.ts'
import type { Step } from '../rollout/rollout.ts'

type ItemCommands = Pick<Part, 'id' | 'check' | 'probe'> & { readonly files: readonly Pick<ManagedFile, 'onChange'>[] }

interface HostItems {
  readonly host: string
  readonly before: readonly ItemCommands[]
  readonly after: readonly ItemCommands[]
}

export interface IdleCommand {
  readonly kind: 'action' | 'check' | 'probe'
  readonly item: string
  readonly command: string
  readonly hosts: readonly string[]
}

const notRun = defineEffect('command-not-run', 'notice', 'Does not run the new commands of', 'item')
const notTested = defineEffect('command-not-run', 'notice', 'Records an untested probe for', 'item')

export function describeIdleCommands(
  before: Lab,
  after: Lab,
  steps: readonly Step[],
  renderers: readonly Renderer[],
): readonly LabEffect[] {
  const custom = renderers.find(({ service }) => service === 'custom')
  const [old, next] = [before.services['custom'], after.services['custom']]
  if (custom === undefined || old === undefined || next === undefined || isDeepStrictEqual(old, next)) return []

  const listItems = (lab: Lab, host: string) => {
    const settings = cachedServiceSettings(lab, custom)[host]
    return settings === undefined ? [] : custom.parts(host, settings)
  }
  const hosts = Object.keys(after.hosts).map((host) => ({
    host,
    before: listItems(before, host),
    after: listItems(after, host),
  }))
  return findIdleCommands(hosts, steps).map((idle) =>
    (idle.kind === 'probe' ? notTested : notRun)(idle.item, explainIdleCommand(idle)),
  )
}

export function explainIdleCommand({ kind, item, command, hosts }: IdleCommand): string {
  const subject = `The changed ${kind} of ${item}`
  const where = abbreviateHostList(hosts)
  if (kind === 'probe')
    return `${subject} is tried once on ${where}, and a failure is only a warning. It will run: ${command}`
  return `${subject} does not run on ${where} until one of the item's files changes, for example by a comment. Then it will run: ${command}`
}

export function findIdleCommands(hosts: readonly HostItems[], steps: readonly Step[]): readonly IdleCommand[] {
  const stepsByPart = groupByKey(steps, ({ part }) => part)
  const found: IdleCommand[] = []

  for (const { host, before, after } of hosts) {
    for (const next of after.filter(({ id }) => isCustomPart(id))) {
      const old = before.find(({ id }) => id === next.id)
      const writes = (stepsByPart.get(next.id) ?? []).flatMap((step) =>
        step.writes.filter((each) => each.host === host),
      )
      // A removed file brings the old actions with it.
      if (old === undefined || writes.some(({ changes }) => changes.some(({ kind }) => kind !== 'removed'))) continue

      const add = (kind: IdleCommand['kind'], known: readonly HostAction[], wanted: readonly HostAction[]) => {
        for (const action of wanted.filter((each) => !known.some((other) => isDeepStrictEqual(each, other))))
          found.push({ kind, item: next.id.slice('custom.'.length), command: formatCommand(action), hosts: [host] })
      }
      add('action', [...listActions(old), ...writes.flatMap(({ acts }) => acts)], listActions(next))
      if (writes.length === 0)
        for (const kind of ['check', 'probe'] as const) add(kind, listTests(old[kind]), listTests(next[kind]))
    }
  }

  const groups = groupByKey(found, ({ kind, item, command }) => `${kind} ${item} ${command}`)
  return [...groups.values()].map((same) => ({ ...same[0]!, hosts: same.flatMap((each) => each.hosts) }))
}

/** Every deployment enables the units that should start at boot. */
function listActions({ files }: ItemCommands): readonly HostAction[] {
  return (files[0]?.onChange.acts ?? []).filter((action) => 'run' in action || action.do !== 'enable')
}

/** A new title or more time cannot make a test fail. */
function listTests(probes: Part['probe']): readonly HostAction[] {
  return probes.map(({ run, exit, stdout, stderrNot }) => ({ run, exit, stdout, stderrNot }))
}

function formatCommand(action: HostAction): string {
  return ('run' in action ? action.run : ['systemctl', action.do, action.unit]).map(quoteShellWord).join(' ')
}
