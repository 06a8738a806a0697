/** Tests the ifupdown2 configuration for bonds. */
import { test } from 'uvu'
import * as assert from 'uvu/assert'
import { interfaces } from '../../../renderers/interfaces/index.ts'
import type { Json, Lab } from '../../../renderers/renderer.ts'
import { formatWithPlaceholders } from '../../../scripts/lib/bundle/text.ts'
import base from '../../../scripts/lib/definition/schema/base.schema.json' with { type: 'json' }
import { withLabValue } from '../with-lab-value.ts'
import { loadTestLab } from '../lab-folder.ts'
import { inNamespace, daemonSkipReason } from '../daemons/namespace.ts'
import { testUnlessSkipped } from '../../tools/unless.ts'

const example = await loadTestLab('example')

/** Returns pve1's interfaces file for the example lab with pve1 attached to `port`. */
function fileWith(port: string, bond: Json): string {
  const attachment = ['hosts', 'pve1', 'addresses', 'public']
  const lab: Lab = withLabValue(withLabValue(example, [...attachment, 'port'], port), [...attachment, 'bond'], bond)
  const [part] = interfaces.parts('pve1', interfaces.settings(lab)['pve1']!)
  return formatWithPlaceholders(part!.files[0]!.text)
}

const stanza = (text: string, start: string) => text.split('\n\n').find((each) => each.startsWith(start)) ?? ''

test('a bond gets its ports, its mode and link monitoring', () => {
  const text = fileWith('bond0', { ports: ['eno1', 'eno2'], mode: 'active-backup' })
  const lines = ['iface bond0 inet manual', 'bond-slaves eno1 eno2', 'bond-miimon 100', 'bond-mode active-backup']
  assert.is(
    stanza(text, 'auto bond0'),
    ['auto bond0', ...lines, 'bond-primary eno1'].join('\n\t').replace('\n\tiface', '\niface'),
  )
  for (const port of ['eno1', 'eno2']) assert.is(stanza(text, `iface ${port}`), `iface ${port} inet manual`)
  assert.match(stanza(text, 'auto vmbr0'), 'bridge-ports bond0')
})

test('an LACP bond hashes by layer 2 and 3, and can carry a VLAN', () => {
  const text = fileWith('bond0.20', { ports: ['eno1', 'eno2'], mode: '802.3ad' })
  assert.match(stanza(text, 'auto bond0'), 'bond-mode 802.3ad\n\tbond-xmit-hash-policy layer2+3')
  assert.match(text, 'iface bond0.20 inet manual')
  assert.match(stanza(text, 'auto vmbr0'), 'bridge-ports bond0.20')
})

const it = testUnlessSkipped(daemonSkipReason('ifup'), test)

/** Returns ifupdown2's errors for a bond in this mode. Only checks the syntax. */
function complaints(mode: string): readonly string[] {
  const check =
    'mount -t tmpfs tmpfs /run && mkdir /run/network && printf %s "$1" >/run/file && ifup -a -s -i /run/file'
  const { stdout, stderr } = inNamespace(check, fileWith('bond0', { ports: ['eno1', 'eno2'], mode }))
  return `${stdout}${stderr}`.split('\n').filter((line) => line.includes('bond0: bond-'))
}

it('ifupdown2 accepts every bond mode in the schema, and rejects an unknown one', () => {
  const modes = base.$defs['base.nodeAttachment'].properties.bond.properties.mode.enum
  assert.ok(modes.length > 1)
  for (const mode of modes) assert.equal(complaints(mode), [])
  assert.match(complaints('lacp').join(), 'invalid value "lacp"')
})

test.run()
