/**
 * Embeds untrusted text in GitHub-flavoured Markdown, so that it cannot break out, become HTML or mention a user.
 * GitHub ignores mentions, references and URLs in code spans and code blocks. HTML entities would not be enough,
 * because GitHub scans the rendered text.
 */
import { escapeInvisibleChars } from '../escape-invisible.ts'

/** The delimiter is longer than any run of backticks in the text. */
export function codeSpan(text: string): string {
  const escaped = escapeInvisibleChars(text).replaceAll('|', '∣')
  // Two adjacent backticks would open a span instead of forming an empty one.
  if (escaped.trim() === '') return '` `'
  const ticks = '`'.repeat(longestBacktickRun(escaped) + 1)
  return escaped.startsWith('`') || escaped.endsWith('`')
    ? `${ticks} ${escaped} ${ticks}`
    : `${ticks}${escaped}${ticks}`
}

/** Truncates the text to `maxChars`, and says how many characters were omitted. */
export function truncatedSpan(text: string, maxChars: number): string {
  return codeSpan(escapeAndTruncate(text, maxChars))
}

/** Escapes only invisible characters, so the result still needs a code span or a code block. */
export function escapeAndTruncate(text: string, maxChars: number): string {
  return truncateWithCount(escapeInvisibleChars(text), maxChars)
}

/**
 * Formats one of quorate's own sentences, truncated to `maxChars`. The words that GitHub would interpret, quoted phrases
 * and suggested YAML become code spans. Never use it for untrusted text, which would look like quorate's own words.
 */
export function trustedMarkdown(text: string, maxChars: number): string {
  const truncated = escapeAndTruncate(text, maxChars)
  let spans = 0
  const formatted = truncated.replaceAll(phrasePattern, (phrase, offset: number) => {
    const startsBlock = offset === 0 && blockStartPattern.test(phrase)
    if (plainWordPattern.test(phrase) && !gitHubSyntaxPattern.test(phrase) && !startsBlock) return phrase
    spans += 1
    const [, value = phrase, punctuation = ''] = /^(.*[^,.;])([,.;])$/.exec(phrase) ?? []
    return `${codeSpan(value)}${punctuation}`
  })
  return spans > maxSpans || markupPattern.test(truncated) ? codeSpan(truncated) : formatted
}

/** With more, the text is no sentence. The limit also bounds its growth. */
const maxSpans = 10
/** YAML between double spaces, a template's tag or a YAML map, a quotation or a word. */
const phrasePattern =
  /(?<= {2})(?:- )?[\w.-]+:(?: [^ ]+)+|\{(?:[{%]| [\w-]+:) [^{}]+ [%}]?\}(?=[,.;]?(?: |$))[,.;]?|"[^"]*"[^ ]*|[^ ]+/g
const plainWordPattern = /^[\p{Script=Latin}\d,.;:'"()\u2192\u2264\u2013\u2026\u00b7%/-]+$/u
const blockStartPattern = /^[^\p{Script=Latin}\d"(]|^\d+[.)]$/u
/** quorate's own sentences have none of this, so all of the text is suspect. */
const markupPattern = /^(?: |$)|[`<\u2039\\]|\]\(/
/** URLs, emoji codes, commit hashes and issue references. */
const gitHubSyntaxPattern = /www\.|:\/\/|:[\w-]+:|\b[0-9a-f]{7,40}\b|\bgh-\d/i

/** The fence is longer than any run of backticks in the lines. */
export function markdownCodeBlock(language: string, lines: readonly string[]): string {
  const ticks = '`'.repeat(Math.max(3, longestBacktickRun(lines.join('\n')) + 1))
  return [`${ticks}${language}`, ...lines, ticks].join('\n')
}

/** Cells must not contain "|". codeSpan() replaces it with a lookalike. */
export function markdownTable(head: readonly string[], rows: readonly (readonly string[])[]): string {
  return [head, head.map(() => '---'), ...rows].map((cells) => `| ${cells.join(' | ')} |`).join('\n')
}

/**
 * Keeps at most `maxChars` characters without splitting a surrogate pair, and appends the number of omitted characters.
 * The text stays whole if that would not make it shorter.
 */
export function truncateWithCount(text: string, maxChars: number): string {
  if (text.length <= maxChars) return text
  const start = text.slice(0, maxChars).replace(/[\uD800-\uDBFF]$/, '')
  const shortened = `${start}… and ${formatThousands(text.length - start.length)} more characters`
  return shortened.length < text.length ? shortened : text
}

/** For example "1,980". */
export function formatThousands(count: number): string {
  return String(count).replaceAll(/\B(?=(\d{3})+$)/g, ',')
}

function longestBacktickRun(text: string): number {
  let longest = 0
  for (const [run] of text.matchAll(/`+/g)) longest = Math.max(longest, run.length)
  return longest
}

/** Returns an empty string if there is no content. */
export function collapsedSection(title: string, content: string): string {
  return content === '' ? '' : `<details><summary>${title}</summary>\n\n${content}\n\n</details>`
}

/** Leaves out the empty blocks. */
export function joinBlocks(blocks: readonly string[]): string {
  return blocks.filter((block) => block !== '').join('\n\n')
}

/** Returns an empty string if there is no content. */
export function withHeading(heading: string, content: string): string {
  return content === '' ? '' : `${heading}\n\n${content}`
}
