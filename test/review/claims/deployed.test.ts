/** Reviews and deploys each change of the scenarios, and compares the review's sentences with the simulated hosts. */
import { appendFileSync, copyFileSync, existsSync, mkdirSync } from 'node:fs'
import { test } from 'uvu'
import * as assert from 'uvu/assert'
import type { LabValues } from '../../settings/lab-files.ts'
import { requireValidLabState } from '../../settings/state.ts'
import { isExhaustiveRun } from '../../tools/cases.ts'
import { useAndClose } from '../../tools/closing.ts'
import { applicationFolders } from './application-claims.ts'
import type { DeployedChange } from './claim.ts'
import { startLab, type DeployedLab } from './deployed-lab.ts'
import type { FoundGuest, HostFolders } from './hosts.ts'
import { listVersions, scenarios } from './scenarios.ts'
import { findClaim, listSentences, listStatements } from './sentences.ts'

/** A pattern for titles, to run only those scenarios. */
const only = process.env['QUORATE_SCENARIO']

for (const scenario of scenarios) {
  const { title, setUp, isSample } = scenario
  if (only === undefined ? !isExhaustiveRun && isSample !== true : !new RegExp(only).test(title)) continue

  test(`the review is true for ${title}`, () => {
    const versions = listVersions(scenario)
    return useAndClose(startLab(versions), async (lab) => {
      if (setUp !== undefined) lab.hosts.sh('pve1', setUp)
      await lab.commit(versions[0]!)
      await lab.deploy({ adopt: true })

      const lastSeen = new Map<string, FoundGuest>()
      const wrong: string[] = []
      for (const [index, next] of versions.slice(1).entries())
        wrong.push(...(await findFalseSentences(lab, [versions[index]!, next], lastSeen)))
      if (wrong.length > 0) throw new Error(wrong.join('\n'))
    })
  })
}

async function findFalseSentences(
  lab: DeployedLab,
  [from, to]: readonly [LabValues, LabValues],
  lastSeen: Map<string, FoundGuest>,
): Promise<readonly string[]> {
  useHosts(lab.hosts)
  const old = lab.copyHosts('old')
  for (const guest of old.listGuests()) lastSeen.set(guest.vmid, guest)

  await lab.commit(to)
  const planned = await lab.plan()
  const review = planned.effects.map(({ detail }) => detail).join(' ')
  const printed = await lab.deploy({}, review)
  runReplicationJobs(lab.hosts)
  const now = lab.copyHosts('now')

  let backups: ReturnType<DeployedChange['runBackupJobs']> | undefined
  const runBackupJobs = () => {
    for (const { node, vmid, config } of lab.hosts.listGuests())
      if (config.includes('pending]') && review.includes('at its next start')) lab.hosts.sh(node, `pct reboot ${vmid}`)
    const earlier = lab.hosts.listBackups()
    for (const node of now.pveNodes) lab.hosts.sh(node, 'sim-backup-jobs')
    const hosts = lab.copyHosts('backed-up')
    return { hosts, created: hosts.listBackups().filter((name) => !earlier.includes(name)) }
  }
  const revert = async () => {
    await lab.commit(from)
    await lab.deploy()
    const reverted = lab.copyHosts('reverted')
    await lab.commit(to)
    await lab.deploy()
    return reverted
  }
  const labs = { before: requireValidLabState(from).lab, after: requireValidLabState(to).lab }
  const { secretValue } = lab
  const change = {
    old,
    now,
    labs,
    printed,
    lastSeen,
    secretValue,
    revert,
    runBackupJobs: () => (backups ??= runBackupJobs()),
  }

  const wrong: string[] = []
  for (const effect of listStatements(planned))
    for (const sentence of listSentences(effect)) {
      const claim = findClaim(sentence)
      try {
        assert.ok(claim, 'no claim matches it')
        await claim[1]({ ...change, effect }, ...claim[0].exec(sentence)!.slice(1))
      } catch (error) {
        const { message, details = '' } = error as Error & { details?: string }
        wrong.push(`${sentence}\n  ${message} ${details}`)
      }
    }
  return wrong
}

/** What happens between two deployments: the guests write data, and their jobs run. */
function useHosts(hosts: HostFolders): void {
  const write = (host: string, path: string) =>
    appendFileSync(hosts.path(host, path), `+data of ${path.split('/').at(-2)}`)
  for (const node of hosts.nodes) for (const name of hosts.list(node, 'run/volumes')) write(node, `run/volumes/${name}`)
  mkdirSync(hosts.path('pve1', 'mnt'), { recursive: true })
  write('pve1', 'mnt/rows')
  for (const guest of ['shop', 'wiki'])
    for (const folder of applicationFolders) if (existsSync(hosts.path(guest, folder))) write(guest, `${folder}/rows`)

  runReplicationJobs(hosts)
  for (const node of hosts.pveNodes) hosts.sh(node, 'sim-backup-jobs')
  // A job keeps only one backup of each day.
  const yesterday = Temporal.Now.plainDateISO().subtract({ days: 1 }).toString().replaceAll('-', '_')
  for (const name of hosts.list('pve1', 'run/backups')) {
    const older = name.replace(/\d{4}_\d\d_\d\d-[\d_]+/, `${yesterday}-12_00_00`)
    if (older !== name)
      copyFileSync(hosts.path('pve1', `run/backups/${name}`), hosts.path('pve1', `run/backups/${older}`))
  }
}

function runReplicationJobs(hosts: HostFolders): void {
  for (const [, job, vmid = ''] of hosts.pve('replication.cfg').matchAll(/^local: ((\d+)-\d+)/gm))
    hosts.sh(hosts.findGuest(vmid)!.node, `pvesr run --id ${job}`)
}

test.run()
