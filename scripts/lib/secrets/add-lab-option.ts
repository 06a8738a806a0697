import { formatLabOption } from './first-recipient.ts'

/** Adds --lab to each `quorate secrets` command in a help text, which would otherwise change the default lab. */
export function addLabOptionToHelp(help: string, labFolder: string): string {
  return help.replace(
    /quorate secrets (?:(?:set|generate)(?: [^\s";,]+)?|edit|rotate|keygen)/g,
    (command) => command + formatLabOption(labFolder),
  )
}
