/** The nodes keep a summary of each guest's manifest, because a stopped guest cannot be asked for its own. */
import type { Renderer } from '../../../../renderers/renderer.ts'
import { isCustomPart } from '../../../../renderers/shared/model/part.ts'
import { listGuestVmids } from '../../bundle/guests/guest-vmids.ts'
import { listItemActions } from '../../bundle/item-actions.ts'
import type { HostConfigBundle, LabRendering } from '../../bundle/rendering.ts'
import { listSshRouteEndpoints } from '../../bundle/ssh-route.ts'
import { computeShortDigest, type GuestFiles, type GuestFilesHeader } from '../client/guest-files.ts'
import type { Session } from '../session.ts'
import { nullForFailure } from '../../failure.ts'
import { readPmxcfsFiles } from '../read-pmxcfs.ts'
import { createQueryRunner } from '../command-runner.ts'
import { filterValues } from '../../../../renderers/shared/collections.ts'
import type { LabFacts } from './facts.ts'

/** Returns the guest's node in the lab if it has answered, and otherwise another node of that cluster. */
export function findNodeWithGuestConfig(facts: LabFacts, { way }: HostConfigBundle): string | undefined {
  const [labNode = ''] = way.via
  if (facts.get(labNode)?.pve?.isMounted === true) return labNode
  return [...facts.values()].find(({ pve }) => pve?.isMounted === true && pve.nodes.includes(labNode))?.host
}

/** By VMID, each record's header and a node that has the record. */
export function collectGuestFilesHeaders(
  facts: LabFacts,
): ReadonlyMap<number, GuestFilesHeader & { readonly node: string }> {
  const headers = new Map<number, GuestFilesHeader & { readonly node: string }>()
  for (const { host, guestFiles = [] } of facts.values())
    for (const header of guestFiles) if (!headers.has(header.vmid)) headers.set(header.vmid, { ...header, node: host })
  return headers
}

/** The guests that have managed files according to the nodes, even if the lab gives them none any more. */
export function listGuestsWithRecordedFiles(facts: LabFacts, target: LabRendering): readonly string[] {
  const headers = collectGuestFilesHeaders(facts)
  return [...listGuestVmids(target)].flatMap(([name, vmid]) => (headers.has(vmid) ? [name] : []))
}

export function summarizeGuestFiles(
  bundle: HostConfigBundle | undefined,
  commit: string | null,
  renderers: readonly Renderer[],
): GuestFiles {
  const files: Record<string, GuestFiles['files'][string]> = {}
  const actions: Record<string, NonNullable<GuestFiles['actions']>[string]> = {}
  for (const part of bundle?.parts ?? []) {
    for (const { path, renderHash } of part.files) files[path] = { service: part.service, hash: renderHash }
    if (isCustomPart(part.id) && part.files[0] !== undefined)
      actions[part.id] = { path: part.files[0].path, digest: computeShortDigest(listItemActions(part)) }
  }
  const services = filterValues(bundle?.services ?? {}, (_, name) =>
    renderers.some((renderer) => renderer.service === name && renderer.revokedAccess !== undefined),
  )
  const endpoints = bundle === undefined ? [] : listSshRouteEndpoints(bundle.way)
  return { commit, files, ...(Object.keys(actions).length > 0 && { actions }), services, endpoints }
}

/** By name. Omits a guest whose record is missing, damaged or unreadable. Asks no node if none of them has a record. */
export async function readGuestFiles(
  session: Session,
  target: LabRendering,
  facts: LabFacts,
  names: readonly string[],
): Promise<ReadonlyMap<string, GuestFiles>> {
  const found = new Map<string, GuestFiles>()
  if (names.length === 0) return found
  const [headers, vmids] = [collectGuestFilesHeaders(facts), listGuestVmids(target)]
  const wanted = names.flatMap((name) => {
    const header = headers.get(vmids.get(name) ?? 0)
    return header === undefined ? [] : [{ ...header, name, path: `quorate/files/${header.vmid}` }]
  })
  for (const [node, onNode] of Map.groupBy(wanted, (each) => each.node)) {
    const paths = onNode.map(({ path }) => path)
    const texts = await readPmxcfsFiles(createQueryRunner(session), node, paths).catch(nullForFailure)
    for (const { name, path, digest } of onNode) {
      const files = parseGuestFiles(texts?.get(path)?.split('\n')[1] ?? '', digest)
      if (files !== null) found.set(name, files)
    }
  }
  return found
}

function parseGuestFiles(json: string, digest: string): GuestFiles | null {
  try {
    const files = JSON.parse(json) as GuestFiles
    return computeShortDigest(files) === digest ? files : null
  } catch {
    return null
  }
}
