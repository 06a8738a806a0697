/** What a review says about who can log in to Proxmox VE, SSH, LDAP and k3s, and with which rights. */
import * as assert from 'uvu/assert'
import { assertBecomes, assertRemains, findBothGuests, findVmid, splitNames } from './claim.ts'
import type { Claim, DeployedChange } from './claim.ts'
import type { HostFolders } from './hosts.ts'

/** The lines of one type in user.cfg, as fields without that type. */
function listRecords(hosts: HostFolders, type: string): readonly (readonly string[])[] {
  const lines = hosts.pve('user.cfg').split('\n')
  return lines.filter((line) => line.startsWith(`${type}:`)).map((line) => line.split(':').slice(1))
}

function findRecord(hosts: HostFolders, type: string, id: string): readonly string[] | undefined {
  return listRecords(hosts, type).find(([name]) => name === id)
}

const findAccount = (hosts: HostFolders, id: string) => findRecord(hosts, id.includes('!') ? 'token' : 'user', id)
const isEnabled = (id: string) => (hosts: HostFolders) => findRecord(hosts, 'user', id.split('!')[0]!)?.[1] === '1'
const listPrivileges = (hosts: HostFolders, role: string) => findRecord(hosts, 'role', role)?.[1]?.split(',') ?? []

/** Such as "VM.Audit on /vms". The lab's roles are expanded, and an account that cannot log in has none. */
function listRights(hosts: HostFolders, account: string): readonly string[] {
  const isGroup = account.startsWith('group ')
  if (!isGroup && (findAccount(hosts, account) === undefined || !isEnabled(account)(hosts))) return []

  const groups = listRecords(hosts, 'group').filter(([, members = '']) => members.split(',').includes(account))
  const names = [account.replace('group ', '@'), ...groups.map(([name]) => `@${name}`)]
  return listRecords(hosts, 'acl').flatMap(([, path, subjects = '', roles = '']) => {
    if (!subjects.split(',').some((subject) => names.includes(subject))) return []
    const rights = roles.split(',').flatMap((role) => [role, ...listPrivileges(hosts, role)])
    return rights.map((right) => `${right} on ${path}`)
  })
}

function assertRights(expected: boolean, change: DeployedChange, account: string, list: string): void {
  for (const right of list.match(/\S+ on \/[^ ,]*/g)!)
    assertBecomes(expected, change, (hosts) => listRights(hosts, account).includes(right))
}

/** A pool may have several lines. */
const isInPool = (change: DeployedChange, name: string, pool: string) => (hosts: HostFolders) =>
  listRecords(hosts, 'pool').some(
    ([id, , vmids = '']) => id === pool && vmids.split(',').includes(findVmid(change, name)),
  )

const findRealm = (hosts: HostFolders, realm: string) =>
  hosts.listSections('domains.cfg').find((section) => section.includes(`: ${realm}\n`))

const readSshdOption = (hosts: HostFolders, host: string, option: string) =>
  new RegExp(`^${option} (.*)`, 'm').exec(hosts.read(host, 'etc/ssh/sshd_config.d/00-quorate.conf'))?.[1]

/** Looks in the files that sshd names for root. The scenarios' keys have their owner's name as the comment. */
const acceptsKey = (host: string, key: string) => (hosts: HostFolders) => {
  const files = /^authorizedkeysfile (.*)/m.exec(hosts.sh(host, 'sshd -T'))![1]!.replaceAll('%u', 'root').split(' ')
  return files.some((file) => hosts.read(host, file.startsWith('/') ? file : `root/${file}`).includes(` ${key}\n`))
}

const acceptsPasswords = (host: string) => (hosts: HostFolders) =>
  hosts.sh(host, 'sshd -T').includes('passwordauthentication yes')

/** What cloud-init reads whenever it takes the VM for a new one. */
const hasVendorKey = (change: DeployedChange, vm: string, key: string) => (hosts: HostFolders) =>
  hosts.read('pve1', `var/lib/vz/snippets/quorate-${findVmid(change, vm)}-vendor.yaml`).includes(` ${key}`)

const hasVendorText = (change: DeployedChange, vm: string, text: string) => (hosts: HostFolders) =>
  hosts
    .read('pve1', `var/lib/vz/snippets/quorate-${findVmid(change, vm)}-vendor.yaml`)
    .replaceAll('"', '')
    .includes(text)

