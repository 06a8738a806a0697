/** Gives every node the local files that guests need, because a guest may migrate or fail over to any node. */
import { typicalTime } from '../../rollout/typical-times.ts'
import { isSelectedByOnly } from '../../hosts/host-selection.ts'
import { mapConcurrently } from '../../map-concurrently.ts'
import type { DeployOperation, OperationKind } from '../../engine/operation-kind.ts'
import { inspectFilesOnHost } from '../../hosts/state/inspect.ts'
import { runOrFail } from '../../hosts/command-runner.ts'
import { unique } from '../../../../renderers/shared/collections.ts'
import { writeMissingVendorFiles } from '../../proxmox/guests/create-guest.ts'
import type { Hosts } from '../../hosts/hosts.ts'
import { defineOperation, defineBookkeeping } from './define.ts'

const files = { u: '/etc/subuid', g: '/etc/subgid' }
const appendScript =
  'file=${QUORATE_ROOT-}$1; shift; { [ -z "$(tail -c 1 "$file")" ] || echo; printf "%s\\n" "$@"; } >>"$file" && sync "$file"'

/** Lets root use the IDs of the containers' ID maps. */
export const subordinateIds: OperationKind = {
  async plan({ run, facts }) {
    const ranges = Object.entries(run.target.guests ?? {}).flatMap(([name, { idMap = [], node }]) =>
      idMap.length > 0 && [name, node].some((host) => isSelectedByOnly(run, host)) ? idMap : [],
    )
    if (ranges.length === 0) return []
    const nodes = [...facts.values()].filter(({ pve }) => pve !== null)
    return (await mapConcurrently(nodes, ({ host }) => planMissingIds(run, host, ranges))).flat()
  },
}

async function planMissingIds({ session }: Hosts, host: string, ranges: readonly string[]): Promise<DeployOperation[]> {
  const { texts } = await inspectFilesOnHost(host, session, [], Object.values(files))
  return Object.entries(files).flatMap(([kind, path]) => {
    const wanted = ranges.filter((range) => range.startsWith(kind))
    const lines = listMissingLines(texts[path] ?? '', wanted)
    if (lines.length === 0) return []
    const command = ['sh', '-c', appendScript, 'sh', path, ...lines]
    return defineOperation(`allow-sub${kind}ids`, host, {
      title: `append ${lines.join(', ')} to ${path}`,
      done: `appended ${lines.join(', ')} to ${path}`,
      hosts: [host],
      when: 'before-rollout',
      duration: typicalTime('bookkeeping'),
      run: async ({ run }) => {
        await runOrFail(run.commands, host, command, `writing ${path}`)
      },
    })
  })
}

/** Adjacent lines count as one range, as they do for newuidmap. */
function listMissingLines(text: string, ranges: readonly string[]): readonly string[] {
  const allowed = [...text.matchAll(/^(?:root|0):(\d+):(\d+)$/gm)]
    .map(([, first, count]) => [Number(first), Number(count)] as const)
    .toSorted(([a], [b]) => a - b)
  const lines = ranges.flatMap((range) => {
    const [first = 0, count = 0] = range.split(' ').slice(2).map(Number)
    const end = allowed.reduce((next, [from, length]) => (from <= next ? Math.max(next, from + length) : next), first)
    return end >= first + count ? [] : [`root:${first}:${count}`]
  })
  return unique(lines)
}

/** Gives the cloud-init vendor files of existing VMs to the nodes that lack them, such as a node that has just joined. */
export const vendorFiles: OperationKind = {
  plan({ state, hasWork }) {
    const guests = state?.target.guests ?? {}
    if (!hasWork || Object.values(guests).every(({ vendorData }) => vendorData === undefined)) return []
    const copy = defineBookkeeping('vendor-files', 'all nodes', {
      title: 'copy missing cloud-init vendor files',
      done: 'copied missing cloud-init vendor files',
      when: 'after-rollout',
      async run(context) {
        const nodes = await writeMissingVendorFiles(context.run.session, context.state.facts, guests)
        return nodes.length === 0 ? 'nothing-to-do' : { done: `copied cloud-init vendor files to ${nodes.join(', ')}` }
      },
    })
    return [copy]
  },
}
