/** Files of tinc 1.0 as running hosts have them (tinc.conf(5)): variables, and keys in between. */

export interface Variable {
  /** As tinc takes it, whatever the case. */
  readonly name: string
  readonly value: string
  /** From 1. */
  readonly line: number
}

/** "Name = value", "Name=value" and "Name value" are the same; comments and keys are left out. */
export function variablesIn(text: string): readonly Variable[] {
  let isKey = false
  return text.split(/\r?\n/).flatMap((line, index) => {
    if (line.startsWith('-----BEGIN')) isKey = true
    const isLeftOut = isKey || /^\s*(?:#|$)/.test(line)
    if (line.startsWith('-----END')) isKey = false
    const [, name = '', value = ''] = /^\s*([^\s=]+)\s*=?(.*)$/.exec(line) ?? []
    return isLeftOut || name === '' ? [] : [{ name, value: value.trim(), line: index + 1 }]
  })
}

/** All values of a variable, in their order. */
export function valuesOf(variables: readonly Variable[], name: string): readonly string[] {
  return variables.filter((one) => one.name.toLowerCase() === name.toLowerCase()).map(({ value }) => value)
}

/** The public half in a host's file, white space left out; null where there is none. */
export function keyIn(text: string): string | null {
  const [, key] = /-----BEGIN RSA PUBLIC KEY-----([A-Za-z0-9+/=\s]+)-----END RSA PUBLIC KEY-----/.exec(text) ?? []
  return key?.replaceAll(/\s/g, '') ?? null
}
