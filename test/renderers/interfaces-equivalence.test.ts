import { test } from 'uvu'
import * as assert from 'uvu/assert'
import { interfaces } from '../../renderers/interfaces/index.ts'
import { isEquivalentConfig } from '../../scripts/lib/bundle/equivalent-config.ts'
import { loadTestLab } from './lab-folder.ts'

const { parts, settings } = interfaces
const pve1 = settings(await loadTestLab('example'))['pve1']!
const syntax = parts('pve1', pve1)[0]?.files[0]?.syntax
const same = (one: string, other: string) => isEquivalentConfig(syntax, one, other)
const eth0 = 'auto eth0\niface eth0 inet static\n\taddress 10.0.0.1/24\n'

test('differently written files are equivalent if ifupdown2 sets up the same interfaces', () => {
  for (const text of [
    '# mine\nauto eth0\niface eth0 inet static\n  address 10.0.0.1\n  netmask 255.255.255.0\n  network 10.0.0.0\n',
    `auto lo\niface lo inet loopback\n${eth0}source /etc/network/interfaces.d/*\n`,
    eth0.replace('auto', 'allow-hotplug'),
    `iface eth1 inet manual\n${eth0}`,
  ])
    assert.ok(same(eth0, text), text)
  const bridge = (more: string) => `auto br0\niface br0 inet manual\n\tbridge-ports eth1 eth2\n${more}`
  assert.ok(same(bridge('\tbridge-stp off\n\tbridge-fd 0\n'), bridge('').replace('eth1 eth2', 'eth2 eth1')))
})

test('a DHCP stanza ignores its address comment, but differs from other methods', () => {
  const leased = 'auto eth0\niface eth0 inet dhcp\n'
  assert.ok(same(leased, `${leased}\t# from the DHCP server: address 10.0.0.1/24\n`))
  assert.not.ok(same(leased, leased.replace('dhcp', 'manual')))
  assert.not.ok(same(leased, `${leased}iface eth0 inet6 auto\n`))
})

test('files with different or unsupported settings are not equivalent', () => {
  for (const text of [
    eth0.replace('/24', '/25'),
    eth0.replace('auto eth0\n', ''),
    eth0.replace('static', 'dhcp'),
    `${eth0}\tgateway 10.0.0.254\n`,
    `${eth0}\tpost-up echo "a  b"\n`,
    `${eth0}auto eth1\niface eth1 inet manual\n`,
    `${eth0}source /etc/network/more\n`,
    `${eth0}mapping eth1\n\tscript choose\n`,
  ])
    assert.not.ok(same(eth0, text), text)
  const bridge = 'auto br0\niface br0 inet manual\n\tbridge-ports eth1\n\tbridge-stp on\n'
  assert.not.ok(same(`${bridge}\tbridge-fd 0\n`, `${bridge}\tbridge-fd 15\n`))
  const ordered = `${eth0}\tpost-up one\n\tpost-up two\n`
  assert.not.ok(same(ordered, `${eth0}\tpost-up two\n\tpost-up one\n`))
})

test.run()
