import {
  warningFinding,
  selectServiceHosts,
  errorFinding,
  serviceDefinition,
  serviceLabPath,
  type Finding,
  type Host,
  type Lab,
  unknownHostNames,
  defaultDebianRelease,
} from '../renderer.ts'
import { closestNameByEditDistance } from '../shared/did-you-mean.ts'
import { errorsForUnknownHostsInList } from '../shared/unknown-name.ts'
import { TemplateError } from '../shared/templates/template.ts'
import {
  customFileHasSecrets,
  customFileDestinationPath,
  renderCustomFile,
  type CustomFileSetDefinition,
} from './settings.ts'
import { customFileSourceCandidates, findCustomFileSource, listFilesForCustomService } from './source-lookup.ts'
import { findCustomFileSshLockouts } from './lockout-problems.ts'
import { findUnloadedAccessFiles } from './unloaded-files.ts'
import type { CustomService } from './schema.ts'

/**
 * Reports unknown hosts, missing or unused sources, templates that fail to render, and paths that are written twice.
 */
export function validateCustomService(lab: Lab): readonly Finding[] {
  const service = serviceDefinition<CustomService>(lab, 'custom') ?? {}
  return [
    ...Object.entries(service).flatMap(([name, item]) => [
      ...errorsForUnknownHostsInList(lab, item.hosts, serviceLabPath('custom', name, 'hosts')),
      ...fileProblems(lab, name, item),
      ...retiredFileProblems(lab, name, item),
      ...ifupdownOnUbuntuProblems(lab, name, item),
      ...findUnloadedAccessFiles(name, item),
      ...patternProblems(name, item),
    ]),
    ...duplicatePathProblems(lab, service),
    ...unusedSourceProblems(lab, service),
    ...findCustomFileSshLockouts(lab, service),
  ]
}

function fileProblems(lab: Lab, name: string, item: CustomFileSetDefinition): readonly Finding[] {
  const hosts = selectServiceHosts(lab, item.hosts)
  return item.files.flatMap((entry, index) => {
    const at = serviceLabPath('custom', name, 'files', index)
    const searched = new Set<string>()
    for (const host of hosts) {
      const error = firstFileProblem(lab, host, name, entry, at)
      if (error !== null) return [error]
      // Most hosts share a source, so each source is scanned only once.
      const source = findCustomFileSource(lab, host, customFileDestinationPath(entry))
      if (source === null || searched.has(source)) continue
      searched.add(source)
      const finding =
        findPlaintextSecret(lab, source, customFileDestinationPath(entry), at) ?? findMergeConflict(lab, source, at)
      if (finding !== null) return [finding]
    }
    return []
  })
}

/** Maps a path to the first Debian release that ignores it, and to the file that replaces it. */
const retiredFiles = new Map([
  ['/etc/ntp.conf', { since: 12, instead: '/etc/ntpsec/ntp.conf' }],
  ['/etc/sysctl.conf', { since: 13, instead: '/etc/sysctl.d/60-lab.conf' }],
])

function retiredFileProblems(lab: Lab, name: string, item: CustomFileSetDefinition): readonly Finding[] {
  return item.files.flatMap((entry, index) => {
    const retired = retiredFiles.get(customFileDestinationPath(entry))
    if (retired === undefined) return []
    const host = selectServiceHosts(lab, item.hosts).find(
      ({ guest, debian = defaultDebianRelease }) => guest?.os === undefined && debian >= retired.since,
    )
    if (host === undefined) return []
    const message = `${host.name} runs Debian ${host.debian ?? defaultDebianRelease}, which does not read ${customFileDestinationPath(entry)} at boot`
    return [
      warningFinding(
        'file-not-read',
        serviceLabPath('custom', name, 'files', index),
        message,
        `use ${retired.instead}`,
      ),
    ]
  })
}

function ifupdownOnUbuntuProblems(lab: Lab, name: string, item: CustomFileSetDefinition): readonly Finding[] {
  return item.files.map(customFileDestinationPath).flatMap((path, index) => {
    if (!path.startsWith('/etc/network/')) return []
    const host = selectServiceHosts(lab, item.hosts).find(({ guest }) => guest?.os === 'ubuntu')
    if (host === undefined) return []
    const message = `${host.name} runs Ubuntu, which does not read ${path}`
    const help = 'use a file in /etc/netplan/ for a VM, or in /etc/systemd/network/ for a container'
    return [warningFinding('file-not-read', serviceLabPath('custom', name, 'files', index), message, help)]
  })
}

/** Returns the first problem with one file on one host, or null. */
function firstFileProblem(
  lab: Lab,
  host: Host,
  item: string,
  entry: CustomFileSetDefinition['files'][number],
  at: Finding['at'],
): Finding | null {
  const path = customFileDestinationPath(entry)
  if (path.split('/').includes('..') || path.includes('//')) {
    return errorFinding('path-not-plain', at, `${path} is not a normalized path`, 'write it without ".." and "//"')
  }
  if (path.startsWith('/etc/pve/')) {
    return errorFinding(
      'path-in-pmxcfs',
      at,
      `${path} is in the cluster file system, which the Proxmox VE web interface also writes to`,
      'remove the entry, and let Proxmox VE manage the file',
    )
  }
  const source = findCustomFileSource(lab, host, path)
  if (source !== null && customFileHasSecrets(entry) && !source.endsWith('.njk')) {
    const message = `lab/files/${source} is not a template, so it cannot contain a secret`
    return errorFinding(
      'secret-without-template',
      at,
      message,
      `rename it to ${source}.njk, and write {{ secrets.NAME }} in it`,
    )
  }
  if (source === null) {
    const candidatePaths = customFileSourceCandidates(host, path)
    const suggestedPath = candidatePaths.at(-4) ?? path
    const similar = closestNameByEditDistance(suggestedPath, Object.keys(lab.files))
    const help = `create lab/files/${suggestedPath}${similar === null ? '' : `, or rename lab/files/${similar} if you meant that file`}`
    return errorFinding('source-missing', at, `lab/files/ has no source file for ${path} on ${host.name}`, help)
  }
  try {
    renderCustomFile(lab, host, item, entry)
    return null
  } catch (cause) {
    if (!(cause instanceof TemplateError)) throw cause
    return errorFinding('template-fails', at, `${cause.message} (for ${host.name})`, 'fix the template')
  }
}

