/**
 * Reads the unquoted scalars of `create.cloudInit` as cloud-init does, which uses PyYAML and therefore YAML 1.1. The rest
 * of a lab is YAML 1.2, in which "no" is text and 0644 is decimal. Pure.
 */
import type { YamlPath } from './format-yaml.ts'

export type CloudConfigScalar = string | number | boolean

/**
 * Each pattern matches the start of "PATH: TEXT". cloud-init takes only text in these places, so YAML 1.1 would break
 * the command [chmod, 0644, FILE] and the Norwegian keyboard.
 */
const textPlaces: readonly RegExp[] = [
  /^(?:bootcmd|runcmd|snap\.commands|packages|keyboard)\./,
  /^write_files\.\d+\.(?:content|owner|path): /,
  /^(?:user|users\.\d+)\.(?:gecos|name|primary_group): /,
  /^apt\.sources\..+\.keyid: /,
  /^growpart\.mode: off$/,
  // cloud-init reads a text as an octal mode, and the number 644 as the mode 1204. A number such as 420 is a real mode.
  /^write_files\.\d+\.permissions: (?:400|44[04]|500|5[45][0-7]|[67][0-7]{2}|[1-7][0-7]{3})$/,
]

// The implicit types of PyYAML 6, from its resolver.py.
const truePattern = /^(?:yes|Yes|YES|true|True|TRUE|on|On|ON)$/
const falsePattern = /^(?:no|No|NO|false|False|FALSE|off|Off|OFF)$/
const integerPattern = /^[-+]?(?:0b[01_]+|0[0-7_]*|[1-9][\d_]*|0x[\da-fA-F_]+)$/
const floatPattern = /^(?:[-+]?\d[\d_]*\.[\d_]*|\.\d[\d_]*)(?:[eE][-+]\d+)?$/
const base60Pattern = /^[-+]?(?:[1-9][\d_]*(?::[0-5]?\d)+|\d[\d_]*(?::[0-5]?\d)+\.[\d_]*)$/

/** Returns the part of a path that is below `cloudInit`, or null. `def` is the schema definition, such as "guest". */
export function findCloudConfigPath(def: string, [section, key, ...inner]: YamlPath): YamlPath | null {
  return def === 'guest' && section === 'create' && key === 'cloudInit' && inner.length > 0 ? inner : null
}

/** A date, a number in base 60 such as 12:30, and a number that JSON cannot hold all stay text. */
export function readCloudConfigScalar(path: YamlPath, text: string): CloudConfigScalar {
  if (isTextPlace(path, text)) return text
  if (truePattern.test(text)) return true
  if (falsePattern.test(text)) return false

  const digits = text.replaceAll('_', '')
  if (floatPattern.test(text)) return Number.isFinite(Number(digits)) ? Number(digits) : text
  if (!integerPattern.test(text)) return text

  const magnitude = Number(digits.replace(/^[-+]/, '').replace(/^0(?=\d)/, '0o'))
  if (!Number.isSafeInteger(magnitude)) return text
  return text.startsWith('-') ? 0 - magnitude : magnitude
}

/** Returns the number that cloud-init would make of a text such as 12:30, or null if that cannot be what is meant. */
export function findBase60Value(path: YamlPath, text: string): number | null {
  if (!base60Pattern.test(text) || isTextPlace(path, text)) return null
  const places = text.replaceAll(/[-+_]/g, '').split(':')
  const magnitude = places.reduce((sum, place) => sum * 60 + Number(place), 0)
  return text.startsWith('-') ? -magnitude : magnitude
}

function isTextPlace(path: YamlPath, text: string): boolean {
  const line = `${path.join('.')}: ${text}`
  return textPlaces.some((pattern) => pattern.test(line))
}
