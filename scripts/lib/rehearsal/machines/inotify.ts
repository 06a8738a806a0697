/**
 * Ensures enough inotify instances for systemd in every machine, because Linux counts them across all machines on one
 * kernel.
 */
import { readFile, writeFile } from 'node:fs/promises'

/** The limit on root's inotify instances, for all machines together (inotify(7)). */
const limitFile = '/proc/sys/fs/inotify/max_user_instances'

/**
 * Each machine uses seven instances, so 18 machines exhaust the default limit of 128 and nothing starts in the next
 * one. Several rehearsals may also run in parallel.
 */
const minInstances = 1024

/**
 * Raises the limit until the next boot if it is too low. Returns a message for the user, or null if the limit was high
 * enough.
 */
export async function raiseInotifyLimit(file = limitFile): Promise<string | null> {
  const limit = Number(await readFile(file, 'utf8').catch(() => 'NaN'))
  if (!(limit < minInstances)) return null
  const raised = await writeFile(file, String(minInstances)).then(
    () => true,
    () => false,
  )
  return raised
    ? `raised fs.inotify.max_user_instances from ${limit} to ${minInstances} until the next reboot, because parallel rehearsals need a higher limit`
    : `fs.inotify.max_user_instances is ${limit} and cannot be raised, so services may fail to start if more than ${Math.floor(limit / 7)} rehearsal hosts run at once`
}
