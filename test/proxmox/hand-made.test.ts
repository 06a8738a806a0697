/** A cluster that was set up by hand keeps everything that the lab does not name, as read through Proxmox VE's API. */
import { existsSync, readFileSync, rmSync } from 'node:fs'
import { join } from 'node:path'
import * as assert from 'uvu/assert'
import { parseDocument } from 'yaml'
import { formPair, importPair } from './harness/cluster-by-hand.ts'
import { assertIdle } from './harness/lost-lab.ts'
import { bootNodes, templateVolume, type ProxmoxNodes } from './harness/nodes.ts'
import { sequentialSuite } from './harness/sequential-suite.ts'
import { createLabUser, type LabUser } from './harness/user.ts'

const test = sequentialSuite('set up by hand')
let user: LabUser
let nodes: ProxmoxNodes

const sh = (script: string) => nodes.sh('pve1', script)
const oneLine = (text: string) => text.replaceAll(/\s+/g, ' ')

const byHand = `
pvesm add dir dump --path /srv/dump --content backup,snippets --prune-backups keep-last=30 --max-protected-backups 9
pvesm add dir spare --path /srv/spare --content images --preallocation off --bwlimit clone=5000
pvesm add dir away --path /mnt/away --content iso --is_mountpoint yes --disable 1
pvesm add cifs office --server nas.example.org --share pve --username pve --password secret --smbversion 3.0 --content iso --disable 1
pvesm set local-zfs --blocksize 32k
pvesh set /cluster/options --keyboard de --bwlimit restore=4000 --ha shutdown_policy=migrate --max_workers 3 --next-id lower=500
pveum realm add people --type ldap --base_dn dc=example,dc=org --user_attr uid --server1 ldap.example.org --mode ldaps --verify 1 --case-sensitive 0 --sync-defaults-options scope=users
pveum user add anna@pve --comment Anna
pveum user add ben@pve
pveum user token add anna@pve ci
pveum group add ops
pveum user modify anna@pve --groups ops
pveum role add Watcher --privs VM.Audit
pveum pool add shop
pveum acl modify /vms --groups ops --roles Watcher
pct create 110 ${templateVolume} --hostname wiki --rootfs local-zfs:1 --unprivileged 1 --memory 256 --features nesting=1 --startup order=2,up=30 --net0 name=eth0,bridge=vmbr0,ip=192.0.2.110/24,ip6=auto,firewall=0,rate=50
qm create 200 --name desk --memory 64 --scsi0 spare:1
qm create 201 --name golden --memory 64 --template 1
ha-manager add ct:110 --state stopped --max_restart 2 --comment 'by hand' --failback 0
ha-manager rules add node-affinity near --resources ct:110 --nodes pve1:2,pve2:1 --comment 'by hand'
pvesh create /cluster/backup --id monthly --schedule 'sat 01:00' --storage dump --vmid 110 --prune-backups keep-monthly=12,keep-yearly=3 --notes-template by-hand
for day in 2024_06_01 2025_06_01 2026_06_01; do : >/srv/dump/dump/vzdump-lxc-110-$day-01_00_00.tar.zst; done
`

/** Runs after the import, so the lab has these entries but not these properties. */
const addedLater = `
pvesm set spare --content images,iso
pveum group modify ops --comment Operators
pveum user modify ben@pve --groups ops
pveum role modify Watcher --privs Sys.Audit --append 1
pveum pool modify shop --vms 200 --comment Shop
pveum acl modify /vms --users ben@pve --roles PVEAuditor
ha-manager add vm:200 --state ignored
pct set 110 --features nesting=1,mknod=1 --tags mine
`

