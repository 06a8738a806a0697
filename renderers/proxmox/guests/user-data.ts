/**
 * Compares a VM's `cloudInit` with the user data that Proxmox VE generates (qemu-server 9.2.6, QemuServer/Cloudinit.pm).
 * `cloudInit` is vendor data, so the user data wins. cloud-init merges the maps of the two, but not their lists.
 */
import type { Lab } from '../../renderer.ts'
import { asMap } from '../../shared/collections.ts'
import { formatFlag } from '../../shared/guests/properties.ts'
import type { Reporter } from '../../shared/model/findings.ts'
import { decodePveText } from '../config-format.ts'
import { findVendorDataFile, formatVendorData, type GuestWithCreateOptions } from './guest-spec.ts'

export function checkOverriddenKeys(report: Reporter, host: GuestWithCreateOptions, lab: Lab): void {
  const { create } = host.guest
  const text = formatVendorData(lab, create)
  if (text === null || create.existing === true) return

  const entries = splitCloudConfig(text)
  const file = findVendorDataFile(create)
  for (const { key, value, help } of listUserDataKeys(host)) {
    const path = key.split('.')
    const written = findValue(entries, path)
    if (written === undefined || (value !== null && written === listWords(value).join())) continue

    const place = file === null ? '' : ` in lab/files/${file}`
    const message = `"${key}"${place} has no effect on ${host.name}, because Proxmox VE's own user data sets it to ${value ?? "the keys for quorate's SSH access"}`
    report
      .at(...(typeof create.cloudInit === 'string' ? [] : path))
      .keyWarning('cloud-init-key-overridden', message, help)
  }
}

interface UserDataKey {
  /** A dot separates a map from its key. */
  readonly key: string
  /** As YAML. Null for the SSH keys, which are not in the lab. */
  readonly value: string | null
  readonly help: string
}

/** A clone may have more, from the settings of its template. */
function listUserDataKeys({ name, guest: { os, create } }: GuestWithCreateOptions): readonly UserDataKey[] {
  const { ciuser, ciupgrade = false, searchdomain } = create.options ?? {}
  const isManaged = os !== 'other'
  const user = ciuser ?? (isManaged ? 'root' : null)
  const keys: UserDataKey[] = []
  const add = (key: string, value: string | null, help: string) => keys.push({ key, value, help })

  add('hostname', name, 'remove it; a VM is named after its file in lab/guests/')
  const fqdn = searchdomain === undefined ? name : `${name}.${searchdomain}`
  add('fqdn', fqdn, `remove it; for ${name}.DOMAIN, write  searchdomain: DOMAIN  under create.options`)
  add('manage_etc_hosts', 'true', 'remove it; cloud-init writes /etc/hosts from a template in /etc/cloud/templates/')
  add('chpasswd.expire', 'false', 'remove it; to expire a password, add "passwd --expire USER" to "runcmd"')

  if (user !== null) add('user', String(user), 'remove it, and write  ciuser: USER  under create.options')
  if (user === 'root') {
    add('disable_root', 'false', 'remove it, or write  ciuser: USER  under create.options, to log in as another user')
  } else {
    const alternative = isManaged
      ? 'quorate then logs in as root'
      : 'or name one account as "ciuser", and move its "ssh_authorized_keys" to the top level'
    add('users', '[default]', `write  ciuser: root  under create.options, with which "users" works; ${alternative}`)
  }
  if (isManaged)
    add(
      'ssh_authorized_keys',
      null,
      'move the keys to an account:  users: [{ name: USER, ssh_authorized_keys: [KEY] }]',
    )
  if (formatFlag(ciupgrade) === '1') add('package_upgrade', 'true', 'write  ciupgrade: false  under create.options')
  return keys
}

/** Returns the text of each top-level value. A file may be a Jinja template, which a YAML parser would reject. */
function splitCloudConfig(text: string): ReadonlyMap<string, string> {
  if (!/^(?:##.*\r?\n)?#cloud-config\s/.test(text)) return new Map()

  const lines = text.split(/\r?\n/).filter((line) => !/^\s*(?:#|$)|^(?:---|\{%)/.test(line))
  try {
    const values = Object.entries(asMap(JSON.parse(lines.join('\n'))))
    return new Map(values.map(([key, value]) => [key, JSON.stringify(value)]))
  } catch {
    return splitBlockMap(lines)
  }
}

function splitBlockMap(lines: readonly string[]): ReadonlyMap<string, string> {
  const indent = lines[0]?.search(/\S/) ?? 0
  const entries = new Map<string, string>()
  let current = ''
  for (const line of lines) {
    const content = line.slice(indent).replace(/\s#.*/, '')
    const [, key = current, rest = content] = /^["']?(\w[\w-]*)["']? *:(.*)/.exec(content) ?? []
    entries.set(key, `${entries.get(key) ?? ''} ${rest}`)
    current = key
  }
  return entries
}

function findValue(entries: ReadonlyMap<string, string>, [key = '', inner]: readonly string[]): string | undefined {
  const text = entries.get(key)
  if (text === undefined) return undefined

  const words = listWords(text)
  if (inner === undefined) return words.join()
  return words.includes(inner) ? words[words.indexOf(inner) + 1] : undefined
}

/** The result is the same however a value is quoted, or a list or a switch is spelled. */
function listWords(text: string): readonly string[] {
  return [...text.matchAll(/\w[\w.-]*/g)].map(([word]) => formatFlag(word))
}

/** Says how a guest with `os: other`, which gets no keys from quorate, can get some. Null for any other option. */
export function findSshKeyRefusal(
  { guest }: GuestWithCreateOptions,
  key: string,
): { reason: string; help: string } | null {
  const { type, os, vmid, node, create } = guest
  if (os !== 'other' || !['sshkeys', 'ssh-public-keys'].includes(key)) return null

  const reason = 'takes a file on the node, so quorate cannot pass it on'
  if (type === 'lxc')
    return {
      reason,
      help: `remove it, and add the key to /root/.ssh/authorized_keys after "pct enter ${vmid}" on ${node}`,
    }
  if (create.existing === true) return { reason, help: `remove it; on ${node}, run: qm set ${vmid} --sshkeys FILE` }

  // A value from a VM's configuration is percent-encoded.
  const found = decodePveText(String(create.options?.[key])).match(/^(?:ssh|ecdsa|sk)-[ -~]+/gm) ?? ['PUBLIC KEY']
  const entry = `ssh_authorized_keys: ${JSON.stringify(found)}`
  const path = findVendorDataFile(create)
  const file = path === null ? 'create.cloudInit' : `lab/files/${path}`
  const edit =
    create.cloudInit === undefined ? `write  cloudInit: { ${entry} }  under "create"` : `add  ${entry}  to ${file}`
  return { reason, help: `remove it, and ${edit}, before the VM is created` }
}
