/** Reports unknown hosts, missing or unused sources, templates that fail to render, and paths that are written twice. */
import {
  errorFinding,
  warningFinding,
  selectServiceHosts,
  serviceLabPath,
  unknownHostNames,
  defaultDebianRelease,
  networkAttachmentId,
  type FileContent,
  type Finding,
  type Host,
  type Lab,
  type Group,
} from '../renderer.ts'
import { checkProbePatterns } from '../shared/command-syntax.ts'
import { findClosestName, formatDidYouMean } from '../shared/did-you-mean.ts'
import { unknownHostErrors } from '../shared/unknown-name.ts'
import { TemplateError } from '../shared/templates/template.ts'
import { collectFindings, type Reporter } from '../shared/model/findings.ts'
import { unique } from '../shared/collections.ts'
import { renderCustomFile, customItems, secretNamesOfSource, type CustomItem } from './settings.ts'
import { fileSyntaxRule, findSyntaxProblem } from '../shared/formats/file-syntax.ts'
import {
  coversPath,
  destinationPath,
  isFolderPath,
  listItemFiles,
  secretNames,
  type CustomFileEntry,
  type ItemFile,
} from './item-files.ts'
import { findCustomFileSource, listFilesForCustomService, listPathsBelow, toDestinationPath } from './source-lookup.ts'
import { checkCommands } from './command-problems.ts'
import { checkSshLockouts, checkFileLoaded } from './lockout-problems.ts'
import { checkPlaintextSecrets } from './secret-problems.ts'

/**
 * Reports unknown hosts, missing or unused sources, templates that fail to render, and paths that are written twice.
 */
export function validateCustomService(lab: Lab): readonly Finding[] {
  return collectFindings(serviceLabPath('custom'), (report) => {
    for (const [name, item] of Object.entries(customItems(lab))) checkItem(report.at(name), lab, name, item)
    checkDuplicatePaths(report, lab)
    checkUnusedSources(report, lab)
    report.add(findBinarySourcesOfOthers(lab))
    checkSshLockouts(report, lab)
  })
}

function checkItem(report: Reporter, lab: Lab, name: string, item: CustomItem): void {
  const hosts = selectServiceHosts(lab, item.hosts)
  const files = listItemFiles(lab, item)
  const file = (index: number) => report.at('files', index)
  report.add(unknownHostErrors(lab, item.hosts, report.at('hosts').location))
  const hasFolders = item.directories?.some((entry) => typeof entry !== 'string') === true
  if (item.files.length + Object.keys(item.packages).length === 0 && !hasFolders) {
    const [path] = item.directories ?? []
    const help =
      typeof path === 'string'
        ? `to create the folder, write  { path: ${path} }`
        : 'add  packages: [htop]  or  files: [/etc/motd], or remove the item'
    report.keyError('item-empty', `"${name}" has neither files nor packages`, help)
  }

  checkCommands(report, item, files)
  checkPlaintextSecrets(report, lab, name, item)
  for (const [index, entry] of item.files.entries()) {
    const taken = files.filter((each) => each.index === index)
    if (isFolderPath(destinationPath(entry))) checkFolder(file(index), lab, hosts, entry, taken)
  }
  for (const each of files) checkFile(file(each.index), lab, name, each)
  for (const each of files) checkReadByDebian(file(each.index), each.hosts, each.path)
  for (const each of files) checkReadByUbuntu(file(each.index), each.hosts, each.path)
  for (const { index, path } of files) checkFileLoaded(file(index), name, path, item.onChange ?? [])
  for (const list of ['check', 'probe'] as const)
    for (const [index, probe] of (item[list] ?? []).entries()) checkProbePatterns(report.at(list, index), probe)
}

