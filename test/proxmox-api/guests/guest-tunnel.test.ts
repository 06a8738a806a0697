/** How the deployer dials a guest that its node cannot simply connect to, against a test double of that node. */
import { spawnSync } from 'node:child_process'
import { PassThrough } from 'node:stream'
import { test } from 'uvu'
import * as assert from 'uvu/assert'
import type { SshRoute } from '../../../scripts/lib/bundle/rendering.ts'
import script from '../../../scripts/lib/ssh/guest-tunnel.sh'
import { createGuestDialer } from '../../../scripts/lib/ssh/guest-access.ts'
import { FailureError } from '../../../scripts/lib/failure.ts'
import type { SshConnection } from '../../../scripts/lib/ssh/connection.ts'

/** Returns what the node was asked to connect to, or the failure. `reply` is the node's report on the guest. */
async function dial(indirect: NonNullable<SshRoute['indirect']>, reply: string, address: string) {
  const calls: string[] = []
  const open = (call: string) => {
    calls.push(call)
    return Promise.resolve(new PassThrough())
  }
  const connection = {
    endpoint: { user: 'root' },
    exec: () => Promise.resolve({ exit: 0, stdout: reply, stderr: '' }),
    forward: (to: string) => open(to),
    openSshStream: (_: string, text: string) => open(text.trim().split('\n').at(-1) ?? ''),
  } as unknown as SshConnection
  const route = { addresses: [address], port: 22, user: 'root', via: ['pve1'], indirect }
  try {
    const dialer = await createGuestDialer('camera', route, { name: 'pve1', connection })
    await dialer(address, 22)
    return { calls }
  } catch (error) {
    if (!(error instanceof FailureError)) throw error
    return { calls, error }
  }
}

const container = { through: 'namespace', vmid: 110 } as const
const vm = { through: 'agent', vmid: 110 } as const

test('a container is dialled in its network namespace, at loopback if its address is unknown', async () => {
  assert.equal(await dial(container, 'local\n', 'fd00::5'), { calls: ["connect_in_container 110 'TCP6:[fd00::5]' 22"] })
  assert.equal(await dial(container, 'local\n', '240.0.0.110'), {
    calls: ["connect_in_container 110 'TCP4:127.0.0.1' 22"],
  })
})

test('if the guest is on another node, the error names the node that was asked, so that the next one is tried', async () => {
  const { error } = await dial(container, 'elsewhere pve2\n', '10.20.0.5')
  assert.equal([error?.failure.code, error?.host], ['guest-unreachable', 'pve1'])
})

test('a VM is dialled at the address that its node reports, and fails without one', async () => {
  assert.equal(await dial(vm, 'local\naddress 192.0.2.77\n', '240.0.0.110'), { calls: ['192.0.2.77'] })
  const { calls, error } = await dial(vm, 'local\n\n', '240.0.0.110')
  assert.equal([calls, error?.failure.code], [[], 'host-unreachable'])
})

test("only the IPv4 addresses of the VM's own NICs are taken from its agent", () => {
  const nic = (mac: string, ...ips: string[]) => ({
    'hardware-address': mac,
    'ip-addresses': ips.map((ip) => ({ 'ip-address': ip })),
  })
  const reply = [nic('02:42:00:00:00:01', '172.17.0.1'), nic('bc:24:11:00:00:05', 'fe80::1', '192.0.2.77')]
  const call = `macs='bc:24:11:00:00:05 '; echo '${JSON.stringify(reply)}' | list_agent_addresses | select_by_mac`
  const { stdout } = spawnSync('sh', ['-s'], { input: `${script.text}\n${call}\n`, encoding: 'utf8' })
  assert.is(stdout, 'address 192.0.2.77\n')
})

test('a VM without a gateway is dialled at the link-local address derived from its MAC address', async () => {
  assert.equal(await dial({ through: 'link', vmid: 110 }, 'local\n', '10.20.0.5'), {
    calls: ["connect_on_link 110 '10.20.0.5' 22"],
  })
  const input = `${script.text}\nprint_link_local_address BC:24:11:0A:00:05\n`
  assert.is(spawnSync('sh', ['-s'], { input, encoding: 'utf8' }).stdout, 'fe80::be24:11ff:fe0A:0005\n')
})

test.run()