/** The strings that the response must contain, by API path. */
const foreign: Readonly<Record<string, readonly string[]>> = {
  '/storage/local': ['import'],
  '/storage/local-zfs': ['"blocksize":"32k"', '"sparse":1'],
  '/storage/dump': ['snippets', '"prune-backups":"keep-last=30"', '"max-protected-backups":9'],
  '/storage/spare': ['iso', '"preallocation":"off"', 'clone=5000'],
  '/storage/away': ['"is_mountpoint":"yes"', '"disable":1'],
  '/storage/office': ['"username":"pve"', '"smbversion":"3.0"', '"disable":1'],
  '/cluster/options': ['restore=4000', '"max_workers":3', '"lower":'],
  '/access/domains/people': ['"case-sensitive":0', 'scope=users'],
  '/access/users?full': ['"comment":"Anna"', '"userid":"ben@pve"', '"tokenid":"ci"'],
  '/access/groups/ops': ['"comment":"Operators"', 'ben@pve'],
  '/access/roles/Watcher': ['"Sys.Audit":1'],
  '/pools/shop': ['"comment":"Shop"', '"vmid":200'],
  '/access/acl': ['"roleid":"PVEAuditor"'],
  '/nodes/pve1/lxc/110/config': ['mknod=1', 'up=30', 'mine', 'ip6=auto', 'rate=50', 'firewall=0'],
  '/nodes/pve1/qemu/201/config': ['"template":1'],
  '/cluster/ha/resources/ct:110': ['by hand', '"failback":0'],
  '/cluster/ha/resources/vm:200': ['"state":"ignored"'],
  '/cluster/ha/rules/near': ['by hand'],
  '/cluster/backup/monthly': ['"keep-monthly":', '"keep-yearly":', '"notes-template":"by-hand"'],
}

const api = (path: string, node = 'pve1') =>
  nodes.sh(node, `pvesh get ${path.replace('?full', ' --full 1')} --output-format json`)

/** Perl sometimes encodes a number as a string. */
const unquoted = (json: string) => json.replaceAll('"', '')

async function assertForeignUnchanged() {
  assert.ok(Object.values(foreign).flat().length >= 40)
  for (const [path, parts] of Object.entries(foreign)) {
    const answer = await api(path)
    for (const part of parts) assert.ok(unquoted(answer).includes(unquoted(part)), `${path} lacks ${part}: ${answer}`)
  }
  assert.is(await sh('cat /etc/pve/priv/storage/office.pw'), 'password=secret')
}

/** Sets keys of a file of the lab by their paths, or removes those that are undefined, and commits. */
function edit(file: string, values: Readonly<Record<string, unknown>>) {
  const document = parseDocument(readFileSync(join(user.lab, file), 'utf8'))
  for (const [path, value] of Object.entries(values)) {
    if (value === undefined) document.deleteIn(path.split('.'))
    else document.setIn(path.split('.'), value)
  }
  user.commit({ [file]: document.toString() })
}

/** The edit is refused with this message, and is undone. */
async function assertRefused(file: string, values: Readonly<Record<string, unknown>>, message: RegExp) {
  const [text, before] = [readFileSync(join(user.lab, file), 'utf8'), await sh('cat /etc/pve/*.cfg /etc/pve/ha/*.cfg')]
  edit(file, values)
  assert.match(oneLine((await user.quorate('deploy --apply --at HEAD', 4)).output), message)
  assert.is(await sh('cat /etc/pve/*.cfg /etc/pve/ha/*.cfg'), before)
  user.commit({ [file]: text })
}

const proxmox = 'services/proxmox.yaml'

test('import describes the cluster, and the first deployment changes nothing', async () => {
  user = await createLabUser(null)
  nodes = await bootNodes(3)
  await formPair(nodes)
  await sh(byHand)
  const report = await importPair(nodes, user)
  assert.match(report, /"golden" \(201\) was not imported, because it is a template/)
  assert.match(readFileSync(join(user.lab, proxmox), 'utf8'), /local-zfs:[^]*sparse: true/)
  edit(proxmox, { 'ha.resources.wiki.state': undefined })
  await sh(addedLater)
  assert.not.match((await user.deploy()).output, 'staged')
  await assertForeignUnchanged()
})

test('changing each kind of entry keeps the properties that the lab does not manage', async () => {
  edit('guests/wiki.yaml', { 'create.order': 5, 'create.features': ['keyctl', 'nesting'], tags: ['web'] })
  edit(proxmox, {
    'datacenter.keyboard': 'fr',
    'datacenter.bandwidth': 20,
    'storage.local.content': ['iso', 'vztmpl', 'backup', 'import', 'snippets'],
    'storage.local-zfs.nodes': ['pve1', 'pve2'],
    'storage.dump.content': ['backup', 'snippets', 'vztmpl'],
    'storage.spare.content': ['images', 'rootdir'],
    'storage.away.content': ['vztmpl'],
    'storage.office.content': ['backup'],
    'realms.people.port': 1636,
    'groups.ops.members': ['anna@pve', 'root@pam'],
    'roles.Watcher': ['VM.Audit', 'VM.Console'],
    'pools.shop.guests': ['wiki'],
    'ha.resources.wiki.restarts': 3,
    'ha.placement.near.nodes.pve2': 5,
  })
  await user.deploy()
  await assertForeignUnchanged()
  assert.match(await api('/nodes/pve1/lxc/110/config'), /"startup":"order=5,up=30".*"tags":"mine;web"/)
  assert.match(unquoted(await api('/cluster/ha/resources/ct:110')), /max_restart:3.*state:stopped/)
  assert.match(await api('/cluster/options'), 'default=20480')
})

