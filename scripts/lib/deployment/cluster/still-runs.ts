/** A server that is said to be gone, and answers: its corosync may be stopped or cut off, and its guests run. */
import { refusedRun } from '../../failure.ts'
import { lookAt } from '../state/inspect.ts'
import { runOn } from '../host/probe.ts'
import type { Answered } from '../host/probe-fault.ts'
import type { Session } from '../host/session.ts'
import type { Vacancy } from './vacancy.ts'

const shared = '/etc/pve/corosync.conf'

/**
 * Throws a FailureError where a living node still comes to the old server, by the addresses that the cluster has for it. It is told from any other machine by
 * its SSH host key, as Proxmox VE keeps it. `own`: addresses of the new server, which may have been given the old one's key.
 */
export async function refuseRunning(
  session: Session,
  { node, living }: Pick<Vacancy, 'node' | 'living'>,
  own: readonly string[],
): Promise<void> {
  const { texts } = await lookAt(living[0] ?? '', session, [], [shared])
  const addresses = addressesIn(texts[shared] ?? '', node).filter((address) => !own.includes(address))
  const asked = living.map(async (peer) => {
    const answers = await runOn(
      peer,
      session,
      addresses.map((address) => loginTo(node, address)),
    )
    return addresses.flatMap((address, index) => (isThere(answers[index]) ? [{ peer, address }] : []))
  })
  const [first] = (await Promise.all(asked)).flat()
  if (first === undefined) return
  throw refusedRun(
    'node-still-running',
    `the old ${node} still runs: it answers ${first.peer} at ${first.address}, with its own SSH host key`,
    first.address,
    `if it can be saved, start its corosync again (on it: journalctl -u corosync); else switch it off for good, where it is rented or stands, and run again`,
  )
}

/** Of a node, as corosync.conf has them. */
export function addressesIn(text: string, node: string): readonly string[] {
  const nodes = [...text.matchAll(/\bnode\s*\{([^{}]*)\}/g)].map(([, body = '']) =>
    body.split('\n').map((line) => {
      const [, key = '', value = ''] = /^\s*(\w+)\s*:\s*(\S+)\s*$/.exec(line) ?? []
      return { key, value }
    }),
  )
  const own = nodes.find((settings) => settings.some(({ key, value }) => key === 'name' && value === node)) ?? []
  return own.flatMap(({ key, value }) => (/^ring\d_addr$/.test(key) && /^[\w:][\w.:-]*$/.test(value) ? [value] : []))
}

/** As the nodes log in to each other (PVE/SSHInfo.pm), and with the known hosts of older versions. */
function loginTo(node: string, address: string): readonly string[] {
  const known = `/etc/pve/nodes/${node}/ssh_known_hosts /etc/pve/priv/known_hosts`
  const options = ['BatchMode=yes', 'ConnectTimeout=5', 'StrictHostKeyChecking=yes', `HostKeyAlias=${node}`]
  const all = [...options, `UserKnownHostsFile=${known}`, 'GlobalKnownHostsFile=/dev/null']
  return ['ssh', ...all.flatMap((option) => ['-o', option]), `root@${address}`, 'true']
}

/**
 * ssh(1) tries a login only after it has checked the host key. ConnectTimeout ends everything before that, so a command that runs into the probe's time limit
 * (124) has reached a server that is slow to log in, such as one whose /etc/pve hangs.
 */
function isThere(answer: Answered | undefined): boolean {
  return answer !== undefined && ([0, 124].includes(answer.exit) || answer.stderr.includes('Permission denied'))
}
