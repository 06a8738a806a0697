/** Reports the plaintext secrets in an item's files and commands, with the steps that store the same values. */
import type { Lab } from '../renderer.ts'
import type { Reporter } from '../shared/model/findings.ts'
import {
  findPlaintextSecrets,
  findSecretsInCommand,
  type PlaintextSecret,
} from '../shared/plaintext-secrets/find-secrets.ts'
import { findLineOfSecret, limitSecrets, plaintextSecretFinding } from '../shared/plaintext-secrets/report-secret.ts'
import { readLineBefore } from '../shared/plaintext-secrets/settings.ts'
import { toSnakeCase } from '../shared/plaintext-secrets/words.ts'
import { TemplateError } from '../shared/templates/template.ts'
import { listItemFiles, secretNames, type CustomFileEntry, type ItemFile } from './item-files.ts'
import { renderCustomFile, type CustomItem } from './settings.ts'
import { findCustomFileSource } from './source-lookup.ts'

export function checkPlaintextSecrets(report: Reporter, lab: Lab, name: string, item: CustomItem): void {
  const nameSecret = createSecretNamer(item)

  for (const file of listItemFiles(lab, item)) {
    const { index } = file
    const entry = item.files[index]!
    for (const found of findSecretsOfFile(lab, name, file)) {
      const { secret, stored, source, place } = found
      const help = secret.kind === 'commented' ? '' : formatFileHelp(lab, name, entry, found, nameSecret(stored))
      const finding = plaintextSecretFinding(secret, report.at('files', index).location, place, help)
      report.add([{ ...finding, subject: `files/${source}` }])
    }
  }

  for (const list of ['check', 'onChange', 'onRemove', 'probe'] as const) {
    for (const [index, entry] of (item[list] ?? []).entries()) {
      for (const secret of 'run' in entry ? findSecretsInCommand(entry.run) : []) {
        const { location } = report.at(list, index, 'run', secret.index)
        const help = formatCommandHelp(name, nameSecret(secret), list === 'onRemove')
        report.add([plaintextSecretFinding(secret, location, `this command of "${name}"`, help)])
      }
    }
  }
}

interface SecretInSource {
  readonly secret: PlaintextSecret
  /** What to store, which may be the whole file. */
  readonly stored: PlaintextSecret
  /** Relative to lab/files/. */
  readonly source: string
  readonly place: string
}

