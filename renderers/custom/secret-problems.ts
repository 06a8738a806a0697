/** Reports the plaintext secrets in an item's files and commands, with the steps that store the same values. */
import { selectServiceHosts, type Lab } from '../renderer.ts'
import { unique } from '../shared/collections.ts'
import type { Reporter } from '../shared/model/findings.ts'
import {
  findPlaintextSecrets,
  findSecretsInCommand,
  type PlaintextSecret,
} from '../shared/plaintext-secrets/find-secrets.ts'
import { findLineOfSecret, limitSecrets, plaintextSecretFinding } from '../shared/plaintext-secrets/report-secret.ts'
import { toSnakeCase } from '../shared/plaintext-secrets/words.ts'
import { TemplateError } from '../shared/templates/template.ts'
import { destinationPath, renderCustomFile, secretNames, type CustomFileEntry, type CustomItem } from './settings.ts'
import { findCustomFileSource } from './source-lookup.ts'

export function checkPlaintextSecrets(report: Reporter, lab: Lab, name: string, item: CustomItem): void {
  const nameSecret = createSecretNamer(item)

  for (const [index, entry] of item.files.entries()) {
    const found = findSecretsOfEntry(lab, name, item, entry).map((each) => ({ ...each, name: nameSecret(each.secret) }))
    const names = found.filter(({ secret }) => secret.kind !== 'commented').map((each) => each.name)
    const declaration = formatEntry(entry, names)
    for (const each of found) {
      const help = formatFileHelp(lab, name, each, declaration)
      const finding = plaintextSecretFinding(each.secret, report.at('files', index).location, each.place, help)
      report.add([{ ...finding, subject: `files/${each.source}` }])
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
  /** Relative to lab/files/. */
  readonly source: string
  readonly place: string
  /** The other sources of the same entry. */
  readonly siblings: readonly string[]
}

function findSecretsOfEntry(lab: Lab, name: string, item: CustomItem, entry: CustomFileEntry): SecretInSource[] {
  const path = destinationPath(entry)
  // Most hosts share a source, so each source is searched only once.
  const hosts = selectServiceHosts(lab, item.hosts)
  const hostsBySource = new Map(hosts.map((host) => [findCustomFileSource(lab, host, path), host]))
  const sources = [...hostsBySource.keys()].filter((source) => source !== null)
  const found: SecretInSource[] = []

  for (const source of sources) {
    const siblings = sources.filter((other) => other !== source)
    const text = lab.files[source] ?? ''
    const written = findPlaintextSecrets(text, path)
    // The file becomes a single secret if a value has several lines.
    const isWhole = !hasTemplateSyntax(source, text) && written.some(hasSeveralLines)
    for (const secret of limitSecrets(written)) {
      const place = `line ${findLineOfSecret(text, secret)} of lab/files/${source}`
      const stored = { ...secret, name: path.replace(/.*\//, ''), value: isWhole ? text : secret.value }
      found.push({ secret: isWhole || hasSeveralLines(secret) ? stored : secret, source, place, siblings })
    }
    if (!source.endsWith('.njk')) continue

    // A template can put a value together, or take it from a variable with any name.
    const output = tryToRender(() => renderCustomFile(lab, hostsBySource.get(source)!, name, entry))
    for (const secret of limitSecrets(findPlaintextSecrets(output, path))) {
      if (written.some(({ value }) => value === secret.value) || !text.includes(secret.value)) continue
      const place = `line ${findLineOfSecret(text, { ...secret, start: text.indexOf(secret.value) })} of lab/files/${source}`
      found.push({ secret, source, place, siblings })
    }
  }
  return found
}

/** The result is empty if the template fails, which another check reports. */
function tryToRender(render: () => ReturnType<typeof renderCustomFile>): string {
  try {
    return render()
      .map((piece) => (typeof piece === 'string' ? piece : `<secret ${piece.secret}>`))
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
    const known = byValue.get(secret.value)
    if (known !== undefined) return known

    const stem =
      toSnakeCase(secret.name)
        .replace(/^[^a-z]+/, '')
        .slice(0, 30) || 'key'
    let name = stem
    for (let count = 2; taken.has(name); count += 1) name = `${stem}_${count}`
    taken.add(name)
    byValue.set(secret.value, name)
    return name
  }
}

/** Keeps what the entry already has. */
function formatEntry(entry: CustomFileEntry, names: readonly string[]): string {
  const { path, mode, owner } = typeof entry === 'string' ? { path: entry } : entry
  const keys = [
    `path: ${path}`,
    ...(mode === undefined ? [] : [`mode: '${mode}'`]),
    ...(owner === undefined ? [] : [`owner: '${owner}'`]),
    `secrets: [${unique([...secretNames(entry), ...names]).join(', ')}]`,
  ]
  return `{ ${keys.join(', ')} }`
}

function formatFileHelp(lab: Lab, item: string, found: SecretInSource & { name: string }, declaration: string): string {
  const { secret, source, siblings, name } = found
  const text = lab.files[source] ?? ''
  const template = `lab/files/${source.replace(/\.njk$/, '')}.njk`
  const command = `quorate secrets set custom.${item}.${name}`
  const plain = siblings.filter((other) => !other.endsWith('.njk')).map((other) => `lab/files/${other}`)
  const declare = `declare it here as ${declaration}${plain.length === 0 ? '' : `, add .njk to the name of ${plain.join(' and ')}`}`

  if (hasSeveralLines(secret)) {
    return hasTemplateSyntax(source, text)
      ? `a secret with several lines must be a whole file, so move it to a new file of this item, give that entry  secrets: [${name}], write only {{ secrets.${name} }} in its template, and store the value: ${command} <FILE`
      : `move the file out of the repository, ${declare}, write only {{ secrets.${name} }} in ${template}, and store the whole file: ${command} <FILE`
  }

  const isTemplate = source.endsWith('.njk')
  const rename = isTemplate ? '' : `rename the file to ${template}, `
  const escape =
    !isTemplate && /\{[{%#]/.test(text) ? 'put its own "{{", "{%" and "{#" between {% raw %} and {% endraw %}, ' : ''
  const value = secret.kind === 'default' ? 'store a password of your own' : 'store the same value'
  return `${rename}${escape}write {{ secrets.${name} }} in place of the value, ${declare}, and ${value}: ${command} (which asks for it)`
}

function formatCommandHelp(item: string, name: string, isRemoval: boolean): string {
  // The item's files are gone by the time that "onRemove" runs.
  const owner = isRemoval ? 'ITEM' : item
  const script = `/usr/local/sbin/${item}-${name.replaceAll('_', '-')}`
  const entry = `{ path: ${script}, mode: '0700', secrets: [${name}] }`
  return `move the command into the script lab/files/all${script}.njk, write {{ secrets.${name} }} there in place of the value, add ${entry} to the files of ${isRemoval ? 'another item' : 'this item'}, run that script here, and store the same value: quorate secrets set custom.${owner}.${name} (which asks for it)`
}
