/**
 * An LDAP realm is synchronised from a real slapd that runs on the files rendered for the lab "visited". Proxmox VE's
 * parser reads an OpenID realm. Needs slapd and ldap-utils on this machine.
 */
import { execFileSync } from 'node:child_process'
import { readdirSync, readFileSync, readlinkSync } from 'node:fs'
import { join } from 'node:path'
import * as assert from 'uvu/assert'
import { repositoryRoot } from '../conventions/source-tree.ts'
import { withFilledFiles } from '../renderers/filled-files.ts'
import { loadTestLab } from '../renderers/lab-folder.ts'
import { bootLab, lanLab, writeLab, type ProxmoxNodes } from './harness/nodes.ts'
import { assertReimportChangesNothing } from './harness/reimport.ts'
import { sequentialSuite } from './harness/sequential-suite.ts'
import { createLabUser, type LabUser } from './harness/user.ts'

const test = sequentialSuite('realms')
let user: LabUser
let nodes: ProxmoxNodes
let slapdPid = 0
let printed = ''

const sh = (script: string) => nodes.sh('pve1', script)
const api = 'https://127.0.0.1:8006/api2/json'
const base = 'dc=visited,dc=example'
const secrets = { lab: 'value-of-the-lab', handMade: 'value-of-another-realm', edited: 'value-set-by-hand' }

/** $1: the server's files. Prints slapd's PID. */
const startSlapd = String.raw`
mount -t tmpfs tmpfs /mnt; mkdir /mnt/upper /mnt/work; cp -a "$1/etc/." /mnt/upper/
mount -t overlay overlay -o lowerdir=/etc,upperdir=/mnt/upper,workdir=/mnt/work /etc
mount -t tmpfs tmpfs /run; mount -t tmpfs tmpfs /var/lib; mkdir /var/lib/ldap
ip addr add 10.4.0.54/32 dev lo; ip addr add 10.4.0.55/32 dev lo; ip addr add fd00:4::54/128 dev lo nodad
sed -i 's/^SLAPD_\(USER\|GROUP\)=.*/SLAPD_\1=/' /etc/default/slapd
/etc/init.d/slapd start >&2
sed -n 's/^ExecStartPost=-//p' /etc/systemd/system/slapd.service.d/quorate.conf | sh >&2
{
  for name in anna ben; do
    printf 'dn: uid=%s,ou=people,${base}\nobjectClass: inetOrgPerson\nuid: %s\ncn: x\nsn: x\nuserPassword: of-%s\n\n' $name $name $name
  done
  printf 'dn: cn=lab,ou=groups,${base}\nobjectClass: groupOfNames\ncn: lab\nmember: uid=anna,ou=people,${base}\n'
} | ldapadd -Q -Y EXTERNAL -H ldapi:/// >&2
cat /run/slapd/slapd.pid`

async function findNodeNetworkNamespace(): Promise<string> {
  const wanted = await sh('readlink /proc/self/ns/net')
  const isWanted = (path: string) => {
    try {
      return readlinkSync(path) === wanted
    } catch {
      return false
    }
  }
  const paths = readdirSync('/proc').map((pid) => `/proc/${pid}/ns/net`)
  const path = paths.find(isWanted)
  assert.ok(path, 'the node has no visible process')
  return path
}

const openid = {
  issuerUrl: 'https://id.example.org',
  clientId: 'pve',
  usernameClaim: 'email',
  groupsClaim: 'groups',
  groupsAutocreate: true,
}
const people = {
  servers: ['10.4.0.54'],
  verify: false,
  baseDn: `ou=people,${base}`,
  groupDn: `ou=groups,${base}`,
  userAttribute: 'uid',
  bindDn: `cn=proxmox,${base}`,
  sync: {},
}
const access = [
  { path: '/vms/110', groups: ['lab-people', 'admins-sso'], roles: ['PVEVMUser'] },
  { path: '/vms/111', users: ['ben@people'], roles: ['PVEVMUser'] },
]
const service = (changes: object = {}) => ({
  'services/proxmox.yaml': JSON.stringify({
    version: 9,
    realms: { people, sso: { openid: { ...openid, ...changes } } },
    access,
  }),
})

async function quorate(line: string, exit: number | null = 0) {
  const result = await user.quorate(line, exit)
  printed += result.output
  return result
}

