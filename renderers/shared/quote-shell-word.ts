/** Returns the text as one word of a shell command that the user can paste. Plain paths stay unquoted. */
export function quoteShellWord(text: string): string {
  return /^[\w./@:+=,-]+$/.test(text) ? text : `'${text.replaceAll("'", String.raw`'\''`)}'`
}
