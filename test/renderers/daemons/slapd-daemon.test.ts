/**
 * Starts a real slapd on the rendered files as Debian does, and sends it the queries that Proxmox VE sends for the
 * rendered realm.
 */
import { readFileSync } from 'node:fs'
import { join } from 'node:path'
import { test } from 'uvu'
import * as assert from 'uvu/assert'
import { slapd } from '../../../renderers/slapd/index.ts'
import { withFilledFiles } from '../filled-files.ts'
import { loadTestLab } from '../lab-folder.ts'
import { withLabValue } from '../with-lab-value.ts'
import { inNamespace, daemonSkipReason } from './namespace.ts'

const visited = await loadTestLab('visited')

/**
 * $1: the server's files; $2: the queries. slapd runs as root, because the namespace has no other users. The unit's
 * ExecStartPost commands run after the start.
 */
const stage = `
folder=$1; shift
mount -t tmpfs tmpfs /mnt && mkdir /mnt/upper /mnt/work && cp -a "$folder/etc/." /mnt/upper/ || exit 199
mount -t overlay overlay -o lowerdir=/etc,upperdir=/mnt/upper,workdir=/mnt/work /etc || exit 199
mount -t tmpfs tmpfs /run && mount -t tmpfs tmpfs /var/lib && mkdir /var/lib/ldap || exit 199
ip link set lo up; ip addr add 10.4.0.54/32 dev lo; ip addr add 10.4.0.55/32 dev lo; ip addr add fd00:4::54/128 dev lo nodad
sed -i 's/^SLAPD_\\(USER\\|GROUP\\)=.*/SLAPD_\\1=/' /etc/default/slapd
unit=/etc/systemd/system/slapd.service.d/quorate.conf
start() { /etc/init.d/slapd start && sed -n 's/^ExecStartPost=-//p' $unit | sh; } >&2
say() { echo "== $1"; shift; "$@" 2>&1; echo "exit $?"; }
root() { verb=$1; shift; "$verb" -Q -Y EXTERNAL -H ldapi:/// "$@" >&2; }
export LDAPTLS_REQCERT=never
start
`

/** Creates more users than a search returns by default. Two of them are in the group. */
const people = `
{
  for name in anna ben; do
    printf 'dn: uid=%s,ou=people,dc=visited,dc=example\\nobjectClass: inetOrgPerson\\nuid: %s\\ncn: %s\\nsn: x\\nuserPassword: of %s\\n\\n' $name $name $name $name
  done
  printf 'dn: cn=lab,ou=groups,dc=visited,dc=example\\nobjectClass: groupOfNames\\ncn: lab\\nmember: uid=anna,ou=people,dc=visited,dc=example\\n\\n'
  number=0
  while [ $number -lt 600 ]; do
    number=$((number + 1))
    printf 'dn: uid=u%s,ou=people,dc=visited,dc=example\\nobjectClass: inetOrgPerson\\nuid: u%s\\ncn: u\\nsn: x\\n\\n' $number $number
  done
} | root ldapadd
`

interface Answer {
  readonly output: string
  readonly exit: number
}

/** Returns the server's response to each query. */
function answers(folder: string, questions: string, ...args: readonly string[]): ReadonlyMap<string, Answer> {
  const { status, stdout, stderr } = inNamespace(
    `${stage}${people}${questions}\n/etc/init.d/slapd stop >&2`,
    folder,
    ...args,
  )
  assert.is(status, 0, stderr)
  const said = stdout.split(/^== /m).slice(1)
  return new Map(
    said.map((text) => {
      const [, name = '', output = '', exit] = /^(.*)\n([^]*)^exit (\d+)$/m.exec(text) ?? []
      return [name, { output, exit: Number(exit) }] as const
    }),
  )
}

/** The realm as Proxmox VE reads it. */
function realmIn(folder: string) {
  const text = readFileSync(join(folder, 'home1/etc/pve/domains.cfg'), 'utf8')
  const found = new Map([...text.matchAll(/^\t(\S+) (.*)$/gm)].map(([, key, value]) => [key, value] as const))
  const value = (key: string) => found.get(key) ?? ''
  const [password = ''] = readFileSync(join(folder, 'home1/etc/pve/priv/realm/people.pw'), 'utf8').split('\n')
  return { value, password, url: `${value('mode')}://${value('server1')}` }
}