function checkFolder(
  report: Reporter,
  lab: Lab,
  hosts: readonly Host[],
  entry: CustomFileEntry,
  files: readonly ItemFile[],
): void {
  const folder = destinationPath(entry)
  const host = hosts.find((each) => listPathsBelow(lab, each, folder).length === 0)
  if (host !== undefined) {
    const help = `put them in lab/files/${host.name}${folder}; for an empty folder, write  directories: [{ path: ${folder.slice(0, -1)} }]`
    return report.error('source-missing', `lab/files/ has no files for the folder ${folder} on ${host.name}`, help)
  }

  const printed = files.flatMap((file) => secretNames(file.entry))
  const unused = secretNames(entry).find((name) => !printed.includes(name))
  if (unused === undefined || hosts.length === 0) return
  const help = `write {{ secrets.${unused} }} in one of its files, and add .njk to that file's name`
  report.error('secret-without-template', `no template in ${folder} uses the secret "${unused}"`, help)
}

/** Reports only the first problem of a file. */
function checkFile(report: Reporter, lab: Lab, item: string, { entry, path, hosts, isFromFolder }: ItemFile): void {
  if (hosts.length === 0) return
  if (path.split('/').includes('..') || path.includes('//'))
    return report.error('path-not-plain', `${path} is not a normalized path`, 'write it without ".." and "//"')
  if (path.startsWith('/etc/pve/')) {
    const message = `${path} is in the cluster file system, which the Proxmox VE web interface also writes to`
    return report.error('path-in-pmxcfs', message, 'remove the entry, and let Proxmox VE manage the file')
  }
  const scanned = new Set<string>()
  for (const host of hosts) {
    const source = findCustomFileSource(lab, host, path)
    if (source === null) return reportMissingSource(report, lab, host, path)
    if (secretNamesOfSource(lab, item, entry, source).length > 0 && !source.endsWith('.njk')) {
      const message = `lab/files/${source} is not a template, so it cannot contain a secret`
      const help = `rename it to lab/files/${source}.njk, and write {{ secrets.NAME }} in it`
      return report.error('secret-without-template', message, help)
    }
    let text: FileContent
    try {
      text = renderCustomFile(lab, host, item, entry)
    } catch (cause) {
      if (!(cause instanceof TemplateError)) throw cause
      return report.error('template-fails', `${cause.message} (for ${host.name})`, 'fix the template')
    }
    // Most hosts share a source, so each source is scanned only once.
    if (scanned.has(source)) continue
    scanned.add(source)
    if (!isFromFolder) checkEncoding(report, source, lab.binaryFiles?.[source]?.base64)
    if (source.endsWith('.njk')) checkTemplateOutput(report, source, host, text)
    checkLineEndings(report, source, lab.files[source] ?? '')
    checkTemplateExtension(report, source, lab.files[source] ?? '')
    checkMergeConflict(report, source, lab.files[source] ?? '')
  }
}

/** An editor may have saved a configuration as UTF-16 or Latin-1, which no other check can read. */
function checkEncoding(report: Reporter, source: string, base64: string | undefined): void {
  if (base64 === undefined) return
  const bytes = Buffer.from(base64, 'base64').toString('latin1')
  const isText = /^(?:\xFF\xFE|\xFE\xFF)/.test(bytes) || /^[\t\n\r -~\x80-\xFF]+$/.test(bytes)
  if (isText) report.error('file-text', `lab/files/${source} is text, but not in UTF-8`, 'save it as UTF-8')
}

/** The lab itself checks the sources that are not templates. */
function checkTemplateOutput(report: Reporter, source: string, host: Host, content: FileContent): void {
  // A digit is valid with and without quotes.
  const text = content.map((piece) => (typeof piece === 'string' ? piece : '1')).join('')
  const problem = findSyntaxProblem(toDestinationPath(source), text)
  if (problem === null) return
  const line = text.slice(0, problem.at.start).split('\n').length
  const message = `lab/files/${source} renders invalid ${problem.format} for ${host.name}, in line ${line} of the result`
  const finding = warningFinding(fileSyntaxRule, report.location, message, problem.help)
  report.add([{ ...finding, subject: `files/${source}` }])
}

