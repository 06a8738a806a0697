/** The review names who gains or loses which access, and on which hosts. */
import { test } from 'uvu'
import * as assert from 'uvu/assert'
import type { Json } from '../../renderers/renderer.ts'
import { maxGitHubCommentChars, reviewCommentBody } from '../../scripts/lib/review/markdown/review-comment.ts'
import { formatRolloutPlan } from '../../scripts/lib/review/text/rollout-text.ts'
import { generateDeviceKeys } from '../renderers/wireguard-peers/device-keys.ts'
import { applyMergePatch, type LabValues } from '../settings/lab-files.ts'
import { docker, everydayLab, proxmox, reviewEdit, wiki } from './everyday-lab.ts'

/** The part of the comment that is visible without a click, without the markup of code. */
function review(edit: LabValues, base: LabValues = {}): string {
  const before = applyMergePatch(everydayLab, base)
  const body = reviewCommentBody(reviewEdit(before, applyMergePatch(before, edit)), null)
  assert.ok(body.length <= maxGitHubCommentChars)
  return body.split('<details>')[0]!.replaceAll('`', '')
}

const zerotier = (keys: Json) => ({ 'services/zerotier.yaml': keys })
const visitors = zerotier({
  id: '8056c2e21c84a027',
  subnets: ['10.147.17.0/24'],
  hosts: ['pve1'],
  users: { anna: ['aaaaaaaaaa'] },
  access: { web: { users: ['anna'], network: 'lan', hosts: ['nodes'], tcp: [8006] } },
})

test('ZeroTier users and devices', () => {
  const access = 'pve1, pve2, pve3 (tcp 8006) over ZeroTier, with the device'
  const user = zerotier({ users: { cleo: ['cccccccccc'] }, access: { web: { users: ['anna', 'cleo'] } } })
  const added = review(user, visitors)
  assert.match(added, '### ⚠️ Grants ZeroTier access to cleo.')
  assert.match(added, `⚠️ cleo can reach ${access} cccccccccc.`)
  assert.not.match(added, 'anna')

  const replaced = review(zerotier({ users: { anna: ['bbbbbbbbbb'] } }), visitors)
  assert.match(replaced, `anna can reach ${access} bbbbbbbbbb.`)
  assert.match(replaced, `anna can no longer reach ${access} aaaaaaaaaa.`)
  assert.match(review(zerotier(null), visitors), `anna can no longer reach ${access} aaaaaaaaaa.`)
})

test('a WireGuard peer, also if a host gets or loses a tag that it can reach', () => {
  const laptop = { publicKey: generateDeviceKeys().publicKey, reach: ['web'] }
  const tagged = { [wiki]: { tags: ['web'] } }
  const peers = { 'services/wireguard.yaml': { peers: { laptop } } }
  assert.match(review(peers, tagged), '⚠️ laptop can reach web (wiki).')

  const moved = review({ [wiki]: { tags: null }, [docker]: { tags: ['web'] } }, { ...tagged, ...peers })
  assert.match(moved, '⚠️ laptop can reach docker.')
  assert.match(moved, 'laptop loses its access to wiki,')
})

