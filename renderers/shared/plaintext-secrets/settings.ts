/** Finds passwords and tokens by what precedes them: the name of a setting, an option or the user in a URL. */
import { decodeDescription } from '../guests/options.ts'
import { classifySettingName, isLiteralSecret, isRandomAfterSymbol, type NameStrength } from './words.ts'

/** The offsets of a value in a text, and the name that it has there. */
export interface Candidate {
  readonly start: number
  readonly end: number
  readonly name: string
}

/** The results may overlap. `path` is the file's, or empty. */
export function findSettings(text: string, path: string): readonly Candidate[] {
  const isProgram =
    /\.(?:py|[cm]?js|[jt]sx|ts|rb|php|pl|go|lua|rs|java|cs)$/.test(path) ||
    /^#!.*(?:python|node|perl|ruby|php)/.test(text)
  return [...findAssignments(text, isProgram), ...findByPatterns(text), ...findInGuestNotes(text)]
}

/** NAME=, NAME:, "NAME": and ['NAME'] =>. A name after a slash is the end of a path or of an image's name. */
const assignmentPattern = /(?<![\w./-])([\w.-]{2,100})(\\?["']\]?)?([ \t]*)(=>|:=|=(?![=~])|:(?!:))([ \t]*)/g
/** What may precede a setting that has a line of its own. */
const lineStartPattern = /^\s*(?:[#;]+\s*)?(?:- +|export +)?$/
const maxContext = 200

function findAssignments(text: string, isProgram: boolean): Candidate[] {
  const found: Candidate[] = []
  let readUpTo = 0
  for (const match of text.matchAll(assignmentPattern)) {
    if (match.index < readUpTo) continue
    const [whole, name = '', nameQuote, , separator = '', space = ''] = match
    const strength = classifySettingName(name)
    if (strength === null) continue
    const before = readLineBefore(text, match.index)
    // A variable's default is found elsewhere, and a comparison assigns nothing.
    if (before.endsWith('${') || before.endsWith('"$')) continue

    const isOwnLine = lineStartPattern.test(nameQuote === undefined ? before : before.replace(/["']$/, ''))
    const at = match.index + whole.length
    const value = isOwnLine
      ? readLineValue(text, at, { isYaml: separator === ':', isSpaced: space !== '', indent: before.length })
      : readWord(text, at, findTerminator(before, nameQuote !== undefined))
    if (value === null || (!value.isQuoted && isProgram)) continue
    // Reading a very long value again for each name in it would take quadratic time.
    if (value.end - value.start > maxContext) readUpTo = value.end

    // In a sentence, a colon or a spaced "=" rarely starts a value.
    const isSentence = !isOwnLine && nameQuote === undefined && !value.isQuoted && !/[{,]\s*$/.test(before)
    const isJoined = separator === ':' && space === '' && nameQuote === undefined
    const isDoubtful = isJoined || (isSentence && space !== '') || (/^\s*[#;]/.test(before) && !isOwnLine)
    if (isJoined && !isOwnLine) continue
    found.push(...selectLiteral(text, value, name, isDoubtful ? 'doubtful' : strength))
  }
  return found
}

/** Returns only the end of a long line. */
export function readLineBefore(text: string, at: number): string {
  const near = text.slice(Math.max(0, at - maxContext), at)
  return near.slice(near.lastIndexOf('\n') + 1)
}

/** A setting within a line ends with the character that has started it, as in "A=b", ?a=b&c=d and {a: b, c: d}. */
function findTerminator(before: string, isNameQuoted: boolean): RegExp {
  if (!isNameQuoted && before.endsWith('"')) return /\\?"/
  if (!isNameQuoted && before.endsWith("'")) return /'/
  if (/[?&]$/.test(before)) return /[\s"'&]/
  if (before.endsWith(';')) return /[\s"';]/
  return isNameQuoted || /[{,([]\s*$/.test(before) ? /[\s"',)\]}]/ : wordEnd
}

const wordEnd = /\\?["']|[;,)\]]{0,9}(?:\s|$)/

interface Value {
  readonly start: number
  readonly end: number
  readonly isQuoted: boolean
}

const maxValueLength = 16_384
const quotedPattern = /^(?:(""")([^]*?)"""|(")((?:[^"\\\n]|\\.)*)"|(')((?:[^'\n]|'')*)'|(\\")(.*?)\\")/

/** Reads a quoted value, or else the text up to `terminator` or the end of the line. */
function readWord(text: string, start: number, terminator: RegExp): Value | null {
  const rest = text.slice(start, start + maxValueLength)
  if (/^\\?["']/.test(rest)) {
    const groups: readonly (string | undefined)[] = quotedPattern.exec(rest)?.slice(1) ?? []
    const [quote, value] = groups.filter((group) => group !== undefined)
    if (quote === undefined || value === undefined) return null
    return { start: start + quote.length, end: start + quote.length + value.length, isQuoted: true }
  }

  const line = /^.*/.exec(rest)![0]
  // A reference may contain the terminator, as "${A:-b}" and "{{ a }}" do.
  const length = /^\$?\{.*?\}+/.exec(line)?.[0].length ?? terminator.exec(line)?.index ?? line.length
  return { start, end: start + line.slice(0, length).trimEnd().length, isQuoted: false }
}

interface LineSyntax {
  readonly isYaml: boolean
  /** Whether a space follows the separator. */
  readonly isSpaced: boolean
  /** The column of the setting's name. */
  readonly indent: number
}

/** Reads the value of a setting that has a line of its own, and so may contain spaces. */
function readLineValue(text: string, at: number, { isYaml, isSpaced, indent }: LineSyntax): Value | null {
  const rest = text.slice(at, at + maxValueLength)
  if (isSpaced && /^[#;]/.test(rest)) return null
  if (!isYaml) {
    // In a shell, a command may follow the variable.
    const isCommand = !isSpaced && (text.startsWith('#!') || /^\S+ .*(?: --?\w|[/=<>|&\\])/.test(rest))
    return readWord(text, at, isCommand ? wordEnd : /[ \t]#|[;,]?(?<!\s)\s*$/)
  }

  const block = new RegExp(String.raw`^([|>][+-]?\s*\n)(?: {${indent + 1},}\S.*\r?\n?)+`).exec(rest)
  if (block !== null) {
    const start = at + block[1]!.length + block[0].slice(block[1]!.length).search(/\S/)
    return { start, end: at + block[0].trimEnd().length, isQuoted: true }
  }
  // JSON and YAML also allow the value on the next line.
  const below = new RegExp(String.raw`^\r?\n {${indent + 1},}(?=[^\s#-]\S*(?<!:)[ \t]*(?:\r?\n|$))`).exec(rest)
  const anchor = below?.[0] ?? /^(?:&[\w-]+|!!str) +/.exec(rest)?.[0] ?? ''
  return /^\*[\w-]+\s*(?:\n|$)/.test(rest) ? null : readWord(text, at + anchor.length, /[ \t]#|,?(?<!\s)\s*$/)
}

/** Structures, YAML tags such as "!secret x", and the expressions of programs. */
const expressionPattern =
  /^[[{(]|^![a-z_]+(?: |$)|^[a-z_][a-z_.]*[([](?:["'$]|[a-z_., ]*[)\]]?$)|^(?:self|this|os|args|config|process|settings|var|local|env)\./

function selectLiteral(
  text: string,
  { start, end, isQuoted }: Value,
  name: string,
  strength: NameStrength,
): Candidate[] {
  const value = text.slice(start, end)
  const [, prefix, fallback] = /^(\$\{\w+:?[-=])([^}]+)\}$/.exec(value) ?? []
  if (prefix !== undefined && fallback !== undefined)
    return selectLiteral(text, { start: start + prefix.length, end: end - 1, isQuoted: true }, name, strength)

  const isSentence = value.includes(' ') && /^\s*[#;]/.test(readLineBefore(text, start)) && !isQuoted
  const isExpression = !isQuoted && expressionPattern.test(value) && !isRandomAfterSymbol(value)
  // Compose, Kubernetes and quorate itself refer to a stored secret in this way.
  const isSecretName = name === 'secret' && /^[a-z]+\d?(?:[._-][a-z]+\d?)+$/.test(value)
  // quorate's name for an API token of Proxmox VE. In a longer text, a password may have that form.
  const isTokenId = /^token [^\s@]+@[\w.-]+![A-Za-z][\w.-]*$/.test(text)
  const isOther = isSentence || isExpression || isSecretName || isTokenId
  return !isOther && isLiteralSecret(value, strength) ? [{ start, end, name }] : []
}

/** Separates two arguments, in a shell or in a list of JSON or YAML. */
const gap = String.raw`["']?(?:,\s*|\r?\n[ \t]*- +|[ \t]+(?:\\\r?\n[ \t]*)?)`

/** Matches an option of a program, up to the option's value. */
function optionOf(programs: string, option: string): RegExp {
  return new RegExp(String.raw`\b(?:${programs})(?=["',\s])[^\n|;&]{0,300}?(?<=[\s"'])${option}`, 'g')
}

/** Their --password asks for one, so the next word is the name of a database. */
const promptingClient = String.raw`\b(?:psql|pg_dump|pg_restore|mysql|mysqldump|mariadb|mariadb-dump)[ \t][^\n|;&]{0,300}`

/**
 * Each pattern ends where the value starts. If it has the group "name", that name decides whether the value is secret.
 * The value is quoted, or ends at the second pattern.
 */
const valuePatterns: readonly (readonly [start: RegExp, end?: RegExp])[] = [
  [/:\/\/[^\s/:"']{0,200}:(?=[^\s/"]{1,500}@(?!sha256:)[\w[${])(?!\d+[?#,'])/g, /@[^@\s/"']*(?:[\s/"']|$)/],
  // A password in base64 may have a slash. Go's MySQL driver writes no scheme.
  [/:\/\/[\w.-]{1,100}:(?=(?!\d+\/)[\w+]{0,100}\/[\w+/=]{0,100}@\w)/g, /@/],
  [/[\s="'][\w.-]{1,100}:(?=[^\s"'/]{1,200}@(?:tcp|unix)?\()/g, /@(?:tcp|unix)?\(/],
  // Git hosts take a token in place of the user.
  [/\bhttps?:\/\/(?=(?=[\w-]{0,200}\d)[\w-]{20,200}@\w)/g, /@/],
  // Options.
  [
    new RegExp(
      String.raw`(?<![\w-])--(?!secret\b)(?!password(?<=${promptingClient}))(?<name>[\w.-]{2,60})${gap}(?!["']?[-<>|&\\])`,
      'g',
    ),
  ],
  [optionOf(String.raw`(?:mysql|mariadb)[\w-]*`, '-p(?![\\s,]|["\'][,\\]])')],
  [optionOf('sshpass', `(?<=sshpass["',\\s]{1,4})-p(?:${gap})?`)],
  [optionOf(`mongo\\w*|(?:docker|podman|helm)${gap}["']?login`, `-p${gap}`)],
  [optionOf('(?:redis|valkey)-cli', `-a${gap}`)],
  [optionOf('ldap(?:add|delete|modify|passwd|search|whoami)', `-w${gap}`)],
  [optionOf('ipmitool|mosquitto_[ps]ub', `-P${gap}`)],
  [optionOf('openssl', `-pass(?:in|out)?${gap}["']?pass:`)],
  [optionOf('smbclient|rpcclient', String.raw`-U ?["']?[^\s%]{1,100}%`)],
  [optionOf('htpasswd', String.raw`-(?=[a-zA-Z]*b)(?:[a-mo-zA-Z]+ +[^\s-]\S*|[a-zA-Z]*n[a-zA-Z]*) +[^\s-]\S* +`)],
  [optionOf('curl', String.raw`(?:-[a-zA-Z]*u|--user)(?:=|${gap})?["']?[^\s:"']+:`)],
  [/\becho +["']?[\w.-]+:(?=[^\n|]{1,200}\| *(?:sudo +)?chpasswd(?! +-e))/g, /["']? *\|/],
  [/\bAuthorization["']?[:=]? *["']?(?:Bearer|Basic|Token) +/gi],
  // A name and its value, separated by white space.
  [
    /^[ \t]*(?:[#;] ?|ENV +)?(?!passwd\b)(?<name>[a-z][a-z_.-]{1,60}|(?=\w)(?<=ENV +)\w+)[ \t]+(?![=:])(?=(?:"[^"\n]*"|\S+);?[ \t]*(?:#.*)?$)/gm,
  ],
  [/\b(?:login[ \t]+\S+[ \t]+password|insecure-password)[ \t]+/g],
  [/^[ \t]*MONITOR(?:[ \t]+\S+){3}[ \t]+(?=\S+[ \t]+(?:primary|secondary|master|slave)\b)/gm],
  [/^[ \t]*set +\$(?<name>\w+) +/gm],
  [/\bNEO4J_AUTH["']?[=:] *["']?neo4j\//g],
  [/\bstats[ \t]+auth[ \t]+[^\s:]+:/g],
  [/\b(?:IDENTIFIED(?: +WITH +\w+)? +BY|(?:USER|ROLE) [^\n;]{1,100}? PASSWORD) +(?=')/gi],
  [/\bdefine\( *["'](?<name>\w+)["'], *(?=["'])/g],
  [/<(?<name>[\w.-]{2,60})>(?=[^<\n]+<\/)/g, /</],
  [/\b(?:name|key)="(?<name>[\w.-]{2,60})" +value=(?=")/g],
  // A variable of a container in Kubernetes, and the default of a variable in a shell or in Compose.
  [/\bname: *["']?(?<name>\w+)["']?,?\s+value: */g, / #|\}?(?<!\s)\s*$/],
  [/\$\{(?<name>\w+):?[-=]/g, /\}/],
]

function findByPatterns(text: string): Candidate[] {
  const found: Candidate[] = []
  for (const [pattern, terminator = wordEnd] of valuePatterns) {
    for (const match of text.matchAll(pattern)) {
      const name = match.groups?.['name'] ?? 'password'
      const strength = classifySettingName(name)
      const value = strength === null ? null : readWord(text, match.index + match[0].length, terminator)
      if (strength === null || value === null) continue

      // Comments mention options in sentences.
      const isInComment = /^\s*[#;]/.test(readLineBefore(text, value.start))
      found.push(...selectLiteral(text, value, name, isInComment ? 'doubtful' : strength))
    }
  }
  return found
}

/** A guest's configuration has its notes on one line, in percent-encoding. */
function findInGuestNotes(text: string): Candidate[] {
  const notes = [...text.matchAll(/(?<=^description: )(?=.*%[\dA-F]{2}).+/gm)]
  const hasSecret = (decoded: string) => findAssignments(decoded, false).length + findByPatterns(decoded).length > 0
  return notes
    .filter(([encoded]) => hasSecret(decodeDescription(encoded)))
    .map(({ 0: encoded, index }) => ({ start: index, end: index + encoded.length, name: 'description' }))
}