test('a new member of a group with a comment is not drift', async () => {
  edit(proxmox, { 'groups.crew': { comment: 'On call', members: ['anna@pve'] } })
  await user.deploy()
  edit(proxmox, { 'groups.crew.members': ['anna@pve', 'ben@pve'] })
  await user.deploy()
  assert.match(await api('/access/groups/crew'), /"comment":"On call".*ben@pve/)
  // Entries are compared only if someone else has changed the file. pveum would also join the group's two lines.
  await sh('echo role:Reader:VM.Audit: >>/etc/pve/user.cfg')
  await assertIdle(user)
})

test("a retention that would prune another job's backups is refused, and the suggested one is accepted", async () => {
  edit(proxmox, { backups: { storage: 'dump' }, watch: false })
  edit('guests/desk.yaml', { backup: false })
  const output = oneLine((await user.quorate('deploy --apply --at HEAD', 4)).output)
  assert.match(output, /the job monthly has keep-monthly=12,keep-yearly=3.*dump:backup\/vzdump-lxc-110-2024_06_01/)
  assert.match(output, 'keep: { days: 7, weeks: 4, months: 12, years: 3 }')
  edit(proxmox, { 'backups.keep': { days: 7, weeks: 4, months: 12, years: 3 } })
  await user.deploy('--at HEAD')
  await assertRefused(proxmox, { 'backups.keep.years': 1 }, /the lab previously had .*keep-yearly=3/)
})

test('entries that stay for foreign members and options return with a revert, and survive a power cut', async () => {
  const entries = () => sh('grep -h -e ^group:ops -e ^pool:shop -e ^bwlimit /etc/pve/user.cfg /etc/pve/datacenter.cfg')
  const members = async () => [
    (JSON.parse(await api('/cluster/backup/quorate-daily')) as { vmid: string }).vmid,
    (JSON.parse(await api('/cluster/ha/rules/near')) as { resources: string }).resources,
  ]
  await sh('pvesh set /cluster/backup/quorate-daily --vmid 110,200')
  await sh('ha-manager rules set node-affinity near --resources ct:110,vm:200')
  const managed = /anna@pve[^]*\b110\b[^]*default=20480/
  assert.match(await entries(), managed)
  edit('guests/wiki.yaml', { backup: false })
  edit(proxmox, {
    groups: undefined,
    access: undefined,
    pools: undefined,
    'datacenter.bandwidth': undefined,
    'ha.placement': undefined,
  })
  await user.deploy()
  assert.match(await entries(), /^group:ops:ben@pve:.*\npool:shop:.*\nbwlimit: restore=4000$/)
  assert.equal(await members(), ['200', 'vm:200'])
  user.shell('git revert --no-edit HEAD HEAD~1')
  await user.deploy()
  const pair = ['pve1', 'pve2']
  await Promise.all(pair.map((node) => nodes.twin.powerOff(node)))
  await Promise.all(pair.map((node) => nodes.twin.powerOn(node)))
  for (const node of pair) await nodes.until(node, 'pvecm status | grep "Quorate: *Yes"', 120)
  assert.match(await entries(), managed)
  assert.equal(await members(), ['110,200', 'ct:110,vm:200'])
  await assertForeignUnchanged()
  await assertIdle(user)
  await sh('ha-manager rules set node-affinity near --resources ct:110')
})