test('a permission names its hosts, and is a warning only on a node', () => {
  const grant = (path: string) => {
    const access = [{ path, users: ['ben@pve'], roles: ['PVEAuditor'] }]
    return review({ [proxmox]: { access } }, { [proxmox]: { access: null } })
  }
  assert.match(grant('/vms/110'), /### ✅[^]*- ben@pve gets PVEAuditor on \/vms\/110 \(wiki\)\./)
  assert.match(grant('/'), /### ⚠️[^]*⚠️ ben@pve gets PVEAuditor on \/ \(pve1, pve2, pve3 and all guests\)\./)
  assert.match(grant('/nodes/pve2'), '⚠️ ben@pve gets')
})

test('a token that was created outside the lab is not said to lose what it keeps', () => {
  const tokens = { old: { existing: true, privilegeSeparation: false } }
  const users = (each: Json) => ({ [proxmox]: { users: { 'anna@pve': { existing: true, tokens: each } } } })
  const text = review(users(null), users(tokens))
  assert.match(text, /⚠️ The API token anna@pve!old still works.*pveum user token remove anna@pve old/)
  assert.not.match(text, 'loses')
})

test("the directory's readers", () => {
  const slapd = (keys: Json) => ({ 'services/slapd.yaml': keys })
  const directory = slapd({ hosts: ['wiki'], network: 'lan', base: 'dc=lab', readers: { mail: 'mail.password' } })
  const text = review(slapd({ readers: { mail: null, shop: 'shop.password' } }), directory)
  assert.match(text, '- shop can read the directory on wiki.')
  assert.match(text, '⚠️ mail can no longer read the directory on wiki.')
})

test('a node that joins or leaves a VPN', () => {
  const vpn = (last: number) => ({ addresses: { mesh: `10.9.0.${last}` } })
  const mesh = {
    'networks.yaml': { mesh: { carrier: 'tinc', subnets: ['10.9.0.0/24'] } },
    'services/tinc.yaml': { over: 'lan', networks: { mesh: { port: 655 } } },
    'nodes/pve1.yaml': vpn(1),
    'nodes/pve2.yaml': vpn(2),
  }
  assert.match(review({ 'nodes/pve3.yaml': vpn(3) }, mesh), '⚠️ pve3 can reach pve1, pve2 over the VPN mesh.')
  const left = review({ 'nodes/pve3.yaml': { addresses: { mesh: null } } }, { ...mesh, 'nodes/pve3.yaml': vpn(3) })
  assert.match(left, 'pve3 can no longer reach pve1, pve2 over the VPN mesh.')
})

test('a port is a warning if it opens to the outside or on a node', () => {
  const filtered = { 'services/firewall.yaml': { hosts: ['nodes', 'wiki'] } }
  const open = (from: string, to: string) =>
    review({ 'services/firewall.yaml': { flows: { web: { from: [from], to: [to], tcp: [8080] } } } }, filtered)
  assert.match(open('203.0.113.0/24', 'wiki'), '⚠️ Opens tcp 8080 on wiki for 203.0.113.0/24.')
  assert.match(open('docker', 'nodes'), /### ⚠️[^]*⚠️ Opens tcp 8080 on pve1, pve2, pve3 for docker\./)
  assert.match(open('docker', 'wiki'), '### ✅')
  assert.match(open('nodes', 'nodes'), '### ✅')
})

const shop = (lan: Json, more: object = {}) => ({
  'guests/shop.yaml': { type: 'lxc', vmid: 120, node: 'pve1', addresses: { lan }, ...more },
})

test('a flow is a warning also if its guest is new', () => {
  const guest = shop({ address: '192.0.2.120' }, { tags: ['web'] })
  const firewall = (flows: Json) => ({ 'services/firewall.yaml': { hosts: ['all'], flows } })
  const flow = (from: string, to: string) => firewall({ web: { from: [from], to: [to], tcp: [8080] } })
  const add = (edit: LabValues) => review({ ...guest, ...edit }, firewall({}))
  assert.match(add(flow('anywhere', 'shop')), /### ⚠️[^]*⚠️ Opens tcp 8080 on shop for anywhere\./)
  assert.match(add(flow('shop', 'pve1')), '⚠️ Opens tcp 8080 on pve1 for shop.')
  assert.not.match(add(flow('docker', 'shop')), 'Opens')
  assert.not.match(add({}), 'Opens')

  const tagged = { ...flow('203.0.113.0/24', 'web'), [wiki]: { tags: ['web'] } }
  assert.match(review(guest, tagged), '⚠️ Opens tcp 8080 on shop for 203.0.113.0/24.')
})

test('a new listener at a public address is a warning, with or without a firewall', () => {
  const uplink = (last: number) => ({ addresses: { public: { port: 'eno2', address: `198.51.100.${last}/32` } } })
  const open = {
    'networks.yaml': { public: { carrier: 'physical' } },
    'nodes/pve1.yaml': uplink(1),
    'services/firewall.yaml': null,
  }
  const closed = { ...open, 'services/firewall.yaml': { hosts: ['nodes'] } }
  const proxy = (network: string) => ({
    'services/haproxy.yaml': {
      hosts: ['pve1'],
      frontends: { web: { listen: [{ network, port: 80 }], backend: 'wiki' } },
      backends: { wiki: { network: 'lan', port: 3000, servers: { wiki: {} } } },
    },
  })
  const warnings = (text: string) => text.match(/(?<=^- ⚠️ )Opens .*/gm)
  const expected = ['Opens tcp 80 on pve1 for anywhere.']
  for (const base of [open, closed]) {
    assert.equal(warnings(review(proxy('public'), base)), expected)
    assert.equal(warnings(review(proxy('public'), { ...base, ...proxy('lan') })), expected)
  }
  assert.is(warnings(review(proxy('lan'), open)), null)
  assert.is(warnings(review(closed, { ...open, ...proxy('public') })), null)

  const second = { 'nodes/pve2.yaml': uplink(2) }
  assert.match(review(second, open), '⚠️ pve2 has a public address, and no firewall of the lab.')
  assert.equal(warnings(review(second, closed)), ['Opens tcp 22 on pve2 for anywhere.'])
})

test('a forward is named by its outer port, and a peer by its name alone', () => {
  const forwards = { git: { hosts: ['pve1'], tcp: [2222], guest: 'wiki', port: 22 } }
  const forward = review({ 'services/firewall.yaml': { forwards } })
  assert.match(forward, '### ⚠️ Opens port 2222.')
  assert.match(forward, '⚠️ Forwards port 2222 of pve1 to tcp 22 on wiki, for clients from anywhere.')

  const laptop = { publicKey: generateDeviceKeys().publicKey, reach: ['nodes'] }
  const peer = review({ 'services/wireguard.yaml': { peers: { laptop } } })
  assert.match(peer, /Opens tcp 1–65535, udp 1–65535 on pve1, pve2, pve3 for (?:pve\d, )*peer laptop(?:, pve\d)*\./)
  assert.match(peer, /^###.* Opens udp 51800\. /m)
})

test('a host that loses its firewall is a warning', () => {
  const firewall = (keys: Json) => ({ 'services/firewall.yaml': keys })
  const narrowed = review(firewall({ hosts: ['nodes'] }), firewall({ hosts: ['nodes', 'wiki'] }))
  assert.match(narrowed, /### ⚠️[^]*wiki no longer filters any traffic\./)
  assert.match(review(firewall(null)), /### ⚠️[^]*pve1 no longer filters any traffic\./)
})

test('"docker: false" is a warning, because it opens every published port', () => {
  const firewall = (keys: Json) => ({ 'services/firewall.yaml': keys })
  const opened = review(firewall({ docker: false }), firewall({ docker: null }))
  assert.match(opened, /### ⚠️[^]*Every port that Docker or k3s publishes on pve1 is open to everyone.*pve2, pve3/)
  assert.not.match(review(firewall({ docker: null })), 'open to everyone')
  assert.not.match(review(firewall({ hosts: ['nodes', 'wiki'] })), 'open to everyone')
})

test('the comment and the plan name every account, however many there are', () => {
  const ids = Array.from({ length: 60 }, (_, index) => `user${index}@pve`)
  const access = ids.map((id, index) => ({
    path: `/vms/${index < 30 ? 110 : 200 + index}`,
    users: [id],
    roles: ['PVEVMUser'],
  }))
  const edit = { [proxmox]: { access } }
  const { plan } = reviewEdit(everydayLab, applyMergePatch(everydayLab, edit))
  const effects = plan?.kind === 'rollout' ? (plan.effects ?? []) : []
  const printed = formatRolloutPlan(plan!, { effects, columns: 200, from: null, to: null, lines: () => null })
  for (const text of [review(edit), printed])
    assert.equal(
      ids.filter((id) => !text.includes(id)),
      [],
    )
})

test('a change that no comment can hold says so', () => {
  const access = Array.from({ length: 1600 }, (_, index) => ({
    path: `/vms/${200 + index}`,
    users: [`user${index}@pve`],
    roles: ['PVEVMUser'],
  }))
  assert.match(review({ [proxmox]: { access } }), 'More changes than a comment can hold')
})

test.run()
