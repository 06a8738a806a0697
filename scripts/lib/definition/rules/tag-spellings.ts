/** Finds tags that differ only in case. They select different hosts, but Proxmox VE shows both in lower case by default. */
import type { Finding } from '../../../../renderers/renderer.ts'
import { asMap } from '../../../../renderers/shared/collections.ts'
import { warningFinding } from '../../../../renderers/shared/model/findings.ts'
import { builtinHostGroups, hostLabPath, type Lab, type LabPath } from '../../../../renderers/shared/model/lab.ts'
import { guestDefaultsFile } from '../guest-defaults/defaults.ts'
import { formatYaml } from '../yaml/format-yaml.ts'

interface TagUse {
  readonly tag: string
  /** Completes 'the tag "db" …'. */
  readonly where: string
}

/** A spelling that no host has, in a service or in the defaults, is reported there as an unknown name. */
export function findTagsInAnotherCase(lab: Lab, valueAt: (location: LabPath) => unknown): readonly Finding[] {
  const hosts = Object.values(lab.hosts)
  const onHosts = hosts.flatMap(({ name, tags }) => tags.map((tag) => ({ tag, where: `of ${name}` })))
  if (onHosts.length === 0) return []

  const serviceTexts = collectTexts(lab.services, new Set())
  const inFiles = listUsesInFiles(lab, serviceTexts)
  const inDefaults = Object.keys(asMap(valueAt({ file: guestDefaultsFile, path: ['tags'] })))
  const selectors = new Set([...inDefaults, ...inFiles.map(({ tag }) => tag)])
  // A text in a service may also be another name, so it counts less.
  const rankSelector = (tag: string): number => (selectors.has(tag) ? 2 : Number(serviceTexts.has(tag)))
  const names = new Set<string>([...builtinHostGroups, ...Object.keys(lab.hosts)])
  const uses = [...onHosts, ...inFiles].filter(({ tag }) => !names.has(tag))
  const corrections = chooseSpellings(uses, rankSelector)

  const findings: Finding[] = []
  for (const host of hosts) {
    for (const tag of host.tags) {
      const meant = corrections.get(tag)
      if (meant === undefined || host.tags.includes(meant.tag)) continue

      const written: readonly unknown[] = [valueAt(hostLabPath(host, 'tags'))].flat()
      const corrected = written.map((each) => (each === tag ? meant.tag : each))
      const message = `"${tag}" differs only in case from the tag "${meant.tag}" ${meant.where}, so "${meant.tag}" does not select ${host.name}`
      const elsewhere = rankSelector(tag) > 0 ? `  and write "${meant.tag}" wherever the lab selects "${tag}"` : ''
      const help = `write  tags: ${formatYaml(corrected).trim()}${elsewhere}`
      findings.push(warningFinding('tag-case-differs', hostLabPath(host, 'tags', written.indexOf(tag)), message, help))
    }
  }
  return findings
}

/** Adds the keys and the strings at any depth. */
function collectTexts(value: unknown, texts: Set<string>): ReadonlySet<string> {
  if (typeof value === 'string') texts.add(value)
  else if (typeof value === 'object' && value !== null)
    for (const [key, inner] of Object.entries(value)) collectTexts(inner, texts.add(key))
  return texts
}

/** A folder of lab/files/ selects hosts if a service names a path in it. A template can test for a tag. */
function listUsesInFiles({ files }: Lab, serviceTexts: ReadonlySet<string>): readonly TagUse[] {
  const uses: TagUse[] = []
  for (const [path, text] of Object.entries(files)) {
    const [folder = ''] = path.split('/')
    const destination = path.slice(folder.length).replace(/\.njk$/, '')
    if (destination !== '' && serviceTexts.has(destination)) uses.push({ tag: folder, where: `of files/${folder}/` })

    if (!path.endsWith('.njk')) continue
    for (const [, tag = ''] of text.matchAll(/["']([\w+.-]+)["'] +(?:not +)?in +[\w.]+\.tags\b/g))
      uses.push({ tag, where: `in files/${path}` })
  }
  return uses
}

/** Maps each other spelling to the one to keep: that which selects something, then the most used, then lower case. */
function chooseSpellings(uses: readonly TagUse[], rankSelector: (tag: string) => number): ReadonlyMap<string, TagUse> {
  const byTag = Map.groupBy(uses, ({ tag }) => tag)
  const compare = (a: string, b: string): number =>
    rankSelector(b) - rankSelector(a) ||
    byTag.get(b)!.length - byTag.get(a)!.length ||
    Number(b === b.toLowerCase()) - Number(a === a.toLowerCase())

  const corrections = new Map<string, TagUse>()
  for (const spellings of Map.groupBy(byTag.keys(), (tag) => tag.toLowerCase()).values()) {
    const [kept = '', ...others] = spellings.toSorted(compare)
    for (const other of others) corrections.set(other, byTag.get(kept)![0]!)
  }
  return corrections
}