function reportMissingSource(report: Reporter, lab: Lab, host: Host, path: string): void {
  const suggestedPath = `${host.kind}s${path}`
  const similar = findClosestName(suggestedPath, Object.keys(lab.files))
  const isFolder = listPathsBelow(lab, host, `${path}/`).length > 0
  const help = isFolder
    ? `to take the whole folder, write  ${path}/`
    : `create lab/files/${suggestedPath}${similar === null ? '' : `, or rename lab/files/${similar} if you meant that file`}`
  report.error('source-missing', `lab/files/ has no source file for ${path} on ${host.name}`, help)
}

function checkMergeConflict(report: Reporter, source: string, text: string): void {
  if (!/^<{7} [^]*^>{7} /m.test(text)) return
  const help = 'keep one side, and remove the three marker lines'
  report.acceptableError('merge-conflict', `lab/files/${source} contains an unresolved merge conflict`, help)
}

/** The bytes are deployed as they are, because a lab may rely on them. */
function checkLineEndings(report: Reporter, source: string, text: string): void {
  if (!text.includes('\r\n')) return

  const isScript = /^#![^\n]*\r\n/.test(text)
  const result = isScript ? 'so the script cannot start' : 'which many programs on Linux misread'
  const help = String.raw`convert it with  perl -pi -e 's/\r$//' 'lab/files/${source.replaceAll("'", String.raw`'\''`)}'`
  report[isScript ? 'acceptableError' : 'warning'](
    'windows-line-endings',
    `lab/files/${source} has Windows line endings (CRLF), ${result}`,
    help,
  )
}

