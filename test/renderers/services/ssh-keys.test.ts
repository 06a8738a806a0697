/** Which hosts get an SSH key, and what the review says about it. */
import { test } from 'uvu'
import * as assert from 'uvu/assert'
import type { Lab } from '../../../renderers/renderer.ts'
import { parseAuthorizedKey } from '../../../renderers/shared/ssh-keys.ts'
import { sshd } from '../../../renderers/sshd/index.ts'
import { parseValidLab } from '../../definition/valid-lab.ts'
import { formatContainer, guestLabFiles } from '../../deployment/labs/guest-lab.ts'
import { publicKeyOf } from '../../tools/ssh-keys.ts'

const [anna, sam] = [publicKeyOf('anna'), publicKeyOf('sam')]

function buildLab(service: object | null, more: Readonly<Record<string, string | null>> = {}): Lab {
  const files = {
    ...guestLabFiles,
    'services/corosync.yaml': 'cluster: guests\nlinks: [public]\n',
    'guests/shop.yaml': formatContainer(120, 'pve2', ''),
    'services/sshd.yaml': service === null ? null : JSON.stringify(service),
    ...more,
  }
  return parseValidLab(Object.entries(files).flatMap(([path, text]) => (text === null ? [] : [{ path, text }])))
}

/** These kinds have their own tests. */
const sideEffects = ['passwords-ended', 'last-key-removed']
const listSubjects = (kind: string, before: Lab, after: Lab) =>
  sshd.effects!(before, after).flatMap((each) => (each.kind === kind ? each.subject : []))

const review = (before: Lab, after: Lab) =>
  sshd.effects!(before, after)
    .filter(({ kind }) => !sideEffects.includes(kind))
    .map((each) => `${each.severity}: ${each.detail}`)
const compare = (before: object | null, after: object | null) => review(buildLab(before), buildLab(after))
const forRoot = (hosts: readonly string[], ...root: readonly unknown[]) => ({ hosts, keys: { root } })

test('a key with its own hosts reaches only those', () => {
  const keys = { root: [anna, { key: sam, hosts: ['wiki'] }], sam: [{ key: sam, hosts: ['guests'] }] }
  const settings = sshd.settings(buildLab({ hosts: ['nodes', 'wiki'], keys }))
  assert.equal(settings['pve1']?.keys, { root: [anna] })
  assert.equal(settings['wiki']?.keys, { root: [anna, sam], sam: [sam] })
  assert.is(settings['shop'], undefined)
})

test('a grant names its hosts, and needs attention on a node', () => {
  const before = forRoot(['all'], anna)
  assert.equal(compare(before, forRoot(['all'], anna, sam)), [
    'notice: root may log in to the nodes pve1 and pve2 and the guests shop and wiki with the key sam.',
  ])
  assert.equal(compare(before, forRoot(['all'], anna, { key: sam, hosts: ['wiki'] })), [
    'info: root may log in to the guest wiki with the key sam.',
  ])
  assert.equal(compare(forRoot(['wiki'], anna), forRoot(['wiki', 'pve2'], anna)), [
    'notice: root may log in to the node pve2 with the key anna.',
  ])
})

test('a host that leaves the service loses its keys, and no other host does', () => {
  assert.equal(compare(forRoot(['nodes', 'wiki'], anna), forRoot(['pve1'], anna)), [
    'notice: root may no longer log in to the node pve2 and the guest wiki with the key anna. Inherited copies on the guest shop stay while the lab lists the key for a node of the same cluster.',
  ])
})

test('a key that leaves the lab also leaves the hosts that have it from a node', () => {
  assert.equal(compare(forRoot(['pve1'], anna), null), [
    'notice: root may no longer log in to the node pve1 with the key anna. Inherited copies on the node pve2 and the guests shop and wiki are removed too.',
  ])
  assert.equal(compare(forRoot(['wiki'], anna), null), [
    'notice: root may no longer log in to the guest wiki with the key anna.',
  ])
})

test('a key that only one guest keeps leaves the other guests', () => {
  assert.equal(compare(forRoot(['nodes', 'wiki'], anna), forRoot(['wiki'], anna)), [
    'notice: root may no longer log in to the nodes pve1 and pve2 with the key anna. Inherited copies on the guest shop are removed too.',
  ])
  assert.equal(compare(forRoot(['all'], anna), forRoot(['wiki'], anna)), [
    'notice: root may no longer log in to the nodes pve1 and pve2 and the guest shop with the key anna.',
  ])
  assert.equal(compare(forRoot(['pve1', 'wiki'], anna), forRoot(['wiki'], anna)), [
    'notice: root may no longer log in to the node pve1 with the key anna. Inherited copies on the guest shop are removed too. Inherited copies on the node pve2 stay until the key leaves the lab.',
  ])
})

