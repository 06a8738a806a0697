/**
 * Finds commands that would not do what they seem to. A command is a list of arguments, and runs without a shell. All
 * findings are warnings, because a lab deploys as long as the command does not run.
 */
import type { Reporter } from '../shared/model/findings.ts'
import { quoteShellWord } from '../shared/quote-shell-word.ts'
import { destinationPath, type CustomItem } from './settings.ts'

type Command = readonly string[]

export function checkCommands(report: Reporter, item: CustomItem): void {
  const programs = new Set<string | undefined>()

  for (const list of ['check', 'onChange', 'onRemove', 'probe'] as const) {
    const earlier = new Set<string>()
    for (const [index, entry] of (item[list] ?? []).entries()) {
      if (!('run' in entry)) continue
      const { run } = entry
      const atCommand = report.at(list, index, 'run')

      checkSyntax(atCommand, run)
      if (list === 'onRemove') checkRemovedFiles(atCommand, item, run)
      if (list.startsWith('on') && earlier.has(formatList(run))) {
        const help = `to run it again, write  run: ${formatList(['env', ...run])}`
        atCommand.warning('command-repeated', 'this command is listed twice, but a step runs it only once', help)
      }
      earlier.add(formatList(run))
      programs.add(run[0])
    }
  }

  checkScriptModes(report, item, programs)
}

function checkSyntax(report: Reporter, command: Command): void {
  const variable = /\{\{\s*(?:host|lab|secrets)\.[^}]*\}\}/.exec(command.join(' '))?.[0]
  if (variable !== undefined) {
    const help = 'move the command into a script that ends in .njk, add that to "files", and run the script'
    return report.warning('command-not-template', `${variable} is not replaced in a command`, help)
  }

  const mistake = findJoinedArguments(command) ?? findSplitScript(command) ?? findShellSyntax(command)
  if (mistake !== null)
    report.warning('command-without-shell', mistake.message, `write  run: ${formatList(mistake.meant)}`)
}

interface SyntaxMistake {
  readonly message: string
  readonly meant: Command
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
  }
}

function toShellWord(word: string): string {
  const isSyntax = word === '!' || [shellOperator, shellExpansion, pathPattern].some((pattern) => pattern.test(word))
  return isSyntax ? word : quoteShellWord(word)
}

function checkRemovedFiles(report: Reporter, { files }: CustomItem, command: Command): void {
  const isCompose = command.some((word) => /^(?:docker-)?compose$/.test(baseName(word)))
  const isShell = /^(?:ba|da)?sh$/.test(baseName(command[0] ?? ''))
  const inputs = isCompose ? command : command.slice(0, isShell ? 2 : 1)
  const path = files.map(destinationPath).find((each) => inputs.some((word) => word.replace('--file=', '') === each))
  if (path === undefined) return

  const down = formatList(['docker', 'compose', '--project-name', path.split('/').at(-2) ?? '', 'down'])
  const help = isCompose
    ? `name the project instead, which by default is the folder: write  run: ${down}`
    : 'list the commands of that script here instead'
  report.warning('command-needs-removed-file', `${path} is already gone when "onRemove" runs`, help)
}

/** run-parts silently skips a file in these folders unless it is executable. */
const runPartsPath = /^\/etc\/(?:cron\.(?:hourly|daily|weekly|monthly)|update-motd\.d|network\/if-[a-z-]+\.d)\/[\w-]+$/

function checkScriptModes(report: Reporter, { files }: CustomItem, programs: ReadonlySet<string | undefined>): void {
  for (const [index, entry] of files.entries()) {
    const { path, mode, secrets } = typeof entry === 'string' ? { path: entry } : entry
    // An explicit mode may be meant to turn a cron job off.
    const isRun = programs.has(path) || (mode === undefined && runPartsPath.test(path))
    if (!isRun || /[1357]/.test(mode?.slice(1) ?? '')) continue

    const key = `mode: '${secrets === undefined ? '0755' : '0700'}'`
    const help = `write  ${typeof entry === 'string' ? `{ path: ${path}, ${key} }` : key}`
    report.at('files', index).warning('script-not-executable', `${path} cannot run, because it is not executable`, help)
  }
}

function baseName(path: string): string {
  return path.slice(path.lastIndexOf('/') + 1)
}

function formatList(command: Command): string {
  const isPlain = (word: string) => /^-{0,2}[a-z/][\w./=@+-]*$/i.test(word) && !/^(?:true|false|null)$/i.test(word)
  return `[${command.map((word) => (isPlain(word) ? word : `'${word.replaceAll("'", "''")}'`)).join(', ')}]`
}