test('removing a storage in use, a missing ZFS pool and conflicting HA rules are refused', async () => {
  await assertRefused(proxmox, { 'storage.spare': undefined }, /"spare" would be removed.*guest 200 on pve1/)
  await assertRefused(proxmox, { 'storage.tank': { zfspool: 'absent', content: ['images'] } }, /"tank" uses absent/)
  await sh('pct create 111 $(pveam list local | awk "NR == 2 { print \\$1 }") --hostname blog --rootfs local-zfs:1')
  await sh(
    'ha-manager add ct:111 --state stopped; ha-manager rules add node-affinity mine --resources ct:111 --nodes pve1',
  )
  const network = Object.keys(
    (parseDocument(readFileSync(join(user.lab, 'networks.yaml'), 'utf8')).toJS() ?? {}) as object,
  )[0]
  user.commit({ 'guests/blog.yaml': `type: lxc\nvmid: 111\nnode: pve1\naddresses: { ${network}: 192.0.2.111 }\n` })
  const placed = { 'ha.resources.blog': {}, 'ha.placement.far': { guests: ['blog'], nodes: { pve2: 1 } } }
  await assertRefused(proxmox, placed, /ct:111 is already in the HA rule "mine"/)
  // Only Proxmox VE's own checks know that a guest with priorities cannot be in a resource affinity rule.
  await sh(
    'ha-manager rules remove mine; ha-manager rules add resource-affinity apart --resources ct:111,vm:200 --affinity negative',
  )
  const ranked = { ...placed, 'ha.placement.far': { guests: ['blog'], nodes: { pve1: 1, pve2: 2 } } }
  await assertRefused(proxmox, ranked, /Proxmox VE would not accept \/etc\/pve\/ha\/rules.cfg/)
  await user.deploy('--at HEAD')
})

test('a joining node keeps its storage, and the users and keys that it would lose are listed first', async () => {
  await nodes.sh('pve3', 'pvesm add dir three --path /srv/three --content backup; pveum user add carl@pve')
  await nodes.sh(
    'pve3',
    'pvesm add cifs private --server nas.example.org --share three --username carl --password three --disable 1',
  )
  await nodes.sh(
    'pve3',
    'ssh-keygen -q -t ed25519 -N "" -C carl -f /root/carl; cat /root/carl.pub >>/root/.ssh/authorized_keys',
  )
  const second = readFileSync(join(user.lab, 'nodes/pve2.yaml'), 'utf8')
  if (existsSync(join(user.lab, 'as-found'))) rmSync(join(user.lab, 'as-found'), { recursive: true })
  user.commit({ 'nodes/pve3.yaml': second.replace('id: 2', 'id: 3').replace('192.0.2.12', '192.0.2.13') })
  edit(proxmox, { 'storage.local-zfs.nodes': undefined })
  const { output } = await user.quorate('deploy --apply --adopt --at HEAD', 4)
  assert.match(
    oneLine(output),
    /pve3 would lose these settings when it joins the cluster: the user carl@pve, root's SSH key \S+ \(carl\)/,
  )
  await user.deploy('--adopt --at HEAD --accept-loss settings@pve3')
  assert.match(await api('/storage/three'), '"nodes":"pve3"')
  assert.is(await sh('cat /etc/pve/priv/storage/private.pw'), 'password=three')
  assert.not.match(await sh('cat /etc/pve/user.cfg /etc/pve/priv/authorized_keys'), 'carl')
  assert.match(await nodes.sh('pve3', 'cat /var/lib/quorate/adopted/before-join.*/user.cfg'), 'carl@pve')
  await assertForeignUnchanged()
})

test('a leaving node releases its watchdog, loses its access, and keeps its storage', async () => {
  await sh('qm create 300 --name short --memory 64; qm migrate 300 pve3; ha-manager add vm:300 --state stopped')
  await nodes.until('pve3', 'ha-manager status | grep "lrm pve3 (active"', 240)
  await nodes.until('pve3', 'qm destroy 300 --purge', 60)
  user.commit({ 'nodes/pve3.yaml': null })
  await user.deploy()
  assert.not.match(
    await nodes.sh('pve3', 'journalctl -u pve-ha-lrm -u pve-ha-crm -u watchdog-mux'),
    /lost_agent_lock|expired/,
  )
  const login = await nodes.run('pve3', 'ssh -o BatchMode=yes -o StrictHostKeyChecking=no 192.0.2.11 true')
  assert.match(login.stderr, 'Permission denied')
  const storages = (JSON.parse(await api('/storage', 'pve3')) as { storage: string }[]).map(({ storage }) => storage)
  assert.equal(storages.toSorted(), ['away', 'dump', 'local', 'local-zfs', 'private', 'spare', 'three'])
  await assertForeignUnchanged()
})

test.after(() => nodes.twin.close())
test.run()
