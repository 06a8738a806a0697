import {
  doubt,
  hostsOf,
  mistake,
  serviceOf,
  servicePlace,
  type Finding,
  type Host,
  type Lab,
  unknownHosts,
  unsaidRelease,
} from '../renderer.ts'
import { nearest } from '../shared/nearest.ts'
import { unknownMembers } from '../shared/unknown-name.ts'
import { TemplateError } from '../shared/templates/template.ts'
import { hasSecrets, pathOf, textOf, type AskedItem } from './settings.ts'
import { candidates, sourceOf } from './source.ts'
import { wayInProblems } from './way-in.ts'
import type { CustomService } from './schema.ts'

/** Hosts and sources that are not there, templates that do not render, paths asked for twice, sources that nothing uses. */
export function problems(lab: Lab): readonly Finding[] {
  const service = serviceOf<CustomService>(lab, 'custom') ?? {}
  return [
    ...Object.entries(service).flatMap(([name, item]) => [
      ...unknownMembers(lab, item.hosts, servicePlace('custom', name, 'hosts')),
      ...files(lab, name, item),
      ...unread(lab, name, item),
      ...patterns(name, item),
    ]),
    ...twice(lab, service),
    ...unused(lab, service),
    ...wayInProblems(lab, service),
  ]
}

function files(lab: Lab, name: string, item: AskedItem): readonly Finding[] {
  const hosts = hostsOf(lab, item.hosts)
  return item.files.flatMap((asked, index) => {
    const at = servicePlace('custom', name, 'files', index)
    const searched = new Set<string>()
    for (const host of hosts) {
      const wrong = file(lab, host, name, asked, at)
      if (wrong !== null) return [wrong]
      // Most hosts share their sources.
      const source = sourceOf(lab, host, pathOf(asked))
      if (source === null || searched.has(source)) continue
      searched.add(source)
      const found = openSecret(lab, source, pathOf(asked), at) ?? mergeConflict(lab, source, at)
      if (found !== null) return [found]
    }
    return []
  })
}

/** By path: the first release of Debian that does not read the file, and the file that it reads instead. */
const retiredFiles = new Map([
  ['/etc/ntp.conf', { since: 12, instead: '/etc/ntpsec/ntp.conf' }],
  ['/etc/sysctl.conf', { since: 13, instead: '/etc/sysctl.d/60-lab.conf' }],
])

function unread(lab: Lab, name: string, item: AskedItem): readonly Finding[] {
  return item.files.flatMap((asked, index) => {
    const retired = retiredFiles.get(pathOf(asked))
    if (retired === undefined) return []
    const host = hostsOf(lab, item.hosts).find(({ debian = unsaidRelease }) => debian >= retired.since)
    if (host === undefined) return []
    const message = `Debian ${host.debian ?? unsaidRelease}, which ${host.name} runs, does not read ${pathOf(asked)} at boot`
    return [doubt('file-not-read', servicePlace('custom', name, 'files', index), message, `use ${retired.instead}`)]
  })
}

/** The first thing wrong with one file on one host. */
function file(
  lab: Lab,
  host: Host,
  item: string,
  asked: AskedItem['files'][number],
  at: Finding['at'],
): Finding | null {
  const path = pathOf(asked)
  if (path.split('/').includes('..') || path.includes('//')) {
    return mistake('path-not-plain', at, `${path} is not a plain path`, 'write it without ".." and "//"')
  }
  if (path.startsWith('/etc/pve/')) {
    return mistake(
      'path-in-pmxcfs',
      at,
      `${path} is in the cluster's file system, which the Proxmox web interface writes to as well`,
      'leave it to Proxmox VE',
    )
  }
  const source = sourceOf(lab, host, path)
  if (source !== null && hasSecrets(asked) && !source.endsWith('.njk')) {
    const message = `lab/files/${source} is not a template, so it cannot contain a secret`
    return mistake('secret-without-template', at, message, `rename it to ${source}.njk, and print {{ secrets.NAME }}`)
  }
  if (source === null) {
    const places = candidates(host, path)
    const place = places.at(-4) ?? path
    const meant = nearest(place, Object.keys(lab.files))
    const help = `write lab/files/${place}${meant === null ? '' : `, or rename lab/files/${meant}, if that was meant`}`
    return mistake('source-missing', at, `${host.name} has no source for ${path} in lab/files/`, help)
  }
  try {
    textOf(lab, host, item, asked)
    return null
  } catch (cause) {
    if (!(cause instanceof TemplateError)) throw cause
    return mistake('template-fails', at, `${cause.message} (for ${host.name})`, 'correct the template')
  }
}

