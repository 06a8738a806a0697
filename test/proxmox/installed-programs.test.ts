/** What ifupdown2, dpkg, the container template and Proxmox VE's programs do on a node as it is installed. */
import { readdirSync, readFileSync } from 'node:fs'
import { join } from 'node:path'
import * as assert from 'uvu/assert'
import { interfaces } from '../../renderers/interfaces/index.ts'
import { describeProbeFailure } from '../../scripts/lib/hosts/probe-failure.ts'
import { repositoryRoot } from '../conventions/source-tree.ts'
import { customItemFiles, type CustomItem } from '../deployment/labs/custom-items.ts'
import { archiveIndexScript, useOnlyArchiveScript } from '../tools/debian-archive.ts'
import { bootLab, lanLab, writeLab, type ProxmoxNodes } from './harness/nodes.ts'
import { sequentialSuite } from './harness/sequential-suite.ts'
import { tinyVm, uploadTinyImage } from './harness/tiny-vm.ts'
import { createLabUser, type LabUser } from './harness/user.ts'

const test = sequentialSuite('the programs of an installed node')
let user: LabUser
let nodes: ProxmoxNodes

const sh = (script: string) => nodes.sh('pve1', script)
const inGuest = (script: string) => sh(`pct exec 110 -- sh -e <<'END'\n${script}\nEND`)
const unwrap = (text: string) => text.replaceAll(/\s+/g, ' ')
const container = (features: string) =>
  `type: lxc\nvmid: 110\nnode: pve1\naddresses: { lan: 192.0.2.110 }\ncreate: { storage: local-zfs, features: [${features}] }\n`
const needingAddon = (host: string): CustomItem => ({
  hosts: [host],
  layer: 'monitoring',
  packages: { addon: '/usr/lib/systemd/system/addon.service' },
  files: { '/etc/addon.conf': 'on\n' },
})

/** Installs version 1 of a daemon. The host's only source then has version 2, and "addon", which needs `version`. */
const publishAddon = (version: number) => String.raw`mkdir -p /srv/own; cd /srv/own
  build() {
    mkdir -p "$1/DEBIAN" "$1/usr/lib/systemd/system"
    printf '[Service]\nExecStart=/bin/true\n' >"$1/usr/lib/systemd/system/$1.service"
    printf 'Package: %s\nVersion: %s\nDepends: %s\nArchitecture: all\nMaintainer: test\nDescription: test\n' "$@" >"$1/DEBIAN/control"
    printf '#!/bin/sh\ntest ! -e /etc/broken\n' >"$1/DEBIAN/postinst"; chmod 755 "$1/DEBIAN/postinst"
    dpkg-deb --build "$1" .
  }
  build bus 1 dpkg; dpkg --install bus_1_all.deb; build bus 2 dpkg; build addon 1 'bus (>= ${version})'
  ${archiveIndexScript}
  ${useOnlyArchiveScript('/srv/own')}`

async function checkInterfaces(text: string) {
  const check = interfaces.parts('pve1', { links: [], networks: [] })[0]!.check.at(-1)!
  const result = await nodes.run('pve1', `cat >/tmp/file; ${check.run.slice(0, -1).join(' ')} /tmp/file`, text)
  return { stderr: result.stderr, failure: describeProbeFailure(check, { ...result, exit: result.exit ?? 255 }) }
}

test("every golden interfaces file passes the check with the node's ifupdown2, and a wrong value is quoted", async () => {
  user = await createLabUser(null)
  writeLab(user.lab, { ...lanLab(1), 'services/proxmox.yaml': 'version: 9\n' })
  nodes = await bootLab(user.lab, { preinstall: false })
  await user.trust(nodes)

  const folder = join(repositoryRoot, 'renderers/interfaces/golden')
  const files = readdirSync(folder).flatMap((name) =>
    readFileSync(join(folder, name), 'utf8')
      .split(/^==> .*\n/m)
      .slice(1),
  )
  assert.ok(files.length >= 9)
  for (const file of files) {
    const { stderr, failure } = await checkInterfaces(file)
    assert.is(failure, null)
    assert.is(stderr.includes('bridge-fd: value of out range "0"'), file.includes('bridge-fd 0'), file)
  }
  const wrong = files.find((file) => file.includes('iface vmbr1'))!.replace('bridge-fd 0', 'bridge-fd 1')
  assert.match((await checkInterfaces(wrong)).failure ?? '', /problem \(warning: \w+: bridge-fd: [^|]*"1"[^|]*\)$/)
})

