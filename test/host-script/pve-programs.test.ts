/** Proxmox VE's programs create folders with the caller's umask, and exit with 0 after a warning. */
import * as assert from 'uvu/assert'
import { runProbeCommands, runReadOnlyHostCommand } from '../../scripts/lib/hosts/client/commands.ts'
import { suiteWithHost } from '../deployment/local-host.ts'
import { rawQuery } from '../deployment/raw-calls.ts'

const test = suiteWithHost("host script: Proxmox VE's programs")

test("queries and Proxmox VE's probes have the usual umask, and other probes keep the private one", async ({
  host,
}) => {
  host.replace('pvesm', 'umask')
  const query = await runReadOnlyHostCommand(host.session, 'host', ['sh', '-c', 'pvesm'])
  const probes = await runProbeCommands(host.session, 'host', [['pvesm'], ['sh', '-c', 'umask']])
  assert.equal(
    [query, ...probes].map(({ stdout }) => stdout.trim()),
    ['0022', '0022', '0077'],
  )
})

test("a task's warnings are reported from anywhere in its log", async ({ host }) => {
  host.replace('systemctl', 'echo inactive; exit 3')
  host.write('/var/lib/quorate/task/words', 'qm\tmigrate\t204\tpve2\n')
  host.write('/var/lib/quorate/task/ended', '1-1 0\n')
  host.write(
    '/var/lib/quorate/task/log',
    `12:00:01 [pve2] WARN: no efidisk\nHEALTH_WARN: no\n${'copying\n'.repeat(9000)}`,
  )
  const { warnings } = await rawQuery(host.session, 'host', 'tasked', ['1-1'], [], 30_000)
  assert.equal(warnings, ['host, VMID 204: WARN: no efidisk'])
})

test.run()