/**
 * Matches private keys and lines that assign a password, token or similar. Ignores values that are paths, variables,
 * placeholders or booleans.
 */
const plaintextSecretPattern =
  /^[ \t]*(?:export[ \t]+)?[\w.-]*(?:password|passwd|secret|token|api[_-]?key)["']?[ \t]*[=:][ \t]*["']?(?!(?:yes|no|true|false|none|null|on|off)\b)[^\s"'{}<>$/%*][^\s"']{3,}|^-----BEGIN [A-Z ]*PRIVATE KEY-----/im

/** A plaintext secret would end up in git, in pull request comments and in every diff. */
function findPlaintextSecret(lab: Lab, source: string, path: string, at: Finding['at']): Finding | null {
  const match = plaintextSecretPattern.exec(lab.files[source] ?? '')
  if (match === null) return null
  const line = match.input.slice(0, match.index).split('\n').length
  const message = `line ${line} of lab/files/${source} looks like a plaintext secret, which would be stored in git and shown in diffs`
  const help = `declare it here as { path: ${path}, secrets: [password] }, write {{ secrets.password }} in ${source.replace(/\.njk$/, '')}.njk, and set its value: quorate secrets set custom.ITEM.password`
  return warningFinding('secret-in-file', at, message, help)
}

function findMergeConflict(lab: Lab, source: string, at: Finding['at']): Finding | null {
  if (!/^<{7} [^]*^>{7} /m.test(lab.files[source] ?? '')) return null
  const help = 'keep one side, and remove the three marker lines'
  return warningFinding('merge-conflict', at, `lab/files/${source} contains an unresolved merge conflict`, help)
}

/** Validates the regular expressions of checks and probes, which would otherwise only fail on the host. */
function patternProblems(name: string, item: CustomFileSetDefinition): readonly Finding[] {
  return (['check', 'probe'] as const).flatMap((list) =>
    (item[list] ?? []).flatMap((probe, index) =>
      (['stdout', 'stderrNot'] as const).flatMap((key) => {
        const pattern = probe[key]
        const reason = pattern === undefined ? null : regExpError(pattern)
        if (reason === null) return []
        return [
          errorFinding(
            'bad-pattern',
            serviceLabPath('custom', name, list, index, key),
            `"${pattern}" is not a valid regular expression: ${reason}`,
            'fix the pattern, or escape special characters with a backslash',
          ),
        ]
      }),
    ),
  )
}

function regExpError(pattern: string): string | null {
  try {
    return RegExp(pattern, 'm') && null
  } catch (cause) {
    return (cause as Error).message
  }
}

function duplicatePathProblems(lab: Lab, service: CustomService): readonly Finding[] {
  const uses = Object.entries(service).flatMap(([name, item]) =>
    item.files.map((entry, index) => ({
      name,
      index,
      path: customFileDestinationPath(entry),
      hosts: selectServiceHosts(lab, item.hosts),
    })),
  )
  const byPath = new Map<string, typeof uses>()
  return uses.flatMap((use) => {
    const { name, index, path, hosts: useHosts } = use
    const earlier = byPath.get(path) ?? []
    byPath.set(path, [...earlier, use])
    const other = earlier.find(({ hosts }) => hosts.some((host) => useHosts.includes(host)))
    if (other === undefined) return []
    return [
      errorFinding(
        'file-taken',
        serviceLabPath('custom', name, 'files', index),
        `"${other.name}" already writes ${path}`,
        'list the file in only one of the two entries',
      ),
    ]
  })
}

function unusedSourceProblems(lab: Lab, service: CustomService): readonly Finding[] {
  const items = Object.values(service)
  const used = new Set(
    items.flatMap((item) =>
      selectServiceHosts(lab, item.hosts).flatMap((host) =>
        item.files.map((entry) => findCustomFileSource(lab, host, customFileDestinationPath(entry))),
      ),
    ),
  )
  // If an entry has a misspelled host, it is unknown which source files the entry would use.
  const uncertainPaths = items
    .filter(({ hosts }) => unknownHostNames(lab, hosts).length > 0)
    .flatMap((item) => item.files.map(customFileDestinationPath))
  const mayBeUsed = (source: string) =>
    uncertainPaths.some((path) => [path, `${path}.njk`].some((end) => source.endsWith(end)))
  return listFilesForCustomService(lab)
    .filter((source) => !used.has(source) && !mayBeUsed(source))
    .toSorted()
    .map((source) => {
      const message = `lab/files/${source} is not used`
      return warningFinding(
        'source-unused',
        serviceLabPath('custom'),
        message,
        'list its destination path in an entry, or remove the file',
      )
    })
}
