/** A container is spared while others need it or the clone is outdated, and its destruction is reported as it happened. */
import * as assert from 'uvu/assert'
import { bootLab, lanLab, writeLab, type ProxmoxNodes } from './harness/nodes.ts'
import { sequentialSuite } from './harness/sequential-suite.ts'
import { createLabUser, type LabUser } from './harness/user.ts'

const test = sequentialSuite('sparing guests')
let nodes: ProxmoxNodes
let user: LabUser

const proxmox = `version: 9
storage:
  local-zfs: { zfspool: rpool/data, content: [images, rootdir] }
  safe: { dir: /mnt/rehearsal, shared: true, content: [backup] }
`
function guestFile(number: number, keys: object = {}) {
  const vmid = 120 + number
  const create = { disk: '1GiB', storage: 'local-zfs' }
  const guest = { type: 'lxc', vmid, node: 'pve1', addresses: { lan: `192.0.2.${vmid}` }, create, ...keys }
  return { [`guests/cache${number}.yaml`]: JSON.stringify(guest) }
}

function itemFile(hosts: readonly string[]) {
  const probe = [{ title: 'it runs', withinSeconds: 5, run: ['systemctl', 'is-active', 'cache.service'] }]
  const onChange = [
    { run: ['systemctl', 'daemon-reload'] },
    ...['enable', 'restart'].map((action) => ({ unit: 'cache.service', do: action })),
  ]
  const cache = { hosts, minimum: 1, soak: 0, files: ['/etc/systemd/system/cache.service'], onChange, probe }
  return { 'services/custom.yaml': JSON.stringify({ cache }) }
}

const unit = '[Service]\nExecStart=/bin/sleep infinity\n\n[Install]\nWantedBy=multi-user.target\n'
const destroyCache2 = { ...guestFile(2, { destroy: 'cache2' }), ...itemFile(['cache1']) }

const onNode = (script: string) => nodes.sh('pve1', script)
const readNote = () => onNode('pct exec 122 -- cat /srv/photos/note')
const waitForCache = (vmid: number) => nodes.until('pve1', `pct exec ${vmid} -- systemctl is-active cache.service`, 180)

async function assertSpared(reason: RegExp): Promise<void> {
  assert.match((await user.quorate('deploy --apply', 4)).output, reason)
  assert.is(await readNote(), 'written')
}

test('new containers are backed up without a key of their own', async () => {
  user = await createLabUser(null)
  writeLab(user.lab, { ...lanLab(1), 'services/proxmox.yaml': proxmox })
  nodes = await bootLab(user.lab)
  await user.trust(nodes)
  user.commit({
    'services/proxmox.yaml': `${proxmox}backups: { storage: safe }\n`,
    'files/all/etc/systemd/system/cache.service': unit,
    ...guestFile(1),
    ...guestFile(2),
    ...itemFile(['cache1', 'cache2']),
  })
  await user.deploy('--adopt')

  await onNode("pct exec 122 -- sh -c 'mkdir /srv/photos && echo written >/srv/photos/note'")
  const jobs = JSON.parse(await onNode('pvesh get /cluster/backup --output-format json')) as { vmid: string }[]
  assert.equal(
    jobs.map(({ vmid }) => vmid),
    ['121,122'],
  )
})

test('a guest is spared while another one has a path into its volume, also through a link', async () => {
  const photos = `${await onNode('pvesm path local-zfs:subvol-122-disk-0')}/srv/photos`
  user.commit(destroyCache2)

  await onNode(`set -e; pct stop 121; pct set 121 --mp0 ${photos},mp=/photos; pct start 121`)
  await waitForCache(121)
  assert.is(await onNode('pct exec 121 -- cat /photos/note'), 'written')
  await assertSpared(/guest 121 \(cache1\) needs its volume local-zfs:subvol-122-disk-0/)

  const entry = 'lxc.mount.entry: /srv/link photos none bind,optional,create=dir 0 0'
  await onNode(`set -e; pct stop 121; pct set 121 --delete mp0; pct start 121
    ln -s ${photos} /srv/link; echo '${entry}' >>/etc/pve/lxc/121.conf`)
  await waitForCache(121)
  await assertSpared(/needs its volume local-zfs:subvol-122-disk-0 for \/srv\/link/)
  await onNode('config=$(grep -v ^lxc.mount.entry /etc/pve/lxc/121.conf) && echo "$config" >/etc/pve/lxc/121.conf')
})

test('the last healthy member is spared, also after it has left the lab and the node has lost power', async () => {
  await onNode('pct exec 121 -- systemctl stop cache.service')
  await assertSpared(/not safe to shut down cache2: custom.cache would drop to 0/)

  assert.match((await user.quorate('deploy --apply --without cache2')).output, 'cache2 is not destroyed yet')
  await nodes.twin.powerOff('pve1')
  await nodes.twin.powerOn('pve1')
  for (const vmid of [121, 122]) await waitForCache(vmid)

  await onNode('pct stop 121')
  await nodes.until('pve1', 'pct status 121 | grep stopped', 30)
  await assertSpared(/not safe to shut down cache2/)
  await onNode('pct start 121')
  await waitForCache(121)
})

test('the report names the final backup that the storage has', async () => {
  const { stdout, output } = await user.deploy('--json')
  const [backup] = /safe:backup\/\S+/.exec(await onNode('pvesm list safe --vmid 122')) ?? []

  assert.is(await onNode('ls /etc/pve/lxc; ls /rpool/data'), '121.conf\nsubvol-121-disk-0')
  assert.equal((JSON.parse(stdout) as { destroyed: object }).destroyed, { cache2: { vmid: 122, backup } })
  assert.match(output, `destroyed; a revert restores ${backup}`)
})

test('after the revert, a clone that was not pulled destroys nothing', async () => {
  user.shell('git clone --quiet . ../laptop; git revert --no-edit HEAD')
  await user.deploy()
  assert.is(await readNote(), 'written')

  for (const options of ['', '--at HEAD']) {
    const { output } = await user.quorate(`deploy --apply --lab ../laptop/lab ${options}`, null)
    assert.not.match(output, 'bug in quorate')
    assert.is(await readNote(), 'written')
  }
})

test.after(() => nodes.twin.close())
test.run()
