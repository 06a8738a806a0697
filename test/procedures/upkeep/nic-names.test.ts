/** Which NICs get a .link file. sysfs is a folder here; test/vm/updates.test.ts has the real udev. */
import { readdirSync } from 'node:fs'
import { test } from 'uvu'
import * as assert from 'uvu/assert'
import script from '../../../scripts/lib/procedures/upkeep/nic-names.sh'
import { testWithFakeCluster, type FakeProxmoxCluster } from '../../deployment/labs/fake-cluster.ts'

const mac = (last: number) => `02:00:00:00:00:0${last}`

function hostWith({ write, on }: FakeProxmoxCluster, nics: Readonly<Record<string, number>>) {
  for (const [name, last] of Object.entries(nics)) {
    const files = { device: '', address: mac(last), addr_assign_type: '0' }
    for (const [file, text] of Object.entries(files)) write(`sys/class/net/${name}/${file}`, `${text}\n`)
  }
  for (const name of ['systemd-detect-virt', 'udevadm', 'ip']) write(`bin/${name}`, '#!/bin/sh\nexit 1\n')
  write('bin/update-initramfs', '#!/bin/sh\necho initramfs\n')
  return (...words: readonly string[]) => on('pve1', ['sh', '-c', script.text, 'sh', ...words]).stdout
}

testWithFakeCluster(
  "a bond's NICs are pinned by their permanent addresses, and the initramfs is rebuilt once",
  (cluster) => {
    const call = hostWith(cluster, { eno1: 1, eno2: 1, eno3: 3 })
    for (const nic of ['eno1', 'eno2']) cluster.write(`sys/class/net/bond0/lower_${nic}`, '')
    cluster.write('bin/ip', `#!/bin/sh\ncase $* in *eno2) echo "3: eno2: link/ether permaddr ${mac(2)}" ;; esac\n`)
    assert.equal([call('check', 'bond0'), call('pin', 'bond0'), call('pin', 'bond0')], ['', 'initramfs\n', ''])
    assert.equal(readdirSync(`${cluster.root}/etc/systemd/network`), ['90-quorate-eno1.link', '90-quorate-eno2.link'])
    assert.match(
      cluster.read('etc/systemd/network/90-quorate-eno2.link'),
      /PermanentMACAddress=\S+:02\n[^]*Name=eno2\n/,
    )
  },
)

testWithFakeCluster(
  'ethN and an ambiguous MAC address only get a warning, and an existing .link file stays',
  (cluster) => {
    const call = hostWith(cluster, { eth0: 1, eno1: 2, eno2: 2, lan: 3 })
    cluster.write('etc/systemd/network/10-lan.link', `[Match]\nMACAddress=${mac(3)}\n[Link]\nName=lan\n`)
    assert.match(call('pin', 'eth0', 'eno1', 'lan'), /^warning .* eno1 .* no permanent MAC.*\nwarning .* eth0 .*\n$/)
    assert.equal(readdirSync(`${cluster.root}/etc/systemd/network`), ['10-lan.link'])
  },
)

test.run()
