/** A command that changes a guest gets more time than a probe, and is never repeated. */
import { test } from 'uvu'
import * as assert from 'uvu/assert'
import {
  installGuestAgent,
  disableSshSocket,
  disableHostKeyRegeneration,
  saveVmHostKeys,
} from '../../../scripts/lib/proxmox/guests/prepare-system.ts'
import { restartFailedGuestUnits } from '../../../scripts/lib/engine/step/changed-guests.ts'
import { askReply, createScriptedHosts, probeReply } from '../../deployment/scripted-hosts.ts'

type Hosts = ReturnType<typeof createScriptedHosts>

const newEndpoints = [{ address: '192.0.2.110', port: 22, user: 'root' }]
const changes: Readonly<Record<string, (hosts: Hosts) => Promise<unknown>>> = {
  'turning off ssh.socket': ({ session }) => disableSshSocket(session, 'n1'),
  'keeping the host keys': ({ session }) => disableHostKeyRegeneration(session, 'n1'),
  'saving the host keys': ({ session }) => saveVmHostKeys(session, 'n2', { node: 'n1', vmid: 110 }),
  'installing the guest agent': (hosts) => installGuestAgent(hosts, 'n1'),
  'restarting failed units': ({ session }) =>
    restartFailedGuestUnits(session, { host: 'n1', vmid: 110, newEndpoints, units: ['web.service'] }),
}

for (const [name, change] of Object.entries(changes))
  test(`${name} gets 90 s times the timeout factor, and runs once`, async () => {
    const limits: (string | undefined)[] = []
    const hosts = createScriptedHosts({
      probe: probeReply({ stdout: 'ssh-ed25519 AAAA' }),
      ask: ({ words }) => (limits.push(words[0]), askReply({ exit: 124 })),
    })
    const session = { ...hosts.session, timeoutFactors: { lab: 1, hosts: { n1: 2 } } }
    await Promise.allSettled([change({ ...hosts, session })])
    assert.equal(limits, ['180'])
  })

test.run()
