/**
 * Recognises the HA groups that quorate deployed after Proxmox VE 9 has converted them. It writes a rule "ha-group-NAME"
 * for each group in use, removes "group" from the resources, and deletes groups.cfg (pve-ha-manager 5.2.0, Groups.pm
 * and Manager.pm). Pure.
 */
import { parsePveSections } from '../../../../renderers/shared/formats/parse-pve-sections.ts'
import { sha256 } from '../../bundle/canonical.ts'
import { pveSectionConfigFormat } from '../../bundle/entries/pve-formats.ts'
import { haResourcesPath } from '../../bundle/guests/withhold-guests.ts'
import type { FileManifest, PartManifest } from '../../bundle/rendering.ts'
import type { HostFacts } from './facts.ts'

export const haGroupsPath = '/etc/pve/ha/groups.cfg'
export const haRulesPath = '/etc/pve/ha/rules.cfg'

/** No rendered file has this hash, so the converted files are planned like files that the lab has changed. */
const convertedHash = sha256('converted HA groups')

export function isHaFile({ path }: { readonly path: string }): boolean {
  return [haGroupsPath, haRulesPath, haResourcesPath].includes(path)
}

export function isHaPart({ files }: PartManifest): boolean {
  return files.some(isHaFile)
}

export function hasConvertedHaFiles(fact: HostFacts): boolean {
  return listConvertedFiles(fact).length > 0
}

/**
 * Returns the facts as if quorate had deployed the converted files. They are marked as edited, so that their entries
 * are compared next.
 */
export function applyHaGroupConversionToFacts(fact: HostFacts): HostFacts {
  const { manifest } = fact
  if (manifest === null || fact.pveVersion !== 9 || fact.hasHaGroups === true || fact.pve?.isMounted !== true)
    return fact
  const converted = { ...fact, manifest: { ...manifest, parts: manifest.parts.map(convertPart) } }
  // A run may have recorded the converted manifest without writing these files.
  const files = listConvertedFiles(converted)
  if (files.length === 0) return fact
  const managed = fact.managed.filter((file) => !isHaFile(file))
  for (const { path, mode, owner, store, renderHash } of files)
    managed.push({ path, mode, owner, store, renderHash, intact: 'edited' })
  return { ...converted, managed }
}

function listConvertedFiles({ manifest }: HostFacts): readonly FileManifest[] {
  return manifest?.parts.find(isHaPart)?.files.filter(({ renderHash }) => renderHash === convertedHash) ?? []
}

function convertPart(part: PartManifest): PartManifest {
  const groups = part.files.find(({ path }) => path === haGroupsPath)
  const resources = part.files.find(({ path }) => path === haResourcesPath)
  if (groups === undefined || resources === undefined) return part
  const parse = ({ entries = {} }: FileManifest) => Object.values(entries).flatMap((text) => parsePveSections(text))
  const sections = parse(resources)
  const rules: Record<string, string> = {}
  for (const { id, value, isSet } of parse(groups)) {
    const members = sections.filter(({ get }) => get('group') === id).map((each) => `${each.type}:${each.id}`)
    const properties = `\tnodes ${value('nodes')}\n\tresources ${members.join(',')}\n${isSet('restricted') ? '\tstrict 1\n' : ''}`
    if (members.length > 0) rules[`ha-group-${id}`] = `node-affinity: ha-group-${id}\n${properties}`
  }
  const noGroup = new Map([['group', undefined]])
  const ungrouped = sections.map(({ id, text }) => [id, pveSectionConfigFormat.withFields(text, noGroup)] as const)
  const hashes = { content: convertedHash, renderHash: convertedHash }
  const files = [{ ...resources, ...hashes, entries: Object.fromEntries(ungrouped) }]
  if (Object.keys(rules).length > 0) files.push({ ...groups, ...hashes, path: haRulesPath, entries: rules })
  return { ...part, files }
}
