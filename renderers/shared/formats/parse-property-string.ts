/**
 * Parses a Proxmox VE property string such as "name=eth0,bridge=vmbr1,ip=10.0.1.53/24". With `defaultKey`, a value
 * without a name is stored under that key.
 */
export function parsePvePropertyString(text: string, defaultKey?: string): ReadonlyMap<string, string> {
  return new Map(
    text.split(',').map((part) => {
      const [key = '', ...value] = part.split('=')
      return value.length === 0 && defaultKey !== undefined ? [defaultKey, key] : [key, value.join('=')]
    }),
  )
}

/** Accepts the spellings of a boolean that Proxmox VE accepts (pve-common, JSONSchema.pm). */
export function isPveTrue(value: string | undefined): boolean {
  return /^(?:1|on|yes|true)$/i.test(value ?? '')
}
