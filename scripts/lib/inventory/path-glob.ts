/** Matches a path against a glob as the host's shell does. "*" matches any part of a name, except a leading dot. */
export function matchesPathGlob(pattern: string, path: string): boolean {
  const [parts, names] = [pattern.split('/'), path.split('/')]
  return parts.length === names.length && parts.every((part, index) => matchesSegment(part, names[index] ?? ''))
}

function matchesSegment(pattern: string, name: string): boolean {
  if (!pattern.includes('*')) return pattern === name
  if (name.startsWith('.') && !pattern.startsWith('.')) return false
  const source = pattern.split('*').map((part) => part.replaceAll(/[.+]/g, String.raw`\$&`))
  return new RegExp(`^${source.join('.*')}$`).test(name)
}
