import type { FileContent } from '../renderer.ts'
import { template } from '../shared/templates/template.ts'
import conf from './sshd.conf.njk'
import type { SshdSettings } from './settings.ts'

/**
 * Sorts before the files of cloud-init and others, because sshd uses the first value that it reads (sshd_config(5)).
 */
export const sshdDropInPath = '/etc/ssh/sshd_config.d/00-quorate.conf'
/** Contains one file per user. The folder and all its parents are owned by root, as sshd requires. */
export const authorizedKeysFolder = '/etc/ssh/authorized_keys'

/** Renders the sshd drop-in for one host. */
export function renderSshdConfig({ ports, listen, users, rootLogin, passwords, keys }: SshdSettings): FileContent {
  return template(conf, {
    ports,
    listen,
    users,
    root: rootLogin ? 'prohibit-password' : 'no',
    passwords: passwords ? 'yes' : 'no',
    hasKeys: Object.keys(keys).length > 0,
    keysFolder: authorizedKeysFolder,
  })
}
