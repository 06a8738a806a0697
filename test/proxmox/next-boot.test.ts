/** What a deployment leaves in real containers still works after their next boot: daemons, removed items and nested mounts. */
import * as assert from 'uvu/assert'
import { bootLab, lanLab, writeLab, type ProxmoxNodes } from './harness/nodes.ts'
import { startPackageMirror, type PackageMirror } from './harness/package-mirror.ts'
import { sequentialSuite } from './harness/sequential-suite.ts'
import { readTestBedSettings } from './harness/settings.ts'
import { createLabUser, type LabUser } from './harness/user.ts'

const test = sequentialSuite('the next boot of a container')
let user: LabUser
let nodes: ProxmoxNodes
let mirror: PackageMirror | undefined

const sh = (script: string) => nodes.sh('pve1', script)
const inGuest = (script: string, vmid = 110) => sh(`lxc-attach -n ${vmid} -- sh -ec '${script}'`)

async function reboot(vmid = 110): Promise<void> {
  await sh(`pct reboot ${vmid}`)
  await waitForBoot(vmid)
}

async function waitForBoot(vmid = 110): Promise<void> {
  await nodes.until(
    'pve1',
    `lxc-attach -n ${vmid} -- systemctl is-system-running | grep -x -e running -e degraded`,
    120,
  )
}

const readState = (unit: string, vmid = 110) =>
  inGuest(`echo $(systemctl is-active ${unit}) $(systemctl is-enabled ${unit})`, vmid)

/** It listens on each of the host's addresses, and is not restarted if one is missing. */
const listener = (target: string, port: number) => `[Unit]
Wants=${target}
After=${target}
[Service]
Type=oneshot
RemainAfterExit=yes
{% for address in host.addresses.lan.addresses %}
ExecStart=/usr/bin/perl -MIO::Socket::IP -e "IO::Socket::IP->new(LocalHost => '{{ address.ip }}', LocalPort => ${port}, Listen => 1) or die"
{% endfor %}
[Install]
WantedBy=multi-user.target
`
const listeners = ['online.service', 'early.service']
const slowNetwork = '/etc/systemd/system/networking.service.d'
const exporter = 'prometheus-node-exporter.service'
const run = (unit: string) => ['enable', 'restart'].map((verb) => ({ unit, do: verb }))

const items = {
  listeners: {
    hosts: ['guests'],
    layer: 'monitoring',
    files: listeners.map((unit) => `/etc/systemd/system/${unit}`),
    onChange: listeners.flatMap(run),
  },
  metrics: {
    hosts: ['site'],
    layer: 'monitoring',
    packages: ['prometheus-node-exporter'],
    files: ['/etc/default/prometheus-node-exporter'],
    onChange: run(exporter),
  },
  jobs: { hosts: ['site'], layer: 'monitoring', files: ['/etc/cron.d/nothing'], onChange: run('cron.service') },
}
const custom = (value: object) => ({ 'services/custom.yaml': JSON.stringify(value) })

const share = { '/srv/share': { source: '/srv/share' } }
const disks = { '/srv/share/db': { disk: '1GiB' }, '/opt/app/cache': { disk: '1GiB' } }
const site = (bindMounts: object | undefined, mounts: object = disks) => ({
  'guests/site.yaml': JSON.stringify({
    type: 'lxc',
    vmid: 110,
    node: 'pve1',
    addresses: { lan: ['192.0.2.60', '2001:db8::60'] },
    create: { storage: 'local-zfs', mounts, bindMounts },
  }),
})

async function assertListenersStarted(vmid: number): Promise<void> {
  for (const unit of listeners) assert.is(await readState(unit, vmid), 'active enabled', `${unit} in ${vmid}`)
}

test('new containers get their daemons, and a disk inside a bind mount', async () => {
  user = await createLabUser(null)
  writeLab(user.lab, {
    ...lanLab(1),
    'lab.yaml': `${lanLab(1)['lab.yaml']}timeoutFactor: 3\n`,
    'networks.yaml': `lan: { carrier: physical, subnets: [192.0.2.0/24, '2001:db8::/64'], gateway: 192.0.2.1, bridge: vmbr0 }\n`,
    'services/proxmox.yaml': 'version: 9\n',
  })
  nodes = await bootLab(user.lab, { preinstall: false })
  mirror = await startPackageMirror(nodes, readTestBedSettings().archive)
  await user.trust(nodes)
  await sh(
    'mkdir -m 755 /srv/share; echo shared >/srv/share/file; chmod 644 /srv/share/file; chown 100000:100000 /srv/share',
  )

  const leased = { lan: { dhcp: true, address: '192.0.2.61', mac: 'BC:24:11:00:00:61' } }
  user.commit({
    ...site(share),
    ...custom(items),
    'guests/leased.yaml': JSON.stringify({
      type: 'lxc',
      vmid: 111,
      node: 'pve1',
      addresses: leased,
      create: { storage: 'local-zfs' },
    }),
    'services/dnsmasq.yaml':
      'network: lan\nupstream: [192.0.2.1]\nservers: { pve1: { ranges: [192.0.2.200-192.0.2.220] } }\n',
    'files/all/etc/systemd/system/online.service.njk': listener('network-online.target', 8081),
    'files/all/etc/systemd/system/early.service.njk': listener('network.target', 8082),
    'files/all/etc/default/prometheus-node-exporter': 'ARGS="--web.listen-address=127.0.0.1:9100"\n',
    'files/all/etc/cron.d/nothing': '# No jobs.\n',
  })
  await user.deploy()
  await inGuest('test -s /srv/share/file; echo rows >/srv/share/db/table; echo hits >/opt/app/cache/index')
  await sh('test ! -e /srv/share/db/table')
})

