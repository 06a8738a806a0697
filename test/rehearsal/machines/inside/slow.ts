/** A program for `runTwinProgram`. Deploys slow actions to one host, then slows the host down. Prints each run as JSON. */
import type { DeployEvent } from '../../../../scripts/lib/hosts/event.ts'
import { deployRehearsalBaseline } from '../../../../scripts/lib/rehearsal/rehearsal-context.ts'
import { actionTakes, withMaxSeconds, withNodeFactor } from '../../../deployment/slow/slow-lab.ts'
import type { LabEdit } from '../../edited-lab.ts'
import { openTestTwin } from './test-twin.ts'

interface SlowRun {
  readonly exit: number | null
  readonly what: string
  readonly timers: readonly string[]
  /** The durations of the actions that ran to their end. */
  readonly finished: string
  /** The callers that began a rollback. */
  readonly rollbacks: string
}

export type SlowRuns = typeof runs

const { context, changed, sideOf, base } = await openTestTwin()
await context.twin.startNodes(context.nodes)
await deployRehearsalBaseline(context)
const shell = async (script: string): Promise<string> =>
  (await context.twin.machine('n1').exec(['sh', '-c', script])).stdout.trim()
const generations = '/var/lib/quorate/generations'
const forgetActions = ': >/var/rebuilt'
await shell(forgetActions)

const runs = {
  withoutMaxSeconds: await deploy([actionTakes(64)]),
  withMaxSeconds: await deploy([actionTakes(64), withMaxSeconds(70)]),
  rolledBackByDeployer: await deploy([actionTakes(0, 1), withMaxSeconds(70)]),
  duringRollbackByTimer: await leaveRollbackToTimer().then(() => deploy([actionTakes(64), withMaxSeconds(70)])),
  slowArming: await slowDownSystemd().then(() => deploy([actionTakes(14)])),
  slowLogin: await waitForPendingStep()
    .then(stallSshd)
    .then(() => deploy([actionTakes(14)])),
  withFactor: await stallSshd().then(() => deploy([actionTakes(14), withNodeFactor(4)])),
}
process.stdout.write(JSON.stringify(runs), () => process.exit(0))

async function start(edits: readonly LabEdit[], onEvent: (event: DeployEvent) => void) {
  return context.deploy(sideOf(await changed(edits)), { previous: base, adopt: false, without: [] }, (event) => {
    context.reportEvent(event)
    onEvent(event)
  })
}

async function deploy(edits: readonly LabEdit[]): Promise<SlowRun> {
  // A successful run deletes old journals, so these are read through links.
  const linkJournals = `mkdir -p /var/journals; cd ${generations}; for g in *; do [ -e /var/journals/$g ] || { ln $g/journal /var/journals/$g && echo /var/journals/$g; }; done | xargs`
  const pending = await shell(linkJournals)
  const timers: string[] = []
  const run = await start(edits, (event) => {
    if (event.kind === 'phase' && event.phase === 'armed') timers.push(event.detail)
  })
  const outcome = await run.outcome
  const rollbacks = await shell(
    `sed -n 's/^reverting by //p' /dev/null ${pending} ${await shell(linkJournals)} | xargs`,
  )
  const finished = await shell(`xargs </var/rebuilt; ${forgetActions}`)
  return { exit: outcome?.exit ?? null, what: outcome?.failure?.what ?? '', timers, finished, rollbacks }
}

/** Kills the deployer during a step, and returns when the timer has begun to roll the step back. */
async function leaveRollbackToTimer(): Promise<void> {
  const run = await start([actionTakes(1), withMaxSeconds(70)], (event) => {
    if (event.kind === 'phase' && event.phase === 'activated') run.kill()
  })
  await run.outcome
  for (let second = 0; second < 120; second += 1)
    if ((await shell(`sleep 1; ls ${generations}/*/reverting`)) !== '') return
}

async function waitForPendingStep(): Promise<void> {
  for (let second = 0; second < 120; second += 1)
    if ((await shell(`sleep 1; cd ${generations}; ls */staged */armed */reverting`)) === '') return
}

/** The boot guard is outdated, so arming reloads systemd, which takes longer than that call may. */
async function slowDownSystemd(): Promise<void> {
  const wrapper = '[ "$1" != daemon-reload ] || sleep 33; exec /usr/bin/systemctl "$@"'
  await shell(
    `cd /usr/local/sbin; printf '%s\\n' '#!/bin/sh' '${wrapper}' >systemctl; chmod 755 systemctl; echo >>/var/lib/quorate/host.sh`,
  )
}

/** The kernel still accepts connections, but sshd answers only after longer than a login may take. */
async function stallSshd(): Promise<void> {
  const signal = 'systemctl kill --kill-whom=main ssh.service --signal'
  await shell(
    `systemctl stop resume-sshd.timer; ${signal} STOP; systemd-run --collect --unit resume-sshd --on-active=40 --timer-property=AccuracySec=1s ${signal} CONT`,
  )
}
