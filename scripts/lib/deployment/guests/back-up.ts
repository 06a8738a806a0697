/** A backup of a guest, now, before something is done to it that cannot be taken back. */
import { FailureError } from '../../failure.ts'
import { printed, type Commands } from '../host/commands.ts'
import { apiRows, bandwidthLimit, liveGuests, textOf, type Row } from '../cluster/api.ts'

/** It goes where the guest's regular ones go, and displaces none of them. `node`: any of its cluster. */
export async function backUp(commands: Commands, node: string, vmid: number): Promise<void> {
  const guest = (await liveGuests(commands, node)).find((each) => each.vmid === vmid)
  const job = (await apiRows(commands, node, '/cluster/backup')).find((each) => covers(each, String(vmid)))
  if (guest === undefined || job === undefined) {
    const what = `no backup job says where a backup of guest ${vmid} goes`
    const next = "deploy  backup: daily  in the guest's file first, or do without --backup-first"
    throw new FailureError({ code: 'backup-job-missing', what, where: node, now: 'the guest was not changed', next }, 4)
  }
  const how = ['--storage', textOf(job['storage']) || 'local', '--mode', 'snapshot', '--remove', '0']
  const words = ['vzdump', String(vmid), ...how, ...(await bandwidthLimit(commands, node))]
  const log = printed(guest.node, `the backup of guest ${vmid}`, await commands.run(guest.node, words))
  // vzdump passes over a guest that has just moved, and ends with 0.
  if (!log.includes(`Finished Backup of VM ${vmid} `))
    printed(guest.node, `the backup of guest ${vmid}`, { exit: 1, stdout: 'vzdump did not make one', stderr: '' })
}

function covers({ vmid, all, exclude }: Row, id: string): boolean {
  const isIn = (list: unknown) => textOf(list).split(',').includes(id)
  return Number(all) === 1 ? !isIn(exclude) : isIn(vmid)
}
