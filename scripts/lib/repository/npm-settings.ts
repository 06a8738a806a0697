/** The lab's .npmrc, which keeps npx from installing an unrelated package that is also named quorate. Pure. */

export const npmSettingsPath = '.npmrc'

const settings = `# If quorate is not installed here, npx must fail instead of downloading an unrelated package with that name.
yes=false
`

/** Appends the setting to the text of an .npmrc. If the user has set `yes`, the text is returned unchanged. */
export function addNpmSettings(text: string): string {
  if (/^[ \t]*yes[ \t]*(?:=|\r?$)/m.test(text)) return text
  const lineEnd = text.includes('\r\n') ? '\r\n' : '\n'
  const separator = text === '' || text.endsWith('\n') ? '' : lineEnd
  return `${text}${separator}${settings.replaceAll('\n', lineEnd)}`
}
