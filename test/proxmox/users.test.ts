/** The users and API tokens of docs/guides/secrets-and-users.md, on one real node, through its pveproxy. */
import { readFileSync } from 'node:fs'
import { join } from 'node:path'
import * as assert from 'uvu/assert'
import { parse } from 'yaml'
import { repositoryRoot } from '../conventions/source-tree.ts'
import { bootLab, lanLab, writeLab, type ProxmoxNodes } from './harness/nodes.ts'
import { assertReimportChangesNothing } from './harness/reimport.ts'
import { sequentialSuite } from './harness/sequential-suite.ts'
import { createLabUser, type LabUser } from './harness/user.ts'

const test = sequentialSuite('users and API tokens')
let user: LabUser
let nodes: ProxmoxNodes
/** The output of every command that must not show a token's value. */
let printed = ''
let handMade = ''
const values = new Map<string, string>()

const sh = (script: string) => nodes.sh('pve1', script)
const api = 'https://127.0.0.1:8006/api2/json'
const status = (token: string) => `curl -sk -o /dev/null -w '%{http_code}\\n' -H @/root/${token} ${api}/version`
const login = (name: string) =>
  sh(`curl -sk -o /dev/null -w '%{http_code}' -d username=${name} -d password=first-password ${api}/access/ticket`)
const printHandMade =
  "grep -hE 'ben|root@pam!mine' /etc/pve/user.cfg /etc/pve/priv/token.cfg /etc/pve/priv/shadow.cfg | sort"

const anna = { email: 'anna@example.com', firstName: 'Änna', comment: 'Büro: 100% 🙂', expires: '2099-01-01' }
const grant = (path: string, token: string) => ({ path, tokens: [token], roles: ['PVEAuditor'] })
const commitService = (keys: object) =>
  user.commit({ 'services/proxmox.yaml': JSON.stringify({ version: 9, ...keys }) })

async function quorate(line: string, exit = 0): Promise<string> {
  const { output } = await (line === 'deploy --apply' && exit === 0 ? user.deploy() : user.quorate(line, exit))
  printed += output
  return output
}

/** Generates the missing values, and saves the token's HTTP header on the node as /root/`file`. */
async function generate(file: string, id: string, secret: string) {
  await quorate('secrets generate')
  user.commit()
  const value = (await user.quorate(`secrets get ${secret}`)).stdout.trim()
  values.set(id, value)
  await sh(`umask 077; echo 'Authorization: PVEAPIToken=${id}=${value}' >/root/${file}`)
}

async function listGuests(token: string): Promise<readonly number[]> {
  const { data } = JSON.parse(await sh(`curl -sk -H @/root/${token} ${api}/nodes/pve1/qemu`)) as {
    data: { vmid: number }[]
  }
  return data.map(({ vmid }) => vmid).toSorted((a, b) => a - b)
}

test("the manual's example works as written", async () => {
  user = await createLabUser(null)
  const page = readFileSync(join(repositoryRoot, 'docs/guides/secrets-and-users.md'), 'utf8')
  const example = /^## Users and API tokens\n[^]*?```yaml\n([^`]+)```/m.exec(page)?.[1]
  writeLab(user.lab, { ...lanLab(1), 'services/proxmox.yaml': `version: 9\n${example}` })
  nodes = await bootLab(user.lab)
  await user.trust(nodes)
  await sh(`qm create 110 --memory 64; qm create 111 --memory 64
LC_ALL=C.UTF-8 pveum user add ben@pve --comment 'Bén: ops' --expire 4102444801 --password first-password
pveum user token add ben@pve old --privsep 0 >/dev/null; pveum user token add root@pam mine >/dev/null
pveum acl modify /vms/111 --tokens 'root@pam!mine' --roles PVEVMUser; systemctl start pvedaemon pveproxy`)
  handMade = await sh(printHandMade)
  user.commit()
  assert.match(await quorate('deploy --apply', 1), 'quorate secrets generate proxmox.tokens.tofu-pve-ci')
  await quorate('secrets keygen')
  await generate('ci', 'tofu@pve!ci', 'proxmox.tokens.tofu-pve-ci')
  assert.match(await quorate('deploy --apply'), 'pveum passwd anna@pve')
  assert.equal(await listGuests('ci'), [110, 111])
  assert.not.match(await sh('pveum user list 2>&1'), 'ignore')
})

test('a password and a hand-made token are not drift, but a regenerated token is', async () => {
  await sh('pvesh set /access/password --userid anna@pve --password first-password')
  await sh(
    'pveum user token add anna@pve laptop >/dev/null; pveum acl modify /storage --users anna@pve --roles PVEAuditor',
  )
  assert.is(await login('anna@pve'), '200')
  await quorate('drift')
  await sh('pveum user token modify tofu@pve ci --regenerate 1 >/dev/null')
  assert.match(await quorate('deploy --apply', 4), '--override pve1:/etc/pve/priv/token.cfg')
  await quorate('deploy --apply --override pve1:/etc/pve/priv/token.cfg')
  assert.is(await sh(status('ci')), '200')
})

