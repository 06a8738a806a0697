/**
 * Finds commands that would not do what they seem to. A command is a list of arguments, and runs without a shell. All
 * findings are warnings, because a lab deploys as long as the command does not run.
 */
import { baseName, checkCommandSyntax, formatCommandAsYaml, type Command } from '../shared/command-syntax.ts'
import type { Reporter } from '../shared/model/findings.ts'
import type { ItemFile } from './item-files.ts'
import type { CustomItem } from './settings.ts'

const templateHelp = 'move the command into a script that ends in .njk, add that to "files", and run the script'

export function checkCommands(report: Reporter, item: CustomItem, files: readonly ItemFile[]): void {
  const programs = new Set<string | undefined>()

  for (const list of ['check', 'onChange', 'onRemove', 'probe'] as const) {
    const earlier = new Set<string>()
    for (const [index, entry] of (item[list] ?? []).entries()) {
      if (!('run' in entry)) continue
      const { run } = entry
      const atCommand = report.at(list, index, 'run')

      checkCommandSyntax(atCommand, run, templateHelp)
      if (list === 'onRemove') checkRemovedFiles(atCommand, files, run)
      if (list.startsWith('on') && earlier.has(formatCommandAsYaml(run))) {
        const help = `to run it again, write  run: ${formatCommandAsYaml(['env', ...run])}`
        atCommand.warning('command-repeated', 'this command is listed twice, but a step runs it only once', help)
      }
      earlier.add(formatCommandAsYaml(run))
      programs.add(run[0])
    }
  }

  checkScriptModes(report, files, programs)
}

function checkRemovedFiles(report: Reporter, files: readonly ItemFile[], command: Command): void {
  const isCompose = command.some((word) => /^(?:docker-)?compose$/.test(baseName(word)))
  const isShell = /^(?:ba|da)?sh$/.test(baseName(command[0] ?? ''))
  const inputs = isCompose ? command : command.slice(0, isShell ? 2 : 1)
  const path = files
    .map((file) => file.path)
    .find((each) => inputs.some((word) => word.replace('--file=', '') === each))
  if (path === undefined) return

  const down = formatCommandAsYaml(['docker', 'compose', '--project-name', path.split('/').at(-2) ?? '', 'down'])
  const help = isCompose
    ? `name the project instead, which by default is the folder: write  run: ${down}`
    : 'list the commands of that script here instead'
  report.acceptableError('command-needs-removed-file', `${path} is already gone when "onRemove" runs`, help)
}

/** run-parts silently skips a file in these folders unless it is executable. */
const runPartsPath = /^\/etc\/(?:cron\.(?:hourly|daily|weekly|monthly)|update-motd\.d|network\/if-[a-z-]+\.d)\/[\w-]+$/

function checkScriptModes(
  report: Reporter,
  files: readonly ItemFile[],
  programs: ReadonlySet<string | undefined>,
): void {
  for (const { index, entry, path, isFromFolder } of files) {
    const { mode, secrets = [] } = typeof entry === 'string' ? {} : entry
    // The scripts of a folder are executable by default.
    if (isFromFolder && mode === undefined) continue
    // An explicit mode may be meant to turn a cron job off.
    const isRun = programs.has(path) || (mode === undefined && runPartsPath.test(path))
    if (!isRun || /[1357]/.test(mode?.slice(1) ?? '')) continue

    const key = `mode: '${secrets.length === 0 ? '0755' : '0700'}'`
    const help = `write  ${typeof entry === 'string' || isFromFolder ? `{ path: ${path}, ${key} }` : key}`
    report
      .at('files', index)
      .acceptableError('script-not-executable', `${path} cannot run, because it is not executable`, help)
  }
}