function setSecret(id: string, value: string) {
  user.shell(`printf %s '${value}' | '${process.execPath}' '${repositoryRoot}/scripts/launcher.js' secrets set ${id}`)
}

async function listVisibleVms(name: string): Promise<readonly number[]> {
  const login = await sh(`curl -sk -d username=${name}@people -d password=of-${name} ${api}/access/ticket`)
  const { ticket } = (JSON.parse(login) as { data: { ticket: string } }).data
  const list = await sh(`curl -sk -b 'PVEAuthCookie=${ticket}' ${api}/nodes/pve1/qemu`)
  return (JSON.parse(list) as { data: { vmid: number }[] }).data.map(({ vmid }) => vmid)
}

const readRealm = async (name: string) =>
  JSON.parse(await sh(`pvesh get /access/domains/${name} --output-format json`)) as Record<string, unknown>

test('after one deployment, a user of the directory logs in and sees one VM', async () => {
  user = await createLabUser(null)
  writeLab(user.lab, { ...lanLab(1), ...service() })
  nodes = await bootLab(user.lab)
  await user.trust(nodes)
  await quorate('secrets keygen')
  const namespace = await findNodeNetworkNamespace()
  await withFilledFiles(await loadTestLab('visited'), (folder) => {
    const args = [`--net=${namespace}`, 'unshare', '--mount', 'sh', '-ec', startSlapd, 'sh', join(folder, 'people1')]
    slapdPid = Number(execFileSync('nsenter', args, { stdio: ['ignore', 'pipe', 'inherit'] }).toString())
    setSecret(
      'proxmox.people.password',
      readFileSync(join(folder, 'home1/etc/pve/priv/realm/people.pw'), 'utf8').trim(),
    )
    return Promise.resolve()
  })
  setSecret('proxmox.sso.client-secret', secrets.lab)
  await sh(`qm create 110 --memory 64; qm create 111 --memory 64; systemctl start pvedaemon pveproxy
pveum realm add other --type openid --issuer-url https://other.example.org --client-id x --client-key ${secrets.handMade}`)
  user.commit()
  assert.not.match((await quorate('deploy --apply')).output, 'sync failed')
  assert.equal([await listVisibleVms('anna'), await listVisibleVms('ben')], [[110], [111]])
})

test('Proxmox VE reads the OpenID realm, and synchronised users are not drift', async () => {
  const realm = await readRealm('sso')
  assert.equal([realm['type'], realm['client-key'], realm['username-claim']], ['openid', secrets.lab, 'email'])
  assert.is((await readRealm('other'))['client-key'], secrets.handMade)
  assert.match(await sh('cat /etc/pve/user.cfg'), '@admins-sso')
  await quorate('drift')
})

test('a client secret that was changed by hand is drift, and is never shown', async () => {
  await sh(`pveum realm modify sso --client-key ${secrets.edited}`)
  const { exit, output } = await quorate('drift', null)
  assert.ok(exit !== 0 && output.includes('domains.cfg'), output)
  user.commit(service({ prompt: 'login' }))
  assert.match((await quorate('deploy --apply', 4)).output, 'domains.cfg')
  await sh(`pveum realm modify sso --client-key ${secrets.lab}`)
  await quorate('deploy --apply')
  assert.equal(await listVisibleVms('anna'), [110])
  for (const value of Object.values(secrets)) assert.not.match(printed, value)
})

test('the username claim cannot be changed', async () => {
  user.commit(service({ prompt: 'login', usernameClaim: 'username' }))
  assert.match((await quorate('deploy --apply', null)).output, /usernameClaim/)
  assert.is((await readRealm('sso'))['username-claim'], 'email')
  user.commit(service({ prompt: 'login' }))
})

test('import reads the realms and the job, and its first deployment changes nothing', async () => {
  const imported = await assertReimportChangesNothing(nodes, [])
  const text = readFileSync(join(imported.user.lab, 'services/proxmox.yaml'), 'utf8')
  for (const part of ['job: quorate-sync-people', 'usernameClaim: email', 'https://other.example.org', 'lab-people'])
    assert.match(text, part)
  assert.not.match(text, 'members')
  for (const value of Object.values(secrets)) assert.not.match(imported.report, value)
  imported.user.shell('if grep -rq value-of- .; then exit 1; fi')
})

test.after(async () => {
  if (slapdPid > 0) process.kill(slapdPid)
  await nodes.twin.close()
})

test.run()