function findSecretsOfFile(lab: Lab, name: string, { entry, path, hosts }: ItemFile): SecretInSource[] {
  // Most hosts share a source, so each source is searched only once.
  const hostsBySource = new Map(hosts.map((host) => [findCustomFileSource(lab, host, path), host]))
  const sources = [...hostsBySource.keys()].filter((source) => source !== null)
  const found: SecretInSource[] = []

  for (const source of sources) {
    const text = lab.files[source] ?? ''
    const written = findPlaintextSecrets(text, path)
    // The file becomes a single secret if a value has several lines.
    const isWhole = !hasTemplateSyntax(source, text) && written.some(hasSeveralLines)
    for (const secret of limitSecrets(written)) {
      const place = `line ${findLineOfSecret(text, secret)} of lab/files/${source}`
      const asFile = { ...secret, name: path.replace(/.*\//, ''), value: isWhole ? text : secret.value }
      found.push({ secret, stored: isWhole || hasSeveralLines(secret) ? asFile : secret, source, place })
    }
    if (!source.endsWith('.njk')) continue

    // A template can put a value together, or take it from a variable with any name.
    const output = tryToRender(() => renderCustomFile(lab, hostsBySource.get(source)!, name, entry))
    for (const secret of limitSecrets(findPlaintextSecrets(output, path))) {
      if (written.some(({ value }) => value === secret.value) || !text.includes(secret.value)) continue
      const inSource = { ...secret, start: text.indexOf(secret.value) }
      const place = `line ${findLineOfSecret(text, inSource)} of lab/files/${source}`
      found.push({ secret: inSource, stored: inSource, source, place })
    }
  }
  return found
}

/** The result is empty if the template fails, which another check reports. */
function tryToRender(render: () => ReturnType<typeof renderCustomFile>): string {
  try {
    return render()
      .map((piece) => (typeof piece === 'string' ? piece : `<secret ${'secret' in piece ? piece.secret : ''}>`))
      .join('')
  } catch (cause) {
    if (cause instanceof TemplateError) return ''
    throw cause
  }
}

function hasTemplateSyntax(source: string, text: string): boolean {
  return source.endsWith('.njk') && /\{[{%]/.test(text)
}

function hasSeveralLines({ value }: PlaintextSecret): boolean {
  return value.includes('\n')
}

/** All files of an item share their secrets' names, so only equal values get the same name. */
function createSecretNamer({ files }: CustomItem): (secret: PlaintextSecret) => string {
  const taken = new Set(files.flatMap(secretNames))
  const byValue = new Map<string, string>()
  return (secret) => {
    // Settings with the same default have nothing else in common.
    const key = secret.kind === 'default' ? `${secret.name}=${secret.value}` : secret.value
    const known = byValue.get(key)
    if (known !== undefined) return known

    const stem =
      toSnakeCase(secret.name)
        .replace(/^[^a-z]+/, '')
        .slice(0, 30) || 'key'
    let name = stem
    for (let count = 2; taken.has(name); count += 1) name = `${stem}_${count}`
    taken.add(name)
    byValue.set(key, name)
    return name
  }
}

/** Keeps what the entry already has, except a mode that lets everyone read a private key. */
function formatEntry(entry: CustomFileEntry, name: string, isPrivateKey: boolean): string {
  const { path, mode, owner } = typeof entry === 'string' ? { path: entry } : entry
  const keys = [
    `path: ${path}`,
    ...(mode === undefined ? [] : [`mode: '${isPrivateKey && !mode.endsWith('0') ? '0600' : mode}'`]),
    ...(owner === undefined ? [] : [`owner: '${owner}'`]),
    `secrets: [${[...secretNames(entry), name].join(', ')}]`,
  ]
  return `{ ${keys.join(', ')} }`
}

/** Covers only this secret, because a template must print each secret that its entry declares. */
function formatFileHelp(lab: Lab, item: string, entry: CustomFileEntry, found: SecretInSource, name: string): string {
  const { secret, stored, source } = found
  const text = lab.files[source] ?? ''
  const template = `lab/files/${source.replace(/\.njk$/, '')}.njk`
  const reference = `{{ secrets.${name} }}`
  const command = formatSetCommand(item, name)
  const declare = `add it to this entry as in ${formatEntry(entry, name, secret.kind === 'private-key')}`

  if (hasSeveralLines(stored)) {
    return hasTemplateSyntax(source, text)
      ? `a secret with several lines must be a whole file, so give this item a new file with  secrets: [${name}]  and only ${reference} in its template, and pipe the value into ${command}`
      : `move the file out of the repository, write only ${reference} in ${template}, ${declare}, and pipe the file into ${command}`
  }

  const isTemplate = source.endsWith('.njk')
  const rename = isTemplate ? '' : `rename the file to ${template.replace(/.*\//, '')}, `
  const escape = !isTemplate && /\{[{%#]/.test(text) ? 'put its own braces between {% raw %} and {% endraw %}, ' : ''
  const isInTag = isTemplate && /\{[{%][^}]*$/.test(readLineBefore(text, secret.start))
  const write = isInTag
    ? `remove the value, write ${reference} where the template prints it`
    : `write ${reference} for the value`
  const value = secret.kind === 'default' ? 'a password of your own' : 'the value'
  return `${rename}${escape}${write}, ${declare}, and store ${value} with ${command}`
}

function formatCommandHelp(item: string, name: string, isRemoval: boolean): string {
  const script = `/usr/local/sbin/${item}-${name.replaceAll('_', '-')}`
  const entry = `{ path: ${script}, mode: '0700', secrets: [${name}] }`
  // The item's files are gone by the time that "onRemove" runs.
  const [owner, command] = isRemoval
    ? ['another item', formatSetCommand('ITEM', name)]
    : ['this item', formatSetCommand(item, name)]
  return `move the command into the script lab/files/all${script}.njk, write {{ secrets.${name} }} for the value, add ${entry} to the files of ${owner}, run the script here, and store the value with ${command}`
}

function formatSetCommand(item: string, name: string): string {
  return `"quorate secrets set custom.${item}.${name}"`
}
