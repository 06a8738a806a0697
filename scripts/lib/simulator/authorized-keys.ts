/** Authorizes root logins to a simulated Proxmox VE host from the files that sshd would read at that moment. */
import { readdirSync, readFileSync } from 'node:fs'
import { join } from 'node:path'

/**
 * `key` is a base64 public key. /root/.ssh/authorized_keys links into /etc/pve, so the result changes if pmxcfs is down
 * or a different tree is mounted.
 */
export function isAuthorizedRootKey(folder: string, key: string): boolean {
  const lines = authorizedKeysFiles(folder).flatMap((file) => readLines(join(folder, file)))
  return lines.some((line) => line.split(/\s+/).includes(key))
}

/** Per sshd_config(5), the first AuthorizedKeysFile wins, and drop-ins are read first. */
function authorizedKeysFiles(folder: string): readonly string[] {
  const dropInFolder = 'etc/ssh/sshd_config.d'
  const dropIns = listConfFiles(join(folder, dropInFolder)).map((name) => `${dropInFolder}/${name}`)
  const directive = [...dropIns, 'etc/ssh/sshd_config']
    .flatMap((file) => readLines(join(folder, file)))
    .map((line) => line.trim().split(/\s+/))
    .find(([keyword]) => keyword?.toLowerCase() === 'authorizedkeysfile')
  const names = directive?.slice(1) ?? ['.ssh/authorized_keys', '.ssh/authorized_keys2']
  return names.map((name) => name.replace('%u', 'root')).map((name) => (name.startsWith('/') ? name : `root/${name}`))
}

function listConfFiles(folder: string): readonly string[] {
  try {
    return readdirSync(folder).filter((name) => name.endsWith('.conf')).toSorted() // prettier-ignore
  } catch {
    return []
  }
}

function readLines(file: string): readonly string[] {
  try {
    return readFileSync(file, 'utf8').split('\n')
  } catch {
    return []
  }
}