test('a guest is not said to lose a key that its cluster may keep', () => {
  const build = (hosts: readonly string[]) => buildLab(forRoot(hosts, anna), { 'services/corosync.yaml': null })
  assert.match(review(build(['nodes']), build(['pve1'])).join(), 'on the guest shop stay while')
  assert.match(review(build(['nodes']), build(['wiki'])).join(), 'on the guest shop are removed too')
})

test('a long list of hosts is shortened only if it has every guest', () => {
  const names = Array.from({ length: 10 }, (_, index) => `box${index}`)
  const guests = Object.fromEntries(
    names.map((name, index) => [`guests/${name}.yaml`, formatContainer(130 + index, 'pve1', '')]),
  )
  const grant = (hosts: readonly string[]) =>
    review(buildLab(null, guests), buildLab(forRoot(hosts, sam), guests)).join()
  assert.match(grant(['guests']), 'to all 12 guests with')
  assert.match(grant(names), `to the guests ${names.slice(0, -1).join(', ')} and box9 with`)
})

test('a key is the same with another comment, and another one with the same comment', () => {
  assert.equal(compare(forRoot(['wiki'], anna), forRoot(['wiki'], publicKeyOf('anna', 'laptop'))), [])
  const [gained, lost] = compare(forRoot(['wiki'], anna), forRoot(['wiki'], publicKeyOf('other', 'anna')))
  assert.match(
    gained ?? '',
    'may log in to the guest wiki with the key anna (SHA256:NNHktGj3ejEx0sOnJ7PM0hpoe5VRuVi0aObJZKnVL68).',
  )
  assert.match(
    lost ?? '',
    'may no longer log in to the guest wiki with the key anna (SHA256:BSJQNfY/3orU5UwFw5pzFOKo6effF2yyIxQhkq6QFNE).',
  )
})

test("a grant's headline tells one guest from the nodes", () => {
  const grant = (hosts: readonly string[]) =>
    listSubjects('access-granted', buildLab(null), buildLab(forRoot(hosts, sam)))
  assert.equal([grant(['wiki']), grant(['nodes', 'wiki'])], [['root on wiki'], ['root on 2 nodes and 1 guest']])
})

test('password logins are said to end on a host that enters the service', () => {
  const [before, after] = [buildLab(forRoot(['pve1'], sam)), buildLab(forRoot(['pve1', 'wiki'], sam))]
  assert.equal(listSubjects('passwords-ended', before, after), ['wiki'])
})

test("the refusal of a node's last key is announced, unless the lab accepts it", () => {
  const [before, after] = [buildLab(forRoot(['all'], anna)), buildLab(forRoot(['pve1'], anna))]
  assert.equal(listSubjects('last-key-removed', before, after), ['pve2'])
  assert.equal(listSubjects('last-key-removed', before, { ...after, acceptsLastSshKey: true }), [])
})

test('a key that moves to another account is lost by the first', () => {
  assert.equal(compare(forRoot(['wiki'], sam), { hosts: ['wiki'], keys: { sam: [sam] } }), [
    'info: sam may log in to the guest wiki with the key sam.',
    'notice: root may no longer log in to the guest wiki with the key sam.',
  ])
})

test('a guest that leaves the lab is not said to lose its keys', () => {
  const service = forRoot(['guests'], sam)
  assert.equal(review(buildLab(service), buildLab(service, { 'guests/shop.yaml': null })), [
    'notice: shop is no longer managed, and still accepts the key sam.',
  ])
})

test('users, passwords and addresses are compared for each host', () => {
  const closed = { hosts: ['pve1'], users: ['root'], listen: ['public'] }
  assert.equal(compare(closed, { hosts: ['pve1'], users: ['root', 'sam'] }), [
    'notice: sam may log in to the node pve1 over SSH.',
    'notice: sshd on pve1 listens on all addresses.',
  ])
  assert.equal(compare({ hosts: ['wiki'], passwords: true }, { hosts: ['wiki', 'shop'], passwords: true }), [
    'unprotected: shop accepts passwords over SSH.',
  ])
  assert.equal(compare(closed, null), [])
})

test('a stopped guest that leaves the service still has its keys', () => {
  const settings = sshd.settings(buildLab(forRoot(['wiki'], sam)))['wiki']
  assert.equal(sshd.revokedAccess!(settings, undefined), ['root can still log in with the key sam'])
})

test('a line has the key that sshd takes from it', () => {
  const { data } = parseAuthorizedKey(sam)!
  const bare = `ssh-ed25519 ${data}`
  const withKey = [
    bare,
    `${bare}\r`,
    ` \t${bare}\tx`,
    `no-pty,command="echo \\"a b\\" ${anna}" ${sam}`,
    `${bare} ${anna}`,
  ]
  const withoutKey = [`# ${sam}`, `  #${sam}`, `command="${sam}" ${anna}`, `${anna} ${sam}`, '']
  assert.equal(
    [...withKey, ...withoutKey].filter((line) => parseAuthorizedKey(line)?.data === data),
    withKey,
  )
})

test.run()
