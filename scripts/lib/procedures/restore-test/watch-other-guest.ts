/** Checks a restored guest with `os: other` from outside. No command is run in it, and its console is left alone. */
import { failed } from '../../failure.ts'
import { pollUntilNoBlockerRemains } from '../../hosts/wait-until-clear.ts'
import { listClusterGuests } from '../../proxmox/guests.ts'
import type { RestoreTestGuest } from './test-guest.ts'
import { timeoutFactor } from '../../bundle/timeout-factors.ts'
import { whileWaiting } from '../../waits.ts'
import type { HostCommands } from '../../hosts/hosts.ts'

const runSeconds = 30
/** The cluster's status of a guest lags, especially on a busy node. */
const statusSeconds = 60

/** Throws a FailureError unless the guest is still running some time after its start. */
export async function requireRestoredGuestKeepsRunning(
  { commands, clock }: HostCommands,
  { node, vmid }: RestoreTestGuest,
  name: string,
): Promise<void> {
  await whileWaiting('condition', `the restored ${name} to run for ${runSeconds} s`, () =>
    clock.sleep(runSeconds * 1000),
  )
  const what = await pollUntilNoBlockerRemains(clock, statusSeconds * timeoutFactor(commands, node), async () => {
    const guest = (await listClusterGuests(commands, node)).find((each) => each.vmid === vmid)
    if (guest?.runState !== undefined) return `QEMU halted guest ${vmid} after its start (${guest.runState})`
    return guest?.isRunning === true ? null : `guest ${vmid} stopped after its start`
  })
  if (what === null) return
  const where = `the guest restored from the backup of ${name}`
  const next = 'check that the original guest can boot, and that the backup includes its first disk'
  throw failed('restore-unhealthy', where, { what, now: 'the restored guest was removed', next })
}
