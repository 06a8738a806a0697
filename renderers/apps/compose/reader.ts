/** Gives access to an application's files and variables, and collects what is wrong with them. */
import { posix } from 'node:path'
import type { Finding } from '../../renderer.ts'
import { getOwn } from '../../shared/collections.ts'
import { sanitizeForDisplay, showValue } from '../../shared/display-value.ts'
import { appsFolder } from '../../shared/model/lab.ts'
import { spanAt } from '../../shared/text-span.ts'
import type { AppDefinition } from '../definitions.ts'
import { parseDotenv } from './dotenv.ts'
import { interpolate, plainText, type Interpolated, type Place, type VariableLookup } from './interpolate.ts'

export interface ProjectProblem {
  readonly rule: string
  /** An error by default. See `acceptableErrorFinding`. */
  readonly level?: 'acceptable' | 'warning'
  readonly message: string
  readonly help: string
  /** What the lab can accept this problem for, such as a service or a variable. */
  readonly detail?: string
}

export function toFinding(app: string, { file, span }: Place, { level, ...problem }: ProjectProblem): Finding {
  return {
    ...problem,
    message: sanitizeForDisplay(problem.message),
    severity: level === undefined ? 'error' : 'warning',
    ...(level === 'acceptable' && { needsAcceptance: true }),
    at: { file: `${appsFolder}${app}/${file}`, path: [] },
    span,
    subject: `apps.${app}`,
  }
}

export function startOfFile(file: string): Place {
  return { file, span: spanAt(0) }
}

/** Of all values together. A variable can double the length of another, so a few lines could fill the memory. */
const maxTotalLength = 16 * 1024 * 1024

export class ProjectReader {
  readonly app: AppDefinition
  /** The files of the lab that Compose itself reads. */
  readonly readFiles = new Set<string>()
  /** The variables that anything refers to. */
  readonly usedVariables = new Set<string>()
  /** Set if a file could not be read, so that the rest may look wrong although it is not. */
  isIncomplete = false
  /** By rule and place, because an anchor or a file can be read several times. */
  readonly #findings = new Map<string, Finding>()
  readonly #reportedVariables = new Set<string>()
  #lengthLeft = maxTotalLength

  constructor(app: AppDefinition) {
    this.app = app
  }