/**
 * Lines that set a password, a token or the like to a value, and private keys. Not where the value is a path, a variable, a placeholder or a plain yes or no.
 */
const open =
  /^[ \t]*(?:export[ \t]+)?[\w.-]*(?:password|passwd|secret|token|api[_-]?key)["']?[ \t]*[=:][ \t]*["']?(?!(?:yes|no|true|false|none|null|on|off)\b)[^\s"'{}<>$/%*][^\s"']{3,}|^-----BEGIN [A-Z ]*PRIVATE KEY-----/im

/** A secret in clear would be in git, in every comment on a pull request and on the screen of whoever compares. */
function openSecret(lab: Lab, source: string, path: string, at: Finding['at']): Finding | null {
  const found = open.exec(lab.files[source] ?? '')
  if (found === null) return null
  const line = found.input.slice(0, found.index).split('\n').length
  const message = `line ${line} of lab/files/${source} looks like a secret in clear: git keeps it, and comparisons show it`
  const help = `name it here, { path: ${path}, secrets: [password] }, write {{ secrets.password }} in ${source.replace(/\.njk$/, '')}.njk, and set its value: quorate secrets set custom.ITEM.password`
  return doubt('secret-in-file', at, message, help)
}

function mergeConflict(lab: Lab, source: string, at: Finding['at']): Finding | null {
  if (!/^<{7} [^]*^>{7} /m.test(lab.files[source] ?? '')) return null
  const help = 'keep one side, and remove the three marker lines'
  return doubt('merge-conflict', at, `git left a merge conflict in lab/files/${source}`, help)
}

/** Patterns that are no regular expressions would be found on the host only. */
function patterns(name: string, item: AskedItem): readonly Finding[] {
  return (['check', 'probe'] as const).flatMap((list) =>
    (item[list] ?? []).flatMap((probe, index) =>
      (['stdout', 'stderrNot'] as const).flatMap((key) => {
        const pattern = probe[key]
        const why = pattern === undefined ? null : fault(pattern)
        if (why === null) return []
        return [
          mistake(
            'bad-pattern',
            servicePlace('custom', name, list, index, key),
            `"${pattern}" is not a regular expression: ${why}`,
            'correct it, or put a backslash before special characters',
          ),
        ]
      }),
    ),
  )
}

function fault(pattern: string): string | null {
  try {
    return RegExp(pattern, 'm') && null
  } catch (cause) {
    return (cause as Error).message
  }
}

function twice(lab: Lab, service: CustomService): readonly Finding[] {
  const uses = Object.entries(service).flatMap(([name, item]) =>
    item.files.map((asked, index) => ({ name, index, path: pathOf(asked), hosts: hostsOf(lab, item.hosts) })),
  )
  const byPath = new Map<string, typeof uses>()
  return uses.flatMap((use) => {
    const { name, index, path, hosts: mine } = use
    const earlier = byPath.get(path) ?? []
    byPath.set(path, [...earlier, use])
    const other = earlier.find(({ hosts }) => hosts.some((host) => mine.includes(host)))
    if (other === undefined) return []
    return [
      mistake(
        'file-taken',
        servicePlace('custom', name, 'files', index),
        `"${other.name}" already writes ${path}`,
        'keep it in one of the two',
      ),
    ]
  })
}

function unused(lab: Lab, service: CustomService): readonly Finding[] {
  const items = Object.values(service)
  const used = new Set(
    items.flatMap((item) =>
      hostsOf(lab, item.hosts).flatMap((host) => item.files.map((asked) => sourceOf(lab, host, pathOf(asked)))),
    ),
  )
  // Of an item with a misspelt host nobody knows which sources it would use.
  const unsure = items
    .filter(({ hosts }) => unknownHosts(lab, hosts).length > 0)
    .flatMap((item) => item.files.map(pathOf))
  const mayBeUsed = (source: string) => unsure.some((path) => [path, `${path}.njk`].some((end) => source.endsWith(end)))
  return Object.keys(lab.files)
    .filter((source) => !used.has(source) && !mayBeUsed(source))
    .toSorted()
    .map((source) => {
      const message = `nothing uses lab/files/${source}`
      return doubt('source-unused', servicePlace('custom'), message, 'name its path in an entry, or remove the file')
    })
}
