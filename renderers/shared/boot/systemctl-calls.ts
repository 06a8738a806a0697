/** Finds the systemctl calls among a step's actions, whether they are written with `do` or with `run`. */
import type { HostAction } from '../model/host-effect.ts'

export interface SystemctlCall {
  readonly verb: string
  /** With its suffix, and with the alias sshd resolved. */
  readonly unit: string
  /** Whether a rollback reverses the call. It repeats all commands other than a plain "systemctl VERB UNIT". */
  readonly isReversible: boolean
}

const verbsImpliedByNow: Readonly<Record<string, string>> = { enable: 'start', disable: 'stop', mask: 'stop' }
const unitSuffix = /\.(?:service|socket|target|timer|path|mount|automount|swap)$/
const unitFilePath = /^\/(?:etc|lib|usr\/lib|usr\/local\/lib)\/systemd\/system\/([^/]+?)(?:\.d\/[^/]+\.conf)?$/
const wordBeforeProgram = /^(?:(?:.*\/)?(?:env|sudo|timeout)|exec|if|then|else|do|\d+s?|\w+=.*)$/

/** In running order. Calls in "sh -c" count as if all of them ran. Calls in script files are not seen. */
export function listSystemctlCalls(acts: readonly HostAction[]): readonly SystemctlCall[] {
  return acts.flatMap((act) => {
    const argv = 'run' in act ? act.run : ['systemctl', act.do, act.unit]
    const isReversible = argv.length === 3 && argv[0] === 'systemctl' && argv[1] !== 'mask' && argv[1] !== 'unmask'
    return listProgramCalls(argv).flatMap((words) => parseCall(words, isReversible))
  })
}

/** Each call starts with the program's name, without its folder and without a wrapper such as sudo. */
export function listProgramCalls(argv: readonly string[]): readonly (readonly string[])[] {
  return splitCommands(argv).map((words) => {
    const [program = '', ...rest] = words.slice(words.findIndex((word) => !wordBeforeProgram.test(word)))
    return [program.replace(/.*\//, ''), ...rest]
  })
}

function splitCommands(argv: readonly string[]): readonly (readonly string[])[] {
  const shell = argv.findIndex((word) => /(?:^|\/)(?:ba|da)?sh$/.test(word))
  const option = argv.findIndex((word, index) => index > shell && /^-[a-z]*c[a-z]*$/.test(word))
  if (shell === -1 || option === -1) return [argv]
  const script = (argv[option + 1] ?? '').replaceAll(/\\\n|["']|\d?>[>&]?\s*[^\s;&|]+|(?<!\S)#.*/g, '')
  return script.split(/[;&|\n(){}]/).map((command) => command.trim().split(/\s+/))
}

function parseCall([program, ...rest]: readonly string[], isReversible: boolean): readonly SystemctlCall[] {
  if (program !== 'systemctl') return []
  // These options leave the next boot of this host alone.
  if (rest.some((word) => /^--(?:runtime|user|global|root|machine|host)\b/.test(word))) return []
  const [given = '', ...names] = rest.filter((word) => !word.startsWith('-'))
  const verb = given === 'reenable' ? 'enable' : given
  const verbs = [verb]
  if (rest.includes('--now') && Object.hasOwn(verbsImpliedByNow, verb)) verbs.push(verbsImpliedByNow[verb]!)
  const units = names.filter((name) => /^[\w@:.\\-]+$/.test(name)).map(canonicalUnitName)
  return units.flatMap((unit) => verbs.map((each) => ({ verb: each, unit, isReversible })))
}

function canonicalUnitName(name: string): string {
  const unit = unitSuffix.test(name) ? name : `${name}.service`
  return unit === 'sshd.service' ? 'ssh.service' : unit
}

/** Returns the unit that a unit file or a drop-in belongs to, or null for any other path. */
export function unitOfFile(path: string): string | null {
  const name = unitFilePath.exec(path)?.[1]
  return name !== undefined && unitSuffix.test(name) ? canonicalUnitName(name) : null
}
