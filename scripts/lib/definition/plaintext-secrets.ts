/** Finds the plaintext secrets in all the text that a lab carries, and keeps them out of its problems. */
import type { Finding, LabPath } from '../../../renderers/renderer.ts'
import { isRecord } from '../../../renderers/shared/collections.ts'
import {
  findPlaintextSecrets,
  findSecretsInCommand,
  findSecretsInSetting,
  type PlaintextSecret,
} from '../../../renderers/shared/plaintext-secrets/find-secrets.ts'
import {
  createValueHider,
  hidePlaintextSecrets,
  listDistinctiveValues,
  replaceSecrets,
} from '../../../renderers/shared/plaintext-secrets/hide-secrets.ts'
import {
  findLineOfSecret,
  limitSecrets,
  plaintextSecretFinding,
  plaintextSecretRule,
} from '../../../renderers/shared/plaintext-secrets/report-secret.ts'
import { appsFolder, asFoundFolder } from '../../../renderers/shared/model/lab.ts'
import { classifyLabFile } from './file-kind.ts'
import { guestDefaultsFile } from './guest-defaults/defaults.ts'
import type { LocatableFile, ParsedLabFiles } from './parse-lab-files.ts'

export interface LabSecret {
  readonly secret: PlaintextSecret
  readonly at: LabPath
  /** Only set in a text file. */
  readonly line?: number
}

/** The revision that a lab is compared with shares most of its parsed files. */
const secretsByFile = new WeakMap<LocatableFile, readonly LabSecret[]>()

export function listPlaintextSecrets({ byPath }: ParsedLabFiles): readonly LabSecret[] {
  return [...byPath].flatMap(([path, file]) => listSecretsOfFile(path, file))
}

function listSecretsOfFile(path: string, file: LocatableFile): readonly LabSecret[] {
  return secretsByFile.getOrInsertComputed(file, () => {
    const { kind } = classifyLabFile(path)
    const at = { file: path, path: [] }
    if (kind !== 'text' && kind !== 'application') return kind === 'definition' ? findInValue(file.value, at) : []
    return limitSecrets(findPlaintextSecrets(file.text, path)).map((secret) => ({
      secret,
      at,
      line: findLineOfSecret(file.text, secret),
    }))
  })
}

function findInValue(value: unknown, at: LabPath): LabSecret[] {
  const below = (step: string | number) => ({ ...at, path: [...at.path, step] })
  if (Array.isArray(value) && at.path.at(-1) === 'run')
    return findSecretsInCommand(value.map(String)).map((secret) => ({ secret, at: below(secret.index) }))
  if (Array.isArray(value)) return value.flatMap((item, index) => findInValue(item, below(index)))
  if (isRecord(value)) return Object.entries(value).flatMap(([key, item]) => findInValue(item, below(key)))
  return typeof value === 'string' ? findSecretsInSetting(at.path, value).map((secret) => ({ secret, at })) : []
}

/** Reports what `reported` does not. A service can say better how to store a secret of its own. */
export function reportPlaintextSecrets(secrets: readonly LabSecret[], reported: readonly Finding[]): Finding[] {
  const known = reported.filter(({ rule }) => rule === plaintextSecretRule || rule === 'secret-in-url')
  const isKnown = ({ at }: LabSecret) => known.some((other) => other.subject === at.file || isWithin(at, other))

  // The guests have inherited the values of guest-defaults.yaml, and the service apps knows which of its values do harm.
  return secrets
    .filter((each) => each.at.file !== guestDefaultsFile && !each.at.file.startsWith(appsFolder) && !isKnown(each))
    .map(({ secret, at, line }) => {
      const place = line === undefined ? 'this value' : `line ${line} of lab/${at.file}`
      return plaintextSecretFinding(secret, at, place, at.file.startsWith(asFoundFolder) ? asFoundHelp : generalHelp)
    })
}

/** The finding for a URL points at the key above it. */
function isWithin({ file, path }: LabPath, { at, rule }: Finding): boolean {
  const isSameDepth = rule !== plaintextSecretRule || at.path.length === path.length
  return at.file === file && isSameDepth && at.path.every((step, index) => step === path[index])
}

const asFoundHelp =
  'delete this file, so that the service writes it, and store the same value with "quorate secrets set NAME"; "quorate secrets check" then lists the name'
const generalHelp =
  'remove it. A host gets a secret from a key of its service ("quorate explain SERVICE") or from a template in services/custom.yaml ("quorate explain custom"); store the same value for either with "quorate secrets set NAME"'

const concealedTexts = new WeakMap<LocatableFile, Concealed>()

interface Concealed {
  readonly text: string
  readonly secrets: readonly PlaintextSecret[]
}

/** Returns the file's text with asterisks over its secrets, so that all offsets stay valid. */
export function concealSourceText(path: string, file: LocatableFile): string {
  return conceal(path, file).text
}

function conceal(path: string, file: LocatableFile): Concealed {
  return concealedTexts.getOrInsertComputed(file, () => {
    const cover = (value: string) => value.replaceAll(/[^\r\n]/g, '*')
    // The text shows a secret under a misspelled key or in invalid YAML, and the values show one in a list.
    const inText = findPlaintextSecrets(file.text, path)
    const inValues = listSecretsOfFile(path, file).map(({ secret }) => secret)
    const secrets = [...inText, ...inValues].filter(({ kind }) => kind !== 'default')

    const coverValues = createValueHider(
      secrets.map(({ value }) => value),
      cover,
    )
    return { text: coverValues(replaceSecrets(file.text, inText, cover)), secrets }
  })
}

/** Returns a function that hides the lab's secrets in a finding's message and help, which may quote any value. */
export function createFindingConcealer(
  { byPath }: ParsedLabFiles,
  secrets: readonly LabSecret[],
): (finding: Finding) => Finding {
  const hideDistinctive = createValueHider(listDistinctiveValues(secrets.map(({ secret }) => secret)))
  return (finding) => {
    const file = byPath.get(finding.at.file)
    if (file === undefined || finding.rule === plaintextSecretRule) return finding

    const concealed = conceal(finding.at.file, file)
    const { start, end } = concealed.secrets.length === 0 ? { start: 0, end: 0 } : file.span(finding)
    const quoted = concealed.secrets.filter(({ value }) => file.text.slice(start, end).includes(value))
    const hideQuoted = createValueHider(quoted.map(({ value }) => value))
    const hide = (text: string) => hideDistinctive(quoted.length === 0 ? text : hidePlaintextSecrets(hideQuoted(text)))
    return { ...finding, message: hide(finding.message), help: hide(finding.help) }
  }
}
