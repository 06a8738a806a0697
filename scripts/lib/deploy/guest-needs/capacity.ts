/** Warns if the guests of a run together get more space or memory than is free. Both can be overcommitted. */
import { sumBy, unique } from '../../../../renderers/shared/collections.ts'
import { formatTruncatedList } from '../../../../renderers/shared/words.ts'
import { nullForFailure } from '../../failure.ts'
import { formatGibibytes } from '../../format-bytes.ts'
import { mapConcurrently } from '../../map-concurrently.ts'
import { parseMemoryBytes } from '../../proxmox/guests/needs/list-needs.ts'
import { querySpareMemoryBytes } from '../../proxmox/spare-memory.ts'
import type { NeedsSurvey } from './survey.ts'

/** A container's memory is only a limit, so up to this amount is not worth the second that pvesh takes to start. */
const uncheckedContainerBytes = 4 * 2 ** 30

export async function describeShortages(survey: NeedsSurvey): Promise<readonly string[]> {
  const nodes = unique(survey.needs.map(({ node }) => node))
  const memory = await mapConcurrently(nodes, (node) => describeMemoryShortage(survey, node))
  return [...(await describeSpaceShortages(survey)), ...memory.flat()]
}

async function describeSpaceShortages({ outlook, needs }: NeedsSurvey): Promise<readonly string[]> {
  const disks = []
  for (const { name, storages } of needs)
    for (const { node, storage, bytes = 0 } of storages) {
      const all = bytes === 0 ? null : await outlook.listStorages(node).catch(nullForFailure)
      const found = all?.find(({ id, isActive }) => id === storage && isActive)
      if (found === undefined) continue
      disks.push({
        name,
        bytes,
        freeBytes: found.freeBytes,
        place: `"${storage}"${found.isShared ? '' : ` on ${node}`}`,
      })
    }

  const warnings: string[] = []
  for (const [place, group] of Map.groupBy(disks, (disk) => disk.place)) {
    const neededBytes = sumBy(group, ({ bytes }) => bytes)
    const { freeBytes } = group[0]!
    if (neededBytes > freeBytes)
      warnings.push(
        `the storage ${place} has ${formatGibibytes(freeBytes)} free, but this run adds ${formatGibibytes(neededBytes)} of disks for ${formatNames(group)}; only a thin-provisioned storage takes them, and its guests fail once it is full`,
      )
  }
  return warnings
}

async function describeMemoryShortage({ outlook, needs, moving }: NeedsSurvey, node: string): Promise<string[]> {
  const guests = needs.filter((each) => each.node === node)
  const growing = guests.filter(({ memoryBytes }) => memoryBytes > 0)

  let neededBytes = sumBy(guests, ({ memoryBytes }) => memoryBytes)
  for (const { node: from, to, actual } of moving)
    neededBytes += (Number(to === node) - Number(from === node)) * parseMemoryBytes(actual.get('memory'))
  const hasVm = growing.some(({ tool }) => tool === 'qm')
  if (growing.length === 0 || neededBytes <= (hasVm ? 0 : uncheckedContainerBytes)) return []

  const spareBytes = (await querySpareMemoryBytes(outlook.commands, node).catch(nullForFailure)) ?? -Infinity
  if (neededBytes <= spareBytes) return []

  const spare =
    spareBytes === -Infinity
      ? 'does not report its free memory'
      : `can spare ${formatGibibytes(Math.max(0, spareBytes))} of memory`
  return [
    `${node} ${spare}, but this run adds ${formatGibibytes(neededBytes)} for ${formatNames(growing)}; a guest may fail to start, or be killed when the node runs out of memory`,
  ]
}

function formatNames(guests: readonly { readonly name: string }[]): string {
  return formatTruncatedList(unique(guests.map(({ name }) => name)), 10)
}
