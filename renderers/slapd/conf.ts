import type { Text } from '../renderer.ts'
import { template } from '../shared/templates/template.ts'
import copy from './copy.njk'
import { port } from './flows.ts'
import overlays from './overlays.njk'
import type { SlapdSettings } from './settings.ts'
import conf from './slapd.conf.njk'

export const certificate = '/etc/ldap/slapd.pem'
export const pidFile = '/run/slapd/slapd.pid'

const modules = ['back_mdb', 'back_null', 'dynlist', 'refint', 'ppolicy', 'syncprov', 'argon2']

/**
 * One file, and not Debian's database of settings (cn=config), which whoever changes it at run time owns: a file can be compared, checked before it
 * counts, and put back.
 */
export function configuration(host: string, { base, readers, main, source }: SlapdSettings): Text {
  const copies = source === null ? [] : [account(`ou=copies,${base}`, 'slapd.copies.password')]
  const accounts = [...readers.map(({ name, secret }) => account(`cn=${name},${base}`, secret)), ...copies]
  const isMain = host === main
  return [
    ...template(conf, { base, certificate, pidFile, modules, accounts, copies: copies[0]?.dn ?? null }),
    ...(isMain ? [] : copies.flatMap((one) => template(copy, { ...one, base, source: `ldaps://${source}:${port}` }))),
    ...template(overlays, { base, isMain }),
  ]
}

/** Quotation marks would be left out, and {WORD} in front would say that the rest is a hash (measured with 2.5.13). */
function account(dn: string, secret: string) {
  return { dn, password: { secret, kind: 'text', half: 'whole', without: String.raw`"\{` } } as const
}