const why = daemonSkipReason('slapd', 'ldapsearch', 'ip')
const it = (title: string, run: (folder: string) => Promise<void> | void) =>
  why === null
    ? test(title, () => withFilledFiles(visited, (folder) => Promise.resolve(run(folder))))
    : test.skip(`${title} (skipped: ${why})`, () => {})

const uids = (answer: Answer | undefined) => [...(answer?.output ?? '').matchAll(/^uid: (.*)$/gm)].map(([, uid]) => uid)

it('the Proxmox VE realm can bind and finds the users of its filter, who can log in with their passwords', (folder) => {
  const { value, password, url } = realmIn(folder)
  // PVE::LDAP: query_users for the synchronisation, then get_user_dn and auth_user_dn at every login.
  const classes = ['inetorgperson', 'posixaccount', 'person', 'user'].map((name) => `(objectclass=${name})`).join('')
  const inSync = (filter: string) => `(&${filter}(&(|(uid=*)(enable=*)(email=*))(|${classes})))`
  const questions = `
reader() { ldapsearch -LLL -x -H "$1" -D "$2" -w "$3" -b "$4" -E pr=900/noprompt "$5" uid memberOf userPassword; }
say synchronised reader "$1" "$2" "$3" "$4" "$5"
say everybody reader "$1" "$2" "$3" "$4" "$6"
say 'wrong password' reader "$1" "$2" "$3x" "$4" "$5"
say nobody ldapsearch -LLL -x -H "$1" -b "$4" uid=anna
say login ldapwhoami -x -H "$1" -D "$7=anna,$4" -w 'of anna'
say 'wrong login' ldapwhoami -x -H "$1" -D "$7=anna,$4" -w 'of ben'
say groups ldapsearch -LLL -x -H "$1" -D "$2" -w "$3" -b "$8" '(|(objectclass=groupOfNames))' member
say stored sh -c "slapcat -f /etc/ldap/slapd.conf -b dc=visited,dc=example | sed -n 's/^userPassword:: //p' | head -n 1"
`
  const asked = [
    url,
    value('bind_dn'),
    password,
    value('base_dn'),
    inSync(value('filter')),
    inSync('(uid=*)'),
    value('user_attr'),
    value('group_dn'),
  ]
  const said = answers(join(folder, 'people1'), questions, ...asked)
  assert.equal(uids(said.get('synchronised')), ['anna'], JSON.stringify([...said]))
  assert.is(uids(said.get('everybody')).length, 602)
  assert.not.match(said.get('everybody')?.output ?? '', 'userPassword')
  assert.is(said.get('wrong password')?.exit, 49)
  assert.equal([said.get('nobody')?.exit, uids(said.get('nobody'))], [32, []])
  assert.match(said.get('login')?.output ?? '', 'dn:uid=anna,')
  assert.is(said.get('wrong login')?.exit, 49)
  assert.match(said.get('groups')?.output ?? '', 'member: uid=anna,')
  const stored = Buffer.from(said.get('stored')?.output ?? '', 'base64').toString()
  assert.match(stored, /^\{ARGON2\}/, 'a plaintext password is stored as a hash')
})

it('manually added and changed entries survive a restart, and the probes pass', (folder) => {
  const { value, password, url } = realmIn(folder)
  const probes = slapd.parts('people1', slapd.settings(visited)['people1']!)[0]!.probe.slice(1)
  const questions = `
printf 'dn: ou=people,dc=visited,dc=example\\nchangetype: modify\\nreplace: description\\ndescription: by hand\\n' | root ldapmodify
ldapsearch -LLL -o ldif-wrap=no -Q -Y EXTERNAL -H ldapi:/// -b dc=visited,dc=example >/run/people.ldif
root ldapdelete uid=anna,ou=people,dc=visited,dc=example
/etc/init.d/slapd stop >&2; start
root ldapadd -c -f /run/people.ldif
say kept ldapwhoami -x -H "$1" -D "uid=anna,$4" -w 'of anna'
say people ldapsearch -LLL -x -H "$1" -D "$2" -w "$3" -b "$4" '(|(uid=ben)(ou=people))' uid description
${probes.map(({ title, run }) => `say '${title}' ${run.map((word) => `'${word}'`).join(' ')}`).join('\n')}
`
  const said = answers(join(folder, 'people1'), questions, url, value('bind_dn'), password, value('base_dn'))
  assert.match(said.get('people')?.output ?? '', /^description: by hand$[^]*^uid: ben$/m)
  assert.is(said.get('kept')?.exit, 0, 'the export that a refusal suggests restores entries with their passwords')
  assert.ok(probes.length > 1)
  for (const { title, exit, stdout = '' } of probes) {
    const { output, exit: status } = said.get(title) ?? { output: '', exit: -1 }
    assert.ok(exit.includes(status) && new RegExp(stdout, 'm').test(output), `${title}: ${output}`)
  }
})

