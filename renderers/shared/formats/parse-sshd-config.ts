/** Parses the sshd configuration as far as it decides who can log in (sshd_config(5), OpenSSH 9.2). */

export interface SshdConfigFile {
  readonly path: string
  readonly text: string
}

/** A keyword with its arguments, and the file that contains it. */
export interface SshdDirective {
  readonly path: string
  readonly keyword: string
  readonly words: readonly string[]
}

const mainConfigPath = '/etc/ssh/sshd_config'

export function isSshdConfigPath(path: string): boolean {
  return path === mainConfigPath || /^\/etc\/ssh\/sshd_config\.d\/[^/]+\.conf$/.test(path)
}

/**
 * Returns the global directives in the order in which sshd reads them. Debian's sshd_config includes
 * sshd_config.d/*.conf at the top. Everything from a Match line to the end of its file is conditional and skipped.
 */
export function parseSshdConfig(files: readonly SshdConfigFile[]): readonly SshdDirective[] {
  const mainFile = files.find(({ path }) => path === mainConfigPath)
  const dropIns = files.filter(({ path }) => path !== mainConfigPath).toSorted((a, b) => (a.path < b.path ? -1 : 1))
  const main = mainFile === undefined ? [] : parseDirectives(mainFile)
  const readsDropIns = mainFile === undefined || main.some(({ keyword }) => keyword === 'include')
  return readsDropIns ? [...dropIns.flatMap(parseDirectives), ...main] : main
}

/** Returns the first directive with this lower-case keyword, which is the one that sshd uses. */
export function firstSshdDirective(lines: readonly SshdDirective[], keyword: string): SshdDirective | null {
  return lines.find((line) => line.keyword === keyword) ?? null
}

/** Returns all directives with this keyword. Port, ListenAddress, AllowUsers and DenyUsers are cumulative. */
export function sshdDirectivesWithKeyword(lines: readonly SshdDirective[], keyword: string): readonly SshdDirective[] {
  return lines.filter((line) => line.keyword === keyword)
}

/** Returns the first argument of each directive with this keyword. */
export function listSshdArguments(lines: readonly SshdDirective[], keyword: string): readonly string[] {
  return sshdDirectivesWithKeyword(lines, keyword).map(({ words }) => words[0] ?? '')
}

/** The port is null if the Port directive applies. */
type SshdListenAddress = { readonly address: string; readonly port: number | null }

export function listSshdListenAddresses(lines: readonly SshdDirective[]): readonly SshdListenAddress[] {
  return listSshdArguments(lines, 'listenaddress').map(parseSshdListenAddress)
}

function parseSshdListenAddress(argument: string): SshdListenAddress {
  const [, bracketed, after] = /^\[([^\]]+)\](?::(\d+))?$/.exec(argument) ?? []
  if (bracketed !== undefined) return { address: bracketed, port: after === undefined ? null : Number(after) }
  const [, plain, port] = /^([^:]+):(\d+)$/.exec(argument) ?? []
  return plain === undefined ? { address: argument, port: null } : { address: plain, port: Number(port) }
}

/** Whether an AllowUsers or DenyUsers pattern matches the user, ignoring any "@host" part. */
export function matchesSshdUserPattern(pattern: string, user: string): boolean {
  const [name = ''] = pattern.split('@')
  const escaped = name.replaceAll(/[.+^${}()|[\]\\]/g, String.raw`\$&`)
  return new RegExp(`^${escaped.replaceAll('*', '.*').replaceAll('?', '.')}$`).test(user)
}

function parseDirectives({ path, text }: SshdConfigFile): readonly SshdDirective[] {
  const directives: SshdDirective[] = []
  for (const line of text.split('\n').map((each) => each.trim())) {
    if (line === '' || line.startsWith('#')) continue
    const [first = '', ...words] = line.replace(/^(\w+)\s*=\s*/, '$1 ').split(/\s+/)
    const keyword = first.toLowerCase()
    if (keyword === 'match') break
    directives.push({ path, keyword, words: words.map((argument) => argument.replaceAll('"', '')) })
  }
  return directives
}