/** Other programs have templates too, so this looks only for quorate's own variables. */
function checkTemplateExtension(report: Reporter, source: string, text: string): void {
  const [variable] = /(?<=(?:^|[^$])\{\{-? ?)(?:host|lab|secrets)\.\w{1,40}/.exec(text) ?? []
  if (variable === undefined || source.endsWith('.njk')) return

  const message = `lab/files/${source} uses ${variable}, but is not a template, so it is deployed with the braces`
  report.acceptableError('template-without-extension', message, `rename it to lab/files/${source}.njk`)
}

/** Maps a path to the first Debian release that ignores it, and to the file that replaces it. */
const retiredFiles = new Map([
  ['/etc/ntp.conf', { since: 12, instead: '/etc/ntpsec/ntp.conf' }],
  ['/etc/sysctl.conf', { since: 13, instead: '/etc/sysctl.d/60-lab.conf' }],
])

function checkReadByDebian(report: Reporter, hosts: readonly Host[], path: string): void {
  const retired = retiredFiles.get(path)
  if (retired === undefined) return
  for (const { name, guest, debian = defaultDebianRelease } of hosts) {
    if (guest?.os !== undefined || debian < retired.since) continue
    const message = `${name} runs Debian ${debian}, which does not read ${path} at boot`
    return report.warning('file-not-read', message, `use ${retired.instead}`)
  }
}

function checkReadByUbuntu(report: Reporter, hosts: readonly Host[], path: string): void {
  const host = hosts.find(({ guest }) => guest?.os === 'ubuntu')
  if (host === undefined || !path.startsWith('/etc/network/')) return
  const help = 'use a file in /etc/netplan/ for a VM, or in /etc/systemd/network/ for a container'
  report.warning('file-not-read', `${host.name} runs Ubuntu, which does not read ${path}`, help)
}

function checkDuplicatePaths(report: Reporter, lab: Lab): void {
  const writersByPath = new Map<string, readonly { name: string; hosts: readonly Host[] }[]>()
  for (const [name, item] of Object.entries(customItems(lab))) {
    for (const { index, path, hosts } of listItemFiles(lab, item)) {
      const earlier = writersByPath.get(path) ?? []
      writersByPath.set(path, [...earlier, { name, hosts }])
      const other = earlier.find((writer) => writer.hosts.some((host) => hosts.includes(host)))
      if (other === undefined) continue
      const help = 'list the file in only one of the two entries'
      report.at(name, 'files', index).error('file-taken', `"${other.name}" already writes ${path}`, help)
    }
  }
}

function checkUnusedSources(report: Reporter, lab: Lab): void {
  const used = new Set<string | null>()
  const uncertainPaths: string[] = []
  for (const item of Object.values(customItems(lab))) {
    for (const { path, hosts } of listItemFiles(lab, item))
      for (const host of hosts) used.add(findCustomFileSource(lab, host, path))
    // If an entry has a misspelled host, it is unknown which source files the entry would use.
    if (unknownHostNames(lab, item.hosts).length > 0) uncertainPaths.push(...item.files.map(destinationPath))
  }
  for (const source of listFilesForCustomService(lab).toSorted()) {
    if (used.has(source) || uncertainPaths.some((path) => coversPath(path, toDestinationPath(source)))) continue
    const help = 'list its destination path in an entry, or remove the file'
    report.warning('source-unused', `lab/files/${source} is not used`, help)
  }
}

/** For a lab without services/custom.yaml. */
export function findUndeployedSources(lab: Lab): readonly Finding[] {
  const files = listFilesForCustomService(lab).map((source) => `files/${source}`)
  const help = 'list its destination path in services/custom.yaml ("quorate explain custom"), or remove the file'
  const unused = files
    .toSorted()
    .map((file) => warningFinding('source-unused', { file, path: [] }, `lab/${file} is not deployed to any host`, help))
  return [...unused, ...findBinarySourcesOfOthers(lab)]
}

/** Only items copy binary files. Any other service would read such a file as empty. */
function findBinarySourcesOfOthers(lab: Lab): readonly Finding[] {
  if (lab.binaryFiles === undefined) return []

  const forItems = new Set(listFilesForCustomService(lab))
  const files = Object.keys(lab.binaryFiles).flatMap((source) => (forItems.has(source) ? [] : `files/${source}`))
  return files.map((file) =>
    errorFinding(
      'file-text',
      { file, path: [] },
      `lab/${file} is not UTF-8 text`,
      'save it as UTF-8, or a certificate as PEM',
    ),
  )
}

/** Finds entries under `interrupts` that none of the item's hosts has. A rollout would protect nothing from them. */
export function findUnknownInterruptions(lab: Lab, groups: readonly Group[]): readonly Finding[] {
  return collectFindings(serviceLabPath('custom'), (report) => {
    for (const [name, { hosts, interrupts = [] }] of Object.entries(customItems(lab))) {
      if (interrupts.length === 0) continue
      const known = listInterruptibleNames(selectServiceHosts(lab, hosts), groups)
      for (const [index, entry] of interrupts.entries()) {
        if (known.includes(entry)) continue
        const message = `the hosts of "${name}" have no service, group or network "${entry}", so this entry protects nothing`
        const help = formatDidYouMean(entry, known, 'service, group or network')
        report.at(name, 'interrupts', index).acceptableError('unknown-interruption', message, help)
      }
    }
  })
}

/** Returns the IDs of the hosts' networks and of whatever a group counts or needs there, without "@HOST". */
function listInterruptibleNames(hosts: readonly Host[], groups: readonly Group[]): readonly string[] {
  const networks = hosts.flatMap((host) =>
    Object.keys(host.addresses).map((net) => networkAttachmentId(net, host.name)),
  )
  const inGroups = groups
    .flatMap(({ members }) => members)
    .flatMap(({ id, needs, needsWhile = {}, provides }) => [id, needs, Object.values(needsWhile), provides].flat(2))
  const hostNames = new Set(hosts.map(({ name }) => name))
  const ids = [...networks, ...inGroups].map((id) => id.split('@'))
  return unique(ids.filter(([, host = '']) => hostNames.has(host)).map(([name = '']) => name))
}