it('a reader that is removed cannot bind after the restart, and the others still can', async (folder) => {
  const { value, password, url } = realmIn(folder)
  const readers = { wiki: 'wiki.directory.password' }
  const conf = readFileSync(join(folder, 'people1/etc/ldap/slapd.conf'), 'utf8')
  const [, wikiPassword = ''] = /^rootdn "?cn=wiki,[^]*?^rootpw "?([^"\n]+)/m.exec(conf) ?? []
  const questions = `
say before ldapwhoami -x -H "$1" -D "$2" -w "$3"
cp "$5/etc/ldap/slapd.conf" /etc/ldap/slapd.conf; /etc/init.d/slapd stop >&2; start
say removed ldapwhoami -x -H "$1" -D "$2" -w "$3"
say other ldapwhoami -x -H "$1" -D cn=wiki,dc=visited,dc=example -w "$4"
`
  await withFilledFiles(withLabValue(visited, ['services', 'slapd', 'readers'], readers), (next) => {
    const asked = [url, value('bind_dn'), password, wikiPassword, join(next, 'people1')]
    const exits = [...answers(join(folder, 'people1'), questions, ...asked).values()].map(({ exit }) => exit)
    return Promise.resolve(assert.equal(exits, [0, 49, 0]))
  })
})

it('a new directory gets its base entries even if slapd starts listening late', (folder) => {
  const questions = `
/etc/init.d/slapd stop >&2; rm /var/lib/ldap/*
sed -n 's/^ExecStartPost=-//p' $unit | sh >&2 &
sleep 1; /etc/init.d/slapd start >&2; wait
say frame ldapsearch -LLL -Q -Y EXTERNAL -H ldapi:/// -b dc=visited,dc=example ou=people dn
`
  assert.match(answers(join(folder, 'people1'), questions).get('frame')?.output ?? '', 'dn: ou=people,')
})

it('a replica accepts logins while the primary is down, and refuses writes', (folder) => {
  const { value, password, url } = realmIn(folder)
  const questions = `
mkdir /var/lib/copy; sed 's#/var/lib/ldap#/var/lib/copy#; s#/run/slapd/slapd.pid#/run/copy.pid#' "$5/etc/ldap/slapd.conf" >/run/copy.conf
slapd -f /run/copy.conf -h "$1 ldapi://%2Frun%2Fcopy" >&2
reader() { ldapsearch -LLL -x -H "$1" -D "$2" -w "$3" -b "$4" '(memberOf=cn=lab,ou=groups,dc=visited,dc=example)' uid; }
tries=0; until reader "$@" 2>/dev/null | grep -q uid: || [ $tries = 100 ]; do tries=$((tries + 1)); sleep 0.1; done
/etc/init.d/slapd stop >&2
say reader reader "$@"
say login ldapwhoami -x -H "$1" -D "uid=anna,$4" -w 'of anna'
say change ldapdelete -Q -Y EXTERNAL -H ldapi://%2Frun%2Fcopy "uid=anna,$4"
kill "$(cat /run/copy.pid)"
`
  const copy = url.replace(value('server1'), value('server2'))
  const asked = [copy, value('bind_dn'), password, value('base_dn'), join(folder, 'people2')]
  const said = answers(join(folder, 'people1'), questions, ...asked)
  assert.equal(uids(said.get('reader')), ['anna'], JSON.stringify([...said]))
  assert.match(said.get('login')?.output ?? '', 'dn:uid=anna,')
  assert.match(said.get('change')?.output ?? '', url, 'the refusal refers to the primary')
  assert.is(said.get('change')?.exit, 10)
})

test.run()
