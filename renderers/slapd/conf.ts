import type { FileContent } from '../renderer.ts'
import { template } from '../shared/templates/template.ts'
import copy from './copy.njk'
import { ldapsPort } from './flows.ts'
import overlays from './overlays.njk'
import type { SlapdSettings } from './settings.ts'
import conf from './slapd.conf.njk'

export const slapdCertificatePath = '/etc/ldap/slapd.pem'
export const slapdPidFile = '/run/slapd/slapd.pid'

const modules = ['back_mdb', 'back_null', 'dynlist', 'refint', 'ppolicy', 'syncprov', 'argon2']

/**
 * Renders slapd's configuration as a single file. Debian's cn=config database is not used, because it can be changed at
 * runtime. A file can be compared, checked before it takes effect, and rolled back.
 */
export function renderSlapdConf(host: string, { base, readers, main, source }: SlapdSettings): FileContent {
  const replicationAccounts = source === null ? [] : [account(`ou=copies,${base}`, 'slapd.copies.password')]
  const accounts = [...readers.map(({ name, secret }) => account(`cn=${name},${base}`, secret)), ...replicationAccounts]
  const isMain = host === main
  return [
    ...template(conf, {
      base,
      certificate: slapdCertificatePath,
      pidFile: slapdPidFile,
      modules,
      accounts,
      copies: replicationAccounts[0]?.dn ?? null,
    }),
    ...(isMain
      ? []
      : replicationAccounts.flatMap((replicationAccount) =>
          template(copy, { ...replicationAccount, base, source: `ldaps://${source}:${ldapsPort}` }),
        )),
    ...template(overlays, { base, isMain }),
  ]
}

/**
 * Passwords must not contain quotation marks, which slapd would drop, or braces, because a leading {WORD} marks the
 * rest as a hash (tested with 2.5.13).
 */
function account(dn: string, secret: string) {
  return { dn, password: { secret, kind: 'text', half: 'whole', without: String.raw`"\{` } } as const
}
