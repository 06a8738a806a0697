/** Parses the tinc 1.0 files of running hosts, which contain variables and PEM keys (tinc.conf(5)). */

export interface TincConfigVariable {
  /** tinc treats names as case-insensitive. */
  readonly name: string
  readonly value: string
  /** The 1-based line number. */
  readonly line: number
}

/** Accepts "Name = value", "Name=value" and "Name value". Skips comments and PEM keys. */
export function parseTincVariables(text: string): readonly TincConfigVariable[] {
  let isInPemBlock = false
  return text.split(/\r?\n/).flatMap((line, index) => {
    if (line.startsWith('-----BEGIN')) isInPemBlock = true
    const isSkipped = isInPemBlock || /^\s*(?:#|$)/.test(line)
    if (line.startsWith('-----END')) isInPemBlock = false
    const [, name = '', value = ''] = /^\s*([^\s=]+)\s*=?(.*)$/.exec(line) ?? []
    return isSkipped || name === '' ? [] : [{ name, value: value.trim(), line: index + 1 }]
  })
}

/** Returns all values of a variable, in file order. */
export function tincVariableValues(variables: readonly TincConfigVariable[], name: string): readonly string[] {
  return variables.filter((variable) => variable.name.toLowerCase() === name.toLowerCase()).map(({ value }) => value)
}

/** Returns the RSA public key in a tinc host file, without white space, or null if there is none. */
export function extractTincPublicKey(text: string): string | null {
  const [, key] = /-----BEGIN RSA PUBLIC KEY-----([A-Za-z0-9+/=\s]+)-----END RSA PUBLIC KEY-----/.exec(text) ?? []
  return key?.replaceAll(/\s/g, '') ?? null
}
