/** The list of guests from the files of pmxcfs. A test double answers for the node. */
import { test } from 'uvu'
import * as assert from 'uvu/assert'
import { listPublishedGuests } from '../../../scripts/lib/proxmox/published-guests.ts'

const files = {
  '.vmlist': `{
"version": 9,
"ids": {
"110": { "node": "pve1", "type": "lxc", "version": 3 },
"120": { "node": "pve2", "type": "qemu", "version": 5 },
"130": { "node": "pve2", "type": "qemu", "version": 6 },
"140": { "node": "pve1", "type": "openvz", "version": 7 }}

}
`,
  '.rrd': `pve-node-9.0/110:4711::1799507745:0.42:2:0.1
pve-storage-9.0/pve1/local:1799507745:1000:10
pve-vm-9.0/110:0:wiki:stopped:0:1799507745:2:U:536870912:U
pve2.3-vm/110:60:wiki:running:0:1799507645:2:0:536870912:1
pve2.3-vm/120:60:work:io-error:0:1799507745:2:0:536870912:1
\0`,
  'ha/manager_status': '{"service_status":{"ct:110":{"node":"pve1","state":"error"}},"timestamp":1799507745}',
}

function listGuests(changes: Readonly<Record<string, string | null>> = {}) {
  const texts = Object.entries({ ...files, ...changes }).filter(([, text]) => text !== null)
  const query = async (_node: string, [program]: readonly string[]) => ({
    exit: 0,
    stderr: '',
    stdout:
      program === 'pvesh'
        ? '[{"vmid":999,"node":"pve1","type":"lxc","status":"running"}]'
        : texts.map(([path, text]) => `\n==> ${path}\n${text}`).join(''),
  })
  return listPublishedGuests({ query }, 'pve1')
}

test('each guest has its node, its newest status and its HA state', async () => {
  assert.equal(await listGuests(), [
    { vmid: 110, type: 'lxc', node: 'pve1', ha: 'error', isRunning: false },
    { vmid: 120, type: 'qemu', node: 'pve2', ha: '', isRunning: true, runState: 'io-error' },
    { vmid: 130, type: 'qemu', node: 'pve2', ha: '', isRunning: false, hasUnknownStatus: true },
  ])
})

test('a new node has no guests, and no status of HA', async () => {
  assert.equal(await listGuests({ '.vmlist': '{\n"version": 1\n\n}\n', '.rrd': '\0', 'ha/manager_status': null }), [])
})

const unknownForms: Readonly<Record<string, Readonly<Record<string, string | null>>>> = {
  'the list is missing': { '.vmlist': null },
  'the list has other keys': { '.vmlist': '{"version": 1, "guests": {}}' },
  'a guest has another type': { '.vmlist': files['.vmlist'].replace('openvz', 'oci') },
  'the statuses are missing': { '.rrd': null },
  'the statuses have a newer format': { '.rrd': files['.rrd'].replace('vm-9.0', 'vm-10.0') },
  'the columns have moved': { '.rrd': 'pve-vm-9.0/110:wiki:stopped:0:1799507745\n' },
  "HA's status is cut off": { 'ha/manager_status': '{"service_status":{' },
}

for (const [title, changes] of Object.entries(unknownForms))
  test(`pvesh is asked if ${title}`, async () => {
    assert.equal(
      (await listGuests(changes)).map(({ vmid }) => vmid),
      [999],
    )
  })

test.run()