test('daemons find their static, IPv6 and leased addresses at boot, although the network is slow', async () => {
  for (const vmid of [110, 111]) {
    await inGuest(
      `mkdir ${slowNetwork}; printf "[Service]\\nExecStartPre=/bin/sleep 2\\n" >${slowNetwork}/slow.conf`,
      vmid,
    )
    await reboot(vmid)
    await assertListenersStarted(vmid)
  }
  assert.is(await inGuest('cat /srv/share/file /srv/share/db/table'), 'shared\nrows')
})

test('they fail in a container of an earlier release, until a deployment has added the wait without a restart', async () => {
  await inGuest('rm /etc/quorate/wait-for-addresses.sh; find /etc/systemd/system -name "quorate-wait-*" -delete', 111)
  await reboot(111)
  assert.is(await readState('online.service', 111), 'failed enabled')

  const pid = await sh('lxc-info -p -n 111')
  await inGuest(`systemctl restart ${listeners.join(' ')}`, 111)
  user.commit({ 'files/all/etc/cron.d/nothing': '# Still no jobs.\n' })
  await user.deploy()
  assert.is(await sh('lxc-info -p -n 111'), pid)
  await reboot(111)
  await assertListenersStarted(111)
})

test('the wait also works with systemd-networkd, and ends if the network never starts', async () => {
  await inGuest(
    `printf "[Match]\\nName=eth0\\n[Network]\\nDHCP=ipv4\\nIPv6AcceptRA=no\\n" >/etc/systemd/network/eth0.network; chmod 644 /etc/systemd/network/eth0.network
    systemctl disable networking; systemctl enable systemd-networkd; systemctl disable systemd-networkd-wait-online`,
    111,
  )
  await reboot(111)
  await assertListenersStarted(111)

  const hang = 'sed -i "s/sleep 2/sleep 1d/"'
  await inGuest(`systemctl enable networking; ${hang} ${slowNetwork}/slow.conf`, 111)
  await sh('pct reboot 111')
  await nodes.until('pve1', 'lxc-attach -n 111 -- systemctl is-active ssh.service', 60)
  await inGuest(`rm -r ${slowNetwork}; systemctl disable networking; systemctl stop networking`, 111)
  await waitForBoot(111)
})

test('removed items turn off only the units that they have enabled, and their outer mount goes too', async () => {
  user.commit({ ...custom({ listeners: { ...items.listeners, hosts: ['leased'] } }), ...site(undefined) })
  assert.match((await user.quorate('deploy')).output, /stop prometheus-node-exporter/)
  await user.deploy()
  assert.is(await readState(exporter), 'inactive disabled')

  await reboot()
  assert.is(await readState(exporter), 'inactive disabled')
  assert.is(await readState('cron.service'), 'active enabled')
  assert.is(await inGuest('find /etc/systemd/system -name online.service -o -name early.service'), '')
  assert.is(await inGuest('test ! -e /srv/share/file; cat /srv/share/db/table'), 'rows')
})

test('the revert starts the units again, and mounts the folder without hiding the disk', async () => {
  user.commit({ ...custom(items), ...site(share) })
  await user.deploy()
  assert.is(await inGuest('cat /srv/share/file /srv/share/db/table'), 'shared\nrows')

  await reboot()
  assert.is(await readState(exporter), 'active enabled')
  await assertListenersStarted(110)
  assert.is(await inGuest('cat /srv/share/file /srv/share/db/table'), 'shared\nrows')
})

test('a new disk around the first one is refused, and keeps its data after the advice', async () => {
  user.commit(site(share, { ...disks, '/opt/app': { disk: '1GiB' } }))
  const { failure } = JSON.parse((await user.quorate('deploy --apply --json', 4)).stdout) as {
    failure: { next: string }
  }
  await sh(`pct shutdown 110 && ${/run on pve1: (.*)$/.exec(failure.next)?.[1]} && pct start 110`)
  await waitForBoot()
  await user.deploy()
  assert.is(await inGuest('mountpoint -q /opt/app; cat /opt/app/cache/index'), 'hits')
  assert.not.match(await sh('cat /etc/pve/lxc/110.conf'), /unused|pending|quorate-mounts/)
  await user.quorate('drift')
})

test.after(async () => {
  mirror?.close()
  await nodes.twin.close()
})
test.run()