test('a token is rotated without a failed request, sees only its guest, and stops working when removed', async () => {
  const root = { tokens: { watch: {} } }
  const access = [grant('/vms/110', 'tofu@pve!next'), grant('/vms/111', 'root@pam!watch')]
  await sh(
    `cp /root/ci /root/client; systemd-run --unit poll sh -c "while :; do ${status('client')} >>/root/polls; sleep 0.1; done"`,
  )
  commitService({
    users: { 'anna@pve': anna, 'tofu@pve': { tokens: { ci: {}, next: {} } }, 'root@pam': root },
    access: [grant('/vms', 'tofu@pve!ci'), ...access],
  })
  await generate('next', 'tofu@pve!next', 'proxmox.tokens.tofu-pve-next')
  await generate('watch', 'root@pam!watch', 'proxmox.tokens.root-pam-watch')
  printed += (await user.quorate('diff --base HEAD~3', null)).output
  await quorate('deploy --apply')
  assert.equal([await listGuests('next'), await listGuests('watch')], [[110], [111]])
  await sh('cp /root/next /root/client.new; mv /root/client.new /root/client')
  commitService({ users: { 'anna@pve': anna, 'tofu@pve': { tokens: { next: {} } }, 'root@pam': root }, access })
  await quorate('deploy --apply')
  const polls = (await sh('systemctl stop poll; cat /root/polls')).split('\n')
  assert.ok(polls.length > 10)
  assert.equal([...new Set(polls)], ['200'])
  assert.is(await sh(status('ci')), '401')
  const listed = JSON.parse(await sh('pvesh get /access/users/anna@pve --output-format json')) as Record<
    string,
    unknown
  >
  assert.equal(
    [listed['firstname'], listed['comment'], listed['expire']],
    [anna.firstName, anna.comment, 4_070_908_800],
  )
})

test('import marks users and tokens as existing, and reads no value', async () => {
  const imported = await assertReimportChangesNothing(nodes, [])
  const text = readFileSync(join(imported.user.lab, 'services/proxmox.yaml'), 'utf8')
  printed += text + imported.report
  const { users } = parse(text) as { users: Record<string, unknown> }
  const tokens = { old: { existing: true, privilegeSeparation: false } }
  assert.equal(users['ben@pve'], { existing: true, expires: '2100-01-01T00:00:01Z', comment: 'Bén: ops', tokens })
})

test('a rollback restores a removed user, and a successful removal leaves nothing behind', async () => {
  commitService({ users: { 'tofu@pve': { enabled: false, tokens: { next: {} } } } })
  assert.match(await quorate('deploy --apply', 4), 'pveum user token remove anna@pve laptop')
  await sh('pveum user token remove anna@pve laptop')
  const probe = [{ title: 'Fails', run: ['false'], withinSeconds: 1 }]
  const page = { title: 'Page', layer: 'access', hosts: ['pve1'], files: [{ path: '/etc/page' }], probe }
  user.commit({ 'services/custom.yaml': JSON.stringify({ page }), 'files/pve1/etc/page': 'text\n' })
  const failed = await user.quorate('deploy --apply', null)
  printed += failed.output
  assert.match(failed.output, /files installed[^]*rolled back/)
  assert.equal([await login('anna@pve'), await sh(status('next')), await sh(status('watch'))], ['200', '200', '200'])
  user.commit({ 'services/custom.yaml': null, 'files/pve1/etc/page': null })
  await quorate('deploy --apply')
  assert.is(await sh('cat /etc/pve/user.cfg /etc/pve/priv/shadow.cfg | grep anna || true'), '')
  await sh('pveum user add anna@pve')
  assert.equal([await login('anna@pve'), await sh(status('next')), await sh(status('watch'))], ['401', '401', '401'])
})

test('hand-made users and tokens are unchanged, and no value has leaked', async () => {
  commitService({})
  await quorate('deploy --apply')
  assert.is(await sh(printHandMade), handMade)
  assert.is(await login('ben@pve'), '200')
  assert.is(await sh('cat /etc/pve/user.cfg /etc/pve/priv/*token*.cfg | grep tofu || true'), '')
  assert.is(values.size, 3)
  const patterns = [...values.values()].map((value) => `-e ${value}`).join(' ')
  for (const value of values.values()) assert.not.ok(printed.includes(value))
  user.shell(`if git cat-file --batch-all-objects --batch | grep -qa ${patterns}; then exit 1; fi`)
  const asNobody = 'setpriv --reuid nobody --regid nogroup --clear-groups'
  assert.is(await sh(`${asNobody} grep -rlsD skip ${patterns} /etc /var/lib/quorate /var/log /run /tmp || true`), '')
  assert.is(await sh(`{ journalctl; cat /var/log/pveproxy/*; } | grep -c ${patterns} || true`), '0')
})

test('a token is rejected after a revert of the commit that added services/proxmox.yaml, and after a reboot', async () => {
  user.commit({ 'services/proxmox.yaml': null })
  await quorate('deploy --apply')
  commitService({ users: { 'tofu@pve': { tokens: { ci: {} } } }, access: [grant('/vms', 'tofu@pve!ci')] })
  await quorate('deploy --apply')
  assert.equal(await listGuests('ci'), [110, 111])

  user.shell('git revert --no-edit HEAD')
  await quorate('deploy --apply')
  assert.is(await sh(status('ci')), '401')

  await nodes.twin.powerOff('pve1')
  await nodes.twin.powerOn('pve1')
  await nodes.until('pve1', `systemctl start pvedaemon pveproxy && ${status('ci')}`, 120)
  assert.equal([await sh(status('ci')), await login('ben@pve')], ['401', '200'])
  assert.is(await sh(printHandMade), handMade)
})

test.after(() => nodes.twin.close())
test.run()
