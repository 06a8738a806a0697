/** Lets root use the IDs of the containers' ID maps, on every node, because a container may migrate or fail over. */
import { typicalTime } from '../../rollout/typical-times.ts'
import { isHostSelectedByOnlyOption } from '../../hosts/host-selection.ts'
import { mapConcurrently } from '../../map-concurrently.ts'
import type { DeployOperation, OperationKind } from '../../engine/operation-kind.ts'
import { inspectFilesOnHost } from '../../hosts/state/inspect.ts'
import { runOrFail } from '../../hosts/command-runner.ts'
import { unique } from '../../../../renderers/shared/collections.ts'

const files = { u: '/etc/subuid', g: '/etc/subgid' }
const appendScript =
  'file=${QUORATE_ROOT-}$1; shift; { [ -z "$(tail -c 1 "$file")" ] || echo; printf "%s\\n" "$@"; } >>"$file" && sync "$file"'

export const subordinateIds: OperationKind = {
  async plan({ run, facts }) {
    const ranges = Object.entries(run.target.guests ?? {}).flatMap(([name, { idMap = [], node }]) =>
      idMap.length > 0 && [name, node].some((host) => isHostSelectedByOnlyOption(run, host)) ? idMap : [],
    )
    if (ranges.length === 0) return []
    const planned = await mapConcurrently(
      [...facts.values()].filter(({ pve }) => pve !== null),
      async ({ host }) => {
        const { texts } = await inspectFilesOnHost(host, run.session, [], Object.values(files))
        return Object.entries(files).flatMap(([kind, path]): readonly DeployOperation[] => {
          const lines = listMissingLines(
            texts[path] ?? '',
            ranges.filter((range) => range.startsWith(kind)),
          )
          if (lines.length === 0) return []
          return [
            {
              kind: `allow-sub${kind}ids`,
              subject: host,
              title: `append ${lines.join(', ')} to ${path}`,
              done: `appended ${lines.join(', ')} to ${path}`,
              hosts: [host],
              when: 'before-rollout',
              duration: typicalTime('bookkeeping'),
              run: async ({ run: { commands } }) =>
                void (await runOrFail(
                  commands,
                  host,
                  ['sh', '-c', appendScript, 'sh', path, ...lines],
                  `writing ${path}`,
                )),
            },
          ]
        })
      },
    )
    return planned.flat()
  },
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
