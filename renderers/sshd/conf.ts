import type { Text } from '../renderer.ts'
import { template } from '../shared/templates/template.ts'
import conf from './sshd.conf.njk'
import type { SshdSettings } from './settings.ts'

/** Sorted before what cloud-init and others put there: the first value counts (sshd_config(5)). */
export const confPath = '/etc/ssh/sshd_config.d/00-quorate.conf'
/** Owned by root all the way up, as sshd wants it; one file per user. */
export const keysFolder = '/etc/ssh/authorized_keys'

/** What sshd is told on one host. */
export function confText({ ports, listen, users, rootLogin, passwords, keys }: SshdSettings): Text {
  return template(conf, {
    ports,
    listen,
    users,
    root: rootLogin ? 'prohibit-password' : 'no',
    passwords: passwords ? 'yes' : 'no',
    hasKeys: Object.keys(keys).length > 0,
    keysFolder,
  })
}
