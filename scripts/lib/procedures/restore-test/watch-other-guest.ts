/** Checks a restored guest with `os: other` from outside. No command is run in it, and its console is left alone. */
import { failed } from '../../failure.ts'
import { listClusterGuests } from '../../proxmox/guests.ts'
import type { TestGuest } from './test-guest.ts'
import { whileWaiting } from '../../waits.ts'
import type { HostCommands } from '../../hosts/hosts.ts'
import { waitUntilClear } from '../../hosts/wait-until-clear.ts'

const runSeconds = 30
/** The cluster's status of a guest lags, especially on a busy node. */
const statusSeconds = 60

/** Throws a FailureError unless the guest is still running some time after its start. */
export async function requireRestoredGuestKeepsRunning(
  hosts: HostCommands,
  { node, vmid }: TestGuest,
  name: string,
): Promise<void> {
  await whileWaiting('condition', `the restored ${name} to run for ${runSeconds} s`, () =>
    hosts.clock.sleep(runSeconds * 1000),
  )
  const findProblem = async () => {
    const guest = (await listClusterGuests(hosts.commands, node)).find((each) => each.vmid === vmid)
    if (guest?.runState !== undefined) return `QEMU halted guest ${vmid} after its start (${guest.runState})`
    return guest?.isRunning === true ? null : `guest ${vmid} stopped after its start`
  }
  const what = await waitUntilClear(hosts, 'a check to pass', statusSeconds, findProblem, [node])
  if (what === null) return
  const where = `the guest restored from the backup of ${name}`
  const next = 'check that the original guest can boot, and that the backup includes its first disk'
  throw failed('restore-unhealthy', where, { what, now: 'the restored guest was removed', next })
}