test('the warning about a container without nesting reaches the user, and its advice ends it', async () => {
  user.commit({ 'guests/wiki.yaml': container('keyctl') })
  assert.match((await user.quorate('check')).output, 'features: [nesting, keyctl]')
  assert.match(unwrap((await user.deploy('--at HEAD')).output), /pve1, VMID 110: WARN: Systemd \d+ detected/)
  user.commit({ 'guests/wiki.yaml': container('nesting, keyctl') })
  assert.not.match((await user.deploy()).output, 'WARN')
})

test("the first files of a container upgrade its daemon and replace the template's file, which a revert restores", async () => {
  const readRules = () => inGuest('stat -c "%a %U" /etc/nftables.conf; cat /etc/nftables.conf')
  const reboot = async () => {
    await sh('pct reboot 110')
    await nodes.until('pve1', 'pct exec 110 -- sh -ec "systemctl is-active nftables; systemctl is-active ssh"', 120)
  }
  const stock = await readRules()
  await inGuest(publishAddon(2))
  const rules = {
    hosts: ['wiki'],
    files: { '/etc/nftables.conf': 'table inet mine {\n}\n' },
    onChange: ['enable', 'start', 'reload'].map((action) => ({ unit: 'nftables.service', do: action })),
  }
  user.commit(customItemFiles({ rules, addon: needingAddon('wiki') }))
  await user.deploy()
  await reboot()
  assert.is(await inGuest('dpkg-query -W bus; nft list tables'), 'bus\t2\ntable inet mine')

  user.commit({ ...customItemFiles({ addon: needingAddon('wiki') }), 'files/all/etc/nftables.conf': null })
  await user.deploy()
  await reboot()
  assert.is(await readRules(), stock)
})

test('a failed upgrade is repaired by the advice, and a package without checksums is no obstacle', async () => {
  await sh(`${publishAddon(1)}
    rm /var/lib/dpkg/info/bash.md5sums; touch /etc/broken; ! dpkg --install bus_2_all.deb`)
  user.commit(customItemFiles({ addon: { ...needingAddon('wiki'), hosts: ['wiki', 'pve1'] } }))
  const { what, next } = JSON.parse((await user.quorate('deploy --apply --json', 4)).stdout).failure
  assert.match(what, /package bus \(--configure\): .*script subprocess.* configured: bus$/)
  assert.not.match(next, 'apt-get remove')

  await sh('rm /etc/broken')
  for (const [, command] of next.matchAll(/run "([^"]+)"/g)) await sh(command)
  await user.deploy()
  assert.match(await sh('dpkg --audit'), /missing the md5sums[^]* bash /)
})

test("a UEFI clone gets its cloud-init drive on SCSI, and the template's stays", async () => {
  await uploadTinyImage(nodes)
  await sh(`pvesm add dir disks --path /var/lib/disks --content images
    qm create 900 --name base --memory 128 --bios ovmf --machine q35 --efidisk0 disks:1,efitype=4m --scsihw virtio-scsi-pci \
      --scsi0 disks:0,import-from=local:import/tiny.raw --ide2 disks:cloudinit --boot 'order=scsi0;ide2'; qm template 900`)
  user.commit({ 'guests/copy.yaml': tinyVm(120, { image: undefined, clone: 900, storage: 'disks' }) })
  await user.deploy()
  assert.match(await sh('qm config 120 | grep -e cloudinit -e ide2'), /^scsi30: disks:120\/vm-120-cloudinit.*$/)
  await sh('qm stop 120; grep -qa 192.0.2.120 /var/lib/disks/images/120/*cloudinit*; qm config 900 | grep ^ide2')
})

test.after(async () => {
  await nodes.run('pve1', 'pct stop 110')
  await nodes.twin.close()
})
test.run()