  get findings(): readonly Finding[] {
    return [...this.#findings.values()]
  }

  report(place: Place, problem: ProjectProblem): void {
    const key = `${problem.rule} ${place.file} ${place.span.start}`
    this.#findings.getOrInsert(key, toFinding(this.app.name, place, problem))
  }

  /** Reports why a part of the project cannot be read. */
  fail(place: Place, rule: string, message: string, help: string): void {
    this.isIncomplete = true
    this.report(place, { rule, message, help })
  }

  /** Turns a path on the host into one in the project's folder. Null if it is outside. */
  toRelative(path: string): string | null {
    return path.startsWith(`${this.app.path}/`) ? path.slice(this.app.path.length + 1) : null
  }

  hasFile(file: string): boolean {
    return Object.hasOwn(this.app.files, file)
  }

  /** Returns "" for a file that is missing or binary. */
  readFile(file: string): string {
    const content = getOwn(this.app.files, file) ?? ''
    this.readFiles.add(file)
    if (typeof content === 'string') return content
    this.fail(
      startOfFile(file),
      'app-file-not-text',
      'Compose reads this file, but it is not UTF-8 text',
      'save it as UTF-8',
    )
    return ''
  }

  /** The text of a value that quorate must know. Empty if the value is missing. */
  resolve(value: (Interpolated & { readonly place: Place }) | undefined, what: string): string {
    const [secret] = value?.secrets ?? []
    if (value !== undefined && secret !== undefined) {
      const message = `${what} contains the secret ${secret}, but reviews and deployments must know it`
      const help = `remove ${secret} from "secrets" in services/apps.yaml, and set it in .env`
      this.report(value.place, { rule: 'app-secret-misplaced', message, help })
    }
    return value?.text ?? ''
  }

  interpolate(template: string, place: Place, lookUp: VariableLookup): Interpolated {
    const locate = (name: string) => this.#locateVariable(name, place)
    return interpolate(template, {
      lookUp: (name) => {
        this.usedVariables.add(name)
        return this.#limitLength(lookUp(name), place)
      },
      locate,
      onRequired: (name, reason) => this.#reportRequired(name, locate(name), reason),
      onInvalid: (message, help) => this.fail(place, 'app-variable-invalid', message, help),
    })
  }

  /** For a variable without which Compose fails. */
  requireVariable(name: string, place: Place, lookUp: VariableLookup): Interpolated {
    this.usedVariables.add(name)
    const value = lookUp(name)
    if (value === undefined) this.#reportRequired(sanitizeForDisplay(name), place, '')
    return value ?? plainText('')
  }

  /** Call this for the values that take effect. Compose only warns about them, and continues with an empty text. */
  reportUnset({ unset }: Interpolated): void {
    for (const { name, place } of unset) {
      if (!this.#isFirstReport(name)) continue
      const message = `the variable ${name} is not set, so Compose would leave it empty`
      const others = `Write  ${name}=  if it should be empty, or  $$${name}  here if the dollar sign is meant for the container`
      const help = `${this.#adviseOnVariable(name)}. ${others}`
      this.report(place, { rule: 'app-variable-unset', level: 'acceptable', message, help, detail: name })
    }
  }

  /** Reads a file in the syntax of .env. The variables of `outer` take precedence where a line refers to them. */
  readVariables(file: string, outer: VariableLookup): ReadonlyMap<string, Interpolated & { readonly place: Place }> {
    const { assignments, error } = parseDotenv(this.readFile(file))
    if (error !== null) this.fail({ file, span: error.span }, 'app-env-syntax', error.message, error.help)

    const variables = new Map<string, Interpolated & { readonly place: Place }>()
    for (const { name, template, span } of assignments) {
      // The host's .env does not have these lines.
      if (file === '.env' && this.app.entry.secrets?.includes(name)) continue
      const place = { file, span }
      if (template === null) this.usedVariables.add(name)
      const value =
        template === null
          ? outer(name)
          : this.interpolate(template, place, (each) => outer(each) ?? variables.get(each))
      if (value !== undefined) variables.set(name, { ...value, place })
    }
    return variables
  }

  #limitLength(value: Interpolated | undefined, place: Place): Interpolated | undefined {
    if (this.#lengthLeft < 0) return plainText('')
    this.#lengthLeft -= value?.text.length ?? 0
    if (this.#lengthLeft >= 0) return value
    const message = `the values have more than ${maxTotalLength} characters once their variables are replaced`
    this.fail(place, 'app-variable-invalid', message, 'shorten the variables, or refer to them less often')
    return plainText('')
  }

  #reportRequired(name: string, place: Place, reason: string): void {
    if (!this.#isFirstReport(name)) return
    const message = `the variable ${name} needs a value${reason === '' ? '' : `: ${showValue(reason)}`}`
    this.report(place, { rule: 'app-variable-required', message, help: this.#adviseOnVariable(name) })
  }

  #isFirstReport(name: string): boolean {
    const isFirst = !this.#reportedVariables.has(name)
    this.#reportedVariables.add(name)
    return isFirst
  }

  /** A value can have many lines. */
  #locateVariable(name: string, { file, span }: Place): Place {
    const source = this.readFile(file).slice(span.start, span.end)
    const match = new RegExp(String.raw`(?<!\$)\$(?:\{${name}\b\}?|${name}\b)`).exec(source)
    return { file, span: match === null ? span : spanAt(span.start + match.index, match[0].length) }
  }

  #adviseOnVariable(name: string): string {
    const example = this.hasFile('.env') ? undefined : this.findExample('.env')
    const envFile = `${appsFolder}${this.app.name}/.env`
    const advice =
      example === undefined
        ? `write  ${name}=VALUE  in ${envFile}`
        : `copy ${example} to ${envFile}, and set ${name} there`
    return `${advice}, or add ${name} to "secrets" in services/apps.yaml`
  }

  /** The file that a vendor wants its users to copy to `file`, such as .env.example or example.env. */
  findExample(file: string): string | undefined {
    const simplify = (name: string) =>
      name.replace(/[._-]?(?:example|sample|template|dist|default)s?(?![^._-])/i, '').replaceAll('.', '')
    const example = Object.keys(this.app.files).find((each) => simplify(each) === file.replaceAll('.', ''))
    return example === undefined ? undefined : sanitizeForDisplay(example)
  }
}

/** Resolves a path as Compose does on the host, where it runs as root. */
export function resolveHostPath(folder: string, path: string): string {
  return posix.resolve(folder, path.replace(/^~/, '/root/'))
}
