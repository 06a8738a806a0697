/** Escapes what Markdown would read as HTML, emphasis or the end of a cell. An "_" inside a word needs no escape. */
export function escapeMarkdown(text: string): string {
  return text.replaceAll(/[\\<*|]/g, String.raw`\$&`)
}
