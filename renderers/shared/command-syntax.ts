/** The mistakes in a command or probe that a lab defines. A command is a list of arguments, and runs without a shell. */
import type { Reporter } from './model/findings.ts'
import { quoteShellWord } from './quote-shell-word.ts'

export type Command = readonly string[]

/** Validates the regular expressions of a check or probe, which would otherwise only fail on the host. */
export function checkProbePatterns(
  report: Reporter,
  probe: { readonly stdout?: string; readonly stderrNot?: string },
): void {
  for (const key of ['stdout', 'stderrNot'] as const) {
    try {
      RegExp(probe[key] ?? '', 'm')
    } catch (cause) {
      const message = `"${probe[key]}" is not a valid regular expression: ${(cause as Error).message}`
      report.at(key).error('bad-pattern', message, 'fix the pattern, or escape special characters with a backslash')
    }
  }
}

/** `templateHelp` says what to write instead of a template's variable. */
export function checkCommandSyntax(report: Reporter, command: Command, templateHelp: string): void {
  const variable = /\{\{\s*(?:host|lab|secrets)\.[^}]*\}\}/.exec(command.join(' '))?.[0]
  if (variable !== undefined)
    return report.acceptableError('command-not-template', `${variable} is not replaced in a command`, templateHelp)

  const mistake = findJoinedArguments(command) ?? findSplitScript(command) ?? findShellSyntax(command)
  if (mistake === null) return
  report[mistake.isCertain ? 'acceptableError' : 'warning'](
    'command-without-shell',
    mistake.message,
    `write  run: ${formatCommandAsYaml(mistake.meant)}`,
  )
}

interface SyntaxMistake {
  readonly message: string
  readonly meant: Command
  /** False if a program may want the command as it is. */
  readonly isCertain: boolean
}

/** Their first argument is an option, a subcommand or another program, and so has no spaces. */
const takesWordFirst =
  /^(?:\w+ctl|apt|apt-get|ch(?:mod|own)|curl|docker(?:-compose)?|git|ip|nginx|pct|podman|pve\w+|qm|service|sudo|tailscale|zfs|zpool)$/

function findJoinedArguments(command: Command): SyntaxMistake | null {
  const [program = '', first = ''] = command
  const isFirstJoined =
    /^--?[\w-]+\s+\S/.test(first) || (takesWordFirst.test(baseName(program)) && /^[\w:+-]+\s+\S/.test(first))
  const index = /\s/.test(program) ? 0 : isFirstJoined ? 1 : -1
  if (index === -1 || program.trim() === '') return null

  const line = command.map((word, at) => (at === index ? word.trim() : toShellWord(word))).join(' ')
  const role = index === 0 ? 'the name of a program' : 'one argument'
  return {
    message: `"${command[index]}" is taken as ${role}, because a command is a list and runs without a shell`,
    meant: splitPlainCommand(line) ?? ['sh', '-c', line],
    // The name of a folder may have a space.
    isCertain: index === 0 && !/^\/\S*(?: \w[^\s/]*)+\/\S+$/.test(program),
  }
}

const shellOnlyStart = /^(?:(?:\.|!|cd|command|exec|exit|export|set|source|umask)$|\w+=)/

/** Returns null if the line needs a shell for more than its quotes. */
function splitPlainCommand(line: string): Command | null {
  const word = /(?:[\w./@:+=,%^-]|'[^']*'|"[^"$`\\]*")+/g
  if (line.replaceAll(word, '').trim() !== '') return null

  const words = (line.match(word) ?? []).map((text) => text.replaceAll(/'([^']*)'|"([^"]*)"/g, '$1$2'))
  return shellOnlyStart.test(words[0] ?? '') ? null : words
}

/** A shell gives the arguments after its script to that script. An unquoted comma splits a script in YAML too. */
function findSplitScript([shell = '', option = '', script = '', ...rest]: Command): SyntaxMistake | null {
  const isScript = /^(?:ba|da)?sh$/.test(baseName(shell)) && /^-[a-z]*c$/.test(option)
  const hasArguments = rest.some((word) => word !== shell)
  if (!isScript || !hasArguments || /^-|\$\{?[\d@*#]|\bfor \w+;/.test(script)) return null

  const whole = /\s/.test(script) ? [script, ...rest].join(',') : [script, ...rest].map(toShellWord).join(' ')
  return {
    message: `${shell} runs only "${script}", and ignores the arguments after it`,
    meant: [shell, option, whole],
    // One argument may be meant as the script's name.
    isCertain: rest.length > 1,
  }
}

const shellOperator = /^(?:&&?|\|\|?|;|<|\d?>>?(?:&\d|\s*\/\S+)?)$/
const shellExpansion = /^(?:~\/\S*|\$\{?[A-Z_]+\}?(?:\/\S*)?|\$\(.*\))$/
const pathPattern = /^\/[\w./-]*\*[\w./*-]*$/
/** They give operators and variables a meaning of their own, or pass them to a shell. */
const interpreters = /^(?:\[|(?:ba|da)?sh|awk|envsubst|expr|find|grep|nft|ssh|test|tr)$/

function findShellSyntax(command: Command): SyntaxMistake | null {
  const [program = ''] = command
  const takesPaths = /^(?:cat|chgrp|chmod|chown|cp|install|ln|ls|mv|rm)$/.test(baseName(program))
  const isInterpreted = command.some((word) => interpreters.test(baseName(word)))
  const needsShell = (word: string) =>
    isInterpreted
      ? /^(?:&&|\|\|)$/.test(word) && !command.includes('ssh')
      : shellOperator.test(word) || shellExpansion.test(word) || (takesPaths && pathPattern.test(word))

  const word = shellOnlyStart.test(program) ? program : command.find(needsShell)
  if (word === undefined) return null
  return {
    message: `"${word}" needs a shell, but the command runs without one`,
    meant: [program === 'source' ? 'bash' : 'sh', '-c', command.map(toShellWord).join(' ')],
    // A single character may be a separator, and the program may expand a variable.
    isCertain: word === program || command.some((each) => needsShell(each) && /^(?:&&|\|\||\d?>)/.test(each)),
  }
}

function toShellWord(word: string): string {
  const isSyntax = word === '!' || [shellOperator, shellExpansion, pathPattern].some((pattern) => pattern.test(word))
  return isSyntax ? word : quoteShellWord(word)
}

export function baseName(path: string): string {
  return path.slice(path.lastIndexOf('/') + 1)
}

export function formatCommandAsYaml(command: Command): string {
  const isPlain = (word: string) => /^-{0,2}[a-z/][\w./=@+-]*$/i.test(word) && !/^(?:true|false|null)$/i.test(word)
  return `[${command.map((word) => (isPlain(word) ? word : `'${word.replaceAll("'", "''")}'`)).join(', ')}]`
}
