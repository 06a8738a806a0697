/** Room for the machines' systemd, which watches files: Linux counts that over all machines of one kernel. */
import { readFile, writeFile } from 'node:fs/promises'

/** How many files root's processes may watch through, of all machines together (inotify(7)). */
const limitFile = '/proc/sys/fs/inotify/max_user_instances'

/**
 * systemd and what it starts take seven in each machine, so Linux' own limit of 128 is used up by 18 machines, and in the next one nothing starts.
 * Several rehearsals run side by side.
 */
const enough = 1024

/** Raises the limit where it is lower, until the next boot; says so, or null where there was room. */
export async function makeRoom(file = limitFile): Promise<string | null> {
  const limit = Number(await readFile(file, 'utf8').catch(() => 'NaN'))
  if (!(limit < enough)) return null
  const raised = await writeFile(file, String(enough)).then(
    () => true,
    () => false,
  )
  return raised
    ? `fs.inotify.max_user_instances was ${limit} and is ${enough} until this machine boots again: the machines of several rehearsals need it`
    : `fs.inotify.max_user_instances is ${limit} and cannot be raised: with more than ${Math.floor(limit / 7)} machines at a time nothing starts in some`
}