const readConfig = (change: DeployedChange, name: string, hosts: HostFolders) =>
  hosts.findGuest(findVmid(change, name))?.config

const canReadDirectory = (reader: string, host: string) => (hosts: HostFolders) =>
  hosts.isActive(host, 'slapd.service') &&
  new RegExp(`by dn.exact="cn=${reader},.*" read`).test(hosts.read(host, 'etc/ldap/slapd.conf'))

const readToken = (hosts: HostFolders, host: string, file = 'token') => hosts.read(host, `etc/rancher/k3s/${file}`)

export const accountClaims: readonly Claim[] = [
  [
    /^(group \S+|\S+@\S+) (gets|loses|is blocked by|is no longer blocked by) (.*)\.$/,
    (change, account, verb, list) => assertRights(verb === 'gets' || verb === 'is blocked by', change, account, list),
  ],
  [
    /^(\S+) can use only permissions that (\S+) has too, and those change\.$/,
    ({ old, now }, token, user) => {
      assert.is(findAccount(now, token)?.[2], '1', 'the token has no privilege separation')
      assert.not.equal(listRights(now, user), listRights(old, user))
    },
  ],
  [
    /^The (?:user|API token) (\S+) is created\.$/,
    (change, id) => assertBecomes(true, change, (hosts) => findAccount(hosts, id) !== undefined),
  ],
  [
    /^The (?:user|API token) (\S+) is removed, with its permissions\.$/,
    (change, id) =>
      assertBecomes(false, change, (hosts) => `${hosts.pve('user.cfg')}${hosts.pve('priv/token.cfg')}`.includes(id)),
  ],
  [
    /^The user (\S+) still works, because the lab did not create it\.$/,
    (change, id) => assertRemains(change, isEnabled(id)),
  ],
  [
    /^The user (\S+) expires on (\S+)\.$/,
    ({ now }, id, date) => assert.match(new Date(Number(findAccount(now, id)![2]) * 1000).toISOString(), date),
  ],
  [
    /^The user (\S+) no longer expires\.$/,
    (change, id) => assertBecomes(true, change, (hosts) => findAccount(hosts, id)![2] === '0'),
  ],
  [
    /^(\S+) cannot log in, and its API tokens do not work\.$/,
    (change, id) => assertBecomes(false, change, isEnabled(id)),
  ],
  [/^(\S+) can log in again\.$/, (change, id) => assertBecomes(true, change, isEnabled(id))],
  [
    /^The role (\S+) gains (\S+) and loses (\S+)\.$/,
    (change, role, gained, lost) => {
      assertBecomes(true, change, (hosts) => listPrivileges(hosts, role).includes(gained))
      assertBecomes(false, change, (hosts) => listPrivileges(hosts, role).includes(lost))
    },
  ],
  [
    /^Users of the realm (\S+) (can|cannot) log in\.$/,
    (change, realm, verb) => assertBecomes(verb === 'can', change, (hosts) => findRealm(hosts, realm) !== undefined),
  ],
  [
    /^The realm (\S+) may let other users log in, because its settings change \(.*\)\.$/,
    ({ old, now }, realm) => assert.is.not(findRealm(now, realm), findRealm(old, realm)),
  ],
  [
    /^(\S+) (joins|leaves) the pool (\S+), whose backup jobs and permissions .*\.$/,
    (change, name, verb, pool) => assertBecomes(verb === 'joins', change, isInPool(change, name, pool)),
  ],
  [/^(\S+) stays in the pool (\S+)\.$/, (change, name, pool) => assertRemains(change, isInPool(change, name, pool))],
  [
    /^(\S+) is privileged, so its root user is root on its node\.$/,
    (change, name) =>
      assertBecomes(true, change, (hosts) => readConfig(change, name, hosts)?.includes('unprivileged: 1') === false),
  ],
  [
    /^(\S+) gets a writable bind mount of (\S+), which has system files of its node\.$/,
    (change, name, folder) => {
      const mount = new RegExp(`^mp\\d+: ${folder},(?!.*\\bro=1)`, 'm')
      assertBecomes(true, change, (hosts) => mount.test(readConfig(change, name, hosts) ?? ''))
    },
  ],
  [
    /^With the feature (\S+), (\S+) can .*\.$/,
    (change, feature, name) => {
      const hasFeature = findBothGuests(change, name).map(({ config }) => config.includes(`${feature}=1`))
      assert.equal(hasFeature, [false, true])
    },
  ],

  [
    /^root may log in to (.*) with the key (\S+)\.$/,
    ({ now }, hosts, key) => {
      for (const host of splitNames(hosts)) assert.ok(acceptsKey(host, key)(now), host)
    },
  ],
  [
    /^root may no longer log in to (.*) with the key (\S+)\.$/,
    (change, hosts, key) => {
      for (const host of splitNames(hosts)) assertBecomes(false, change, acceptsKey(host, key))
    },
  ],
  [
    /^Inherited copies on the guest (\S+) are removed too\.$/,
    (change, guest) => assertBecomes(false, change, acceptsKey(guest, /the key (\w+)/.exec(change.effect.detail)![1]!)),
  ],
  [
    /^(\S+) is no longer managed, and still accepts the key (\S+)\.$/,
    (change, host, key) => assertRemains(change, acceptsKey(host, key)),
  ],
  [
    /^any other user (may|may no longer) log in to the node (\S+) over SSH\.$/,
    (change, verb, host) =>
      assertBecomes(verb === 'may', change, (hosts) => readSshdOption(hosts, host, 'AllowUsers') === undefined),
  ],
  [/^(\S+) accepts passwords over SSH\.$/, (change, host) => assertBecomes(true, change, acceptsPasswords(host))],
  [
    /^(\S+) accepts no passwords over SSH from now on\.$/,
    (change, host) => assertBecomes(false, change, acceptsPasswords(host)),
  ],
  [
    /^sshd on (\S+) listens on all addresses\.$/,
    (change, host) =>
      assertBecomes(true, change, (hosts) => readSshdOption(hosts, host, 'ListenAddress') === undefined),
  ],
  [
    /^"cloudInit" turns on SSH password login on the VM (\S+) when it is created\.$/,
    (change, vm) => assertBecomes(true, change, hasVendorText(change, vm, 'ssh_pwauth: true')),
  ],
  [
    /^"cloudInit" unlocks the password of \S+ on the VM (\S+)\.$/,
    (change, vm) => assertBecomes(true, change, hasVendorText(change, vm, 'lock_passwd: false')),
  ],
  [
    /^"cloudInit" lets the key (\S+) log in to the default account on the VM (\S+)\.$/,
    (change, key, vm) => assertBecomes(true, change, hasVendorKey(change, vm, key)),
  ],
  [
    /^The key (\S+) is not revoked on the VM (\S+): it leaves "cloudInit", but still logs in .*\.$/,
    (change, key, vm) => assertRemains(change, hasVendorKey(change, vm, key)),
  ],
  [
    /^The key (\S+) enters "cloudInit" for .* on the VM (\S+), but only works if the VM is created with it\.$/,
    (change, key, vm) => assert.not.ok(hasVendorKey(change, vm, key)(change.now)),
  ],

  [
    /^(\S+) (can|can no longer) read the directory on (\S+)\.$/,
    (change, reader, verb, host) => assertBecomes(verb === 'can', change, canReadDirectory(reader, host)),
  ],
  [
    /^(\S+) can still read the directory on (\S+)\.$/,
    (change, reader, host) => assertRemains(change, canReadDirectory(reader, host)),
  ],
  [
    /^\S+ reads the directory on (\S+) with the password (\S+) instead\.$/,
    (change, host, secret) =>
      assertBecomes(true, change, (hosts) =>
        hosts.sh(host, 'grep -rh "" etc/ldap').includes(change.secretValue(secret)),
      ),
  ],
  [
    /^(\S+) gets the k3s server token, which gives full access to the cluster\.$/,
    (change, agent) => assertBecomes(true, change, (hosts) => readToken(hosts, agent) === readToken(hosts, 'pve1')),
  ],
  [
    /^(\S+) gets the k3s agent token instead of the server token\.$/,
    (change, agent) =>
      assertBecomes(
        true,
        change,
        (hosts) =>
          readToken(hosts, agent) !== readToken(hosts, 'pve1') &&
          readToken(hosts, agent) === readToken(hosts, 'pve1', 'agent-token'),
      ),
  ],
  [
    /^A copy of the server token would still be valid\.$/,
    ({ old, now, effect }) => assert.is(readToken(old, effect.subject), readToken(now, 'pve1')),
  ],
]
