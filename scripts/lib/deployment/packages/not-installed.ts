/** Why packages are not there, with what apt said, and what a person can do about it. */
import { FailureError } from '../../failure.ts'
import type { FailureCode } from '../../failure-codes.ts'
import { clipped } from '../host/clip.ts'
import { describeSourceErrors } from './source-errors.ts'

/** packages.sh prints this, and goes on with the lists that it has. */
const updateFailed = 'W: some package lists could not be updated'

/** `objection`: what would happen, as "would remove exim4". */
export function refused(host: string, wanted: readonly string[], objection: string): FailureError {
  const what = `${host} lacks ${wanted.join(', ')}, and installing ${wanted.length === 1 ? 'it' : 'them'} ${objection}`
  return failure(
    'package-plan-refused',
    host,
    what,
    'nothing was installed there',
    `look at that yourself: ${command(host, wanted)}`,
  )
}

/** `log`: what apt printed. Its exit code is 100 whatever it was. */
export function notInstalled(host: string, wanted: readonly string[], log: readonly string[]): FailureError {
  const errors = log.filter((line) => /^(?:E|Err|dpkg): ?/.test(line))
  const said = clipped([...new Set(errors)].slice(-3).join(' | '), 600)
  const names = wanted.join(', ') || 'what an earlier run began'
  const now = 'what was begun there is finished by the next deployment'
  const sources = log.includes(updateFailed)
    ? describeSourceErrors(log.slice(0, log.indexOf(updateFailed)).join('\n'))
    : null
  if (sources !== null) {
    const what = `${names} cannot be installed on ${host}, where "apt-get update" failed: ${sources.what}; ${clipped(errors.at(-1) ?? '', 200)}`
    return failure('package-sources-failed', host, what, now, sources.next)
  }
  return failure(
    'package-install-failed',
    host,
    `${names} cannot be installed on ${host}: ${said === '' ? 'it was broken off' : said}`,
    now,
    wayOut(host, wanted, said),
  )
}

/** apt calls it installed. */
export function notBrought(host: string, lacked: readonly string[]): FailureError {
  const names = lacked.join(' ')
  const what = `${lacked.join(', ')} ${lacked.length === 1 ? 'is' : 'are'} installed on ${host}, without the program that the lab needs of ${lacked.length === 1 ? 'it' : 'them'}`
  return failure(
    'prerequisite-missing',
    host,
    what,
    'nothing more was done there',
    `on ${host}: apt-get install --reinstall ${names}`,
  )
}

function wayOut(host: string, wanted: readonly string[], said: string): string {
  if (/Could not get lock|lock was locked|lock is locked/.test(said))
    return `wait until the other installation on ${host} is over`
  if (/Failed to fetch|Could not resolve|Could not connect|Temporary failure/.test(said))
    return `see that ${host} reaches its sources of packages`
  if (/Unable to locate package|has no installation candidate/.test(said))
    return `see that /etc/apt on ${host} names a source that has it`
  if (/No space left|enough free space/.test(said)) return `free some space on ${host}`
  return wanted.length === 0 ? `on ${host}: dpkg --configure -a` : `see what it says: ${command(host, wanted)}`
}

function command(host: string, wanted: readonly string[]): string {
  return `on ${host}: apt-get install ${wanted.join(' ')}`
}

function failure(code: FailureCode, host: string, what: string, there: string, next: string): FailureError {
  const now = `${there}; no file of the lab was changed on any host`
  return new FailureError({ code, what, where: host, now, next: `${next}; then deploy again` }, 4)
}
