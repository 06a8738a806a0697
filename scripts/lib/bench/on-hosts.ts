/** What takes a way to the hosts: a run with nothing to do, and one that changes files, against ssh and sftp alone. */
import type { Outcome } from '../deployment/outcome.ts'
import { stableSeconds } from '../rollout/duration.ts'
import { bareNode, bareSsh, bareUpload } from './floor.ts'
import { filesPerHost } from './lab-sources.ts'
import { compared, type BenchReport } from './report.ts'
import { runProgram } from './run-program.ts'
import { openStage, type BenchStage, type Way } from './stage.ts'
import { interleaved, timed } from './timing.ts'

/** The agent is in no group, so there is one wave, and in it nothing is waited for but that the unit that was told keeps running. */
const soakSeconds = stableSeconds

/** A run with nothing to do is so short that a machine's speed changes from one to the next: of the same program five gave a ratio of 1.25, and fifty 1.57. */
const shortRunsMore = 8

/** Starts the servers, measures, and ends them. `note`: is told what comes next. */
export async function onHosts(
  hosts: number,
  runs: number,
  delay: number,
  note: (text: string) => void,
): Promise<BenchReport['hostsReached']> {
  const stage = await openStage(hosts, delay)
  try {
    await stage.edit(0)
    await deployed(stage, 'straight')
    note(`${hosts} OpenSSH servers on loopback: nothing changed\n`)
    const straight = await bothWays(stage, 'straight', runs, note)
    note(`the same with ${delay} ms added to every message: nothing changed\n`)
    const late = await bothWays(stage, 'delayed', runs, note)
    note('round trips\n')
    return {
      unchanged: straight.unchanged,
      againstNode: straight.againstNode,
      changed: { ...straight.changed, files: filesPerHost, soakSeconds },
      delayed: { ms: delay, unchanged: late.unchanged, changed: late.changed },
      roundTrips: await roundTrips(stage, hosts),
      ansible: null,
    }
  } finally {
    await stage.close()
  }
}

async function bothWays(stage: BenchStage, way: Way, runs: number, note: (text: string) => void) {
  const doors = stage.doors(way)
  const unchanged = await interleaved(
    {
      node: () => bareNode(doors, stage.keys),
      floor: () => bareSsh(doors, stage.keys),
      quorate: () => deployed(stage, way).then(() => {}),
    },
    way === 'straight' ? runs * shortRunsMore : runs,
  )
  const times = { quorate: [] as number[], floor: [] as number[] }
  // The first round fills caches, and is not counted; what is late is late with them or without.
  const first = way === 'straight' ? 0 : 1
  let edition: 0 | 1 = 0
  for (let run = first; run <= runs; run += 1) {
    note(`${filesPerHost} files and a unit on each: ${run === 0 ? 'a first time' : `${run} of ${runs}`}\n`)
    edition = edition === 0 ? 1 : 0
    await stage.edit(edition)
    const begun = performance.now()
    await bareUpload(doors, stage.keys, stage.folder, run)
    const between = performance.now()
    const { steps } = await deployed(stage, way)
    const end = performance.now()
    if (steps === 0) throw new Error('the deployment that was to change files changed none')
    if (run === 0) continue
    times.floor.push(between - begun)
    times.quorate.push(end - between - soakSeconds * 1000)
  }
  if (edition === 1) {
    await stage.edit(0)
    await deployed(stage, way)
  }
  return {
    unchanged: compared(unchanged),
    againstNode: compared({ ...unchanged, floor: unchanged.node }),
    changed: compared({ quorate: timed(times.quorate), floor: timed(times.floor) }),
  }
}

/** Of one host: a run that changes nothing, one that changes its files, and so what the step itself adds. */
async function roundTrips(stage: BenchStage, hosts: number) {
  const counted = async () => {
    const before = stage.trips()
    await deployed(stage, 'delayed')
    return (stage.trips() - before) / hosts
  }
  const unchanged = await counted()
  await stage.edit(1)
  const changed = await counted()
  return { unchanged, changed, step: changed - unchanged }
}

/** A whole run of `quorate deploy --apply` in a process of its own; how many steps it confirmed. */
async function deployed(stage: BenchStage, way: Way): Promise<{ readonly steps: number }> {
  const args = [stage.launcher, 'bench-part', 'deploy', '--lab', stage.lab]
  const said = await runProgram(process.execPath, args, { cwd: stage.folder, stdin: JSON.stringify(stage.reach(way)) })
  const outcome = JSON.parse(said) as Outcome
  return { steps: outcome.steps.length }
}
