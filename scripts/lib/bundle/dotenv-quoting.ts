/** Writes a value for a .env file, so that Compose reads it unchanged. */

/** The result is one line. Single quotes would not do, because they cannot hold a backslash before a quote. */
export function quoteForDotenv(value: string): string {
  return `"${escapeForDotenv(value)}"`
}

/** The text between the double quotes. */
export function escapeForDotenv(value: string): string {
  const escaped = value.replaceAll(/["$\\]/g, String.raw`\$&`)
  return escaped.replaceAll('\n', String.raw`\n`).replaceAll('\r', String.raw`\r`)
}
