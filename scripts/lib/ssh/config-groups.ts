/** Finds the host names that an ssh_config(5) treats alike, so that thousands of hosts need only a few "ssh -G". */

/** Settings with which the result can differ for two names that match the same patterns. */
const nameDependentSettings =
  /^\s*(?:(?:HostName|IdentityAgent|Match)\b.*%[hnkC]|CanonicalizeHostname[\s=]+(?:yes|true|always))/im

/**
 * Returns a function that gives the same key to names that match the same patterns. With `isExact`, each name gets its
 * own key if the patterns alone do not determine its settings.
 */
export function createSshConfigGrouper(text: string): (name: string, isExact: boolean) => string {
  const lines = [...text.toLowerCase().matchAll(/^\s*(?:host|match)[\s=](.*)$/gm)]
  const patterns = new Set(lines.flatMap(([, list = '']) => list.split(/[\s,="'!]+/)))
  const wildcards = [...patterns].filter((pattern) => /[*?]/.test(pattern)).map(compileWildcard)
  const dependsOnName = nameDependentSettings.test(text)
  return (name, isExact) =>
    patterns.has(name.toLowerCase()) || (isExact && dependsOnName)
      ? `name ${name}`
      : `patterns ${wildcards.map((wildcard) => Number(wildcard.test(name))).join('')}`
}

function compileWildcard(pattern: string): RegExp {
  const escaped = pattern.replace(/[\\^$.|+()[\]{}]/g, '\\$&')
  return new RegExp(`^${escaped.replaceAll('*', '.*').replaceAll('?', '.')}$`, 'i')
}
