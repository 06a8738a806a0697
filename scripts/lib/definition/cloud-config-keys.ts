/** Finds the authorized SSH keys in a VM's cloud-config. Pure. */
import { asMap } from '../../../renderers/shared/collections.ts'
import { parseAuthorizedKey } from '../../../renderers/shared/ssh-keys.ts'
import { parseYaml } from './yaml/parse-yaml.ts'

export interface CloudConfigKey {
  /** Null for the image's default account, and "" if the text is not YAML. */
  readonly user: string | null
  readonly key: string
}

export function listCloudConfigKeys(text: string): readonly CloudConfigKey[] {
  if (!text.includes('AAAA')) return []
  const { value } = parseYaml(text)
  if (value === undefined || typeof value === 'string') return scanForKeys(text)

  const config = asMap(value)
  const { user, users } = config
  const accounts = Array.isArray(users)
    ? users.map((entry: unknown) => [asMap(entry)['name'], entry] as const)
    : Object.entries(asMap(users))
  return [[null, config] as const, [asMap(user)['name'], user] as const, ...accounts].flatMap(([name, entry]) =>
    listOwnKeys(entry).map((key) => ({ user: typeof name === 'string' ? name : null, key })),
  )
}

/** cloud-init also accepts the older spelling, and a single key without a list. */
function listOwnKeys(entry: unknown): readonly string[] {
  const values = ['ssh_authorized_keys', 'ssh-authorized-keys'].flatMap((name) => asMap(entry)[name])
  const lines = values.flatMap((each) => (typeof each === 'string' ? each.split('\n') : []))
  return lines.filter((line) => parseAuthorizedKey(line) !== null)
}

/** For a Jinja template or a script. */
function scanForKeys(text: string): readonly CloudConfigKey[] {
  const keys = text.replaceAll(/^[ \t]*#.*/gm, '').match(/\b(?:ssh|ecdsa|sk)-[\w@.-]+ AAAA[^"',\]\r\n]+/g) ?? []
  return keys.map((key) => ({ user: '', key }))
}
