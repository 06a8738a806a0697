import { relative } from 'node:path'
import { quoteShellWord } from '../../../renderers/shared/quote-shell-word.ts'

/** Adds --lab to each `quorate secrets` command in a help text, which would otherwise change the default lab. */
export function addLabOptionToHelp(help: string, labFolder: string): string {
  return help.replace(
    /quorate secrets (?:(?:set|generate)(?: [^\s";,]+)?|edit|rotate|keygen)/g,
    (command) => command + formatLabOption(labFolder),
  )
}

/** Returns " --lab FOLDER", quoted for a shell, or nothing for the default folder. */
export function formatLabOption(labFolder: string): string {
  const lab = relative('', labFolder) || '.'
  return lab === 'lab' ? '' : ` --lab ${quoteShellWord(lab)}`
}
