/** Times quorate's commands against one call of pvesh over SSH, and counts the programs of Proxmox VE that they start. */
import { readFileSync } from 'node:fs'
import { join } from 'node:path'
import { pathToFileURL } from 'node:url'
import { runProcessOrThrow } from '../../../scripts/lib/rehearsal/run-process.ts'
import { repositoryRoot } from '../../conventions/source-tree.ts'
import { createScratchFolder, writeLab, type ProxmoxNodes } from './nodes.ts'
import { printProgress } from './sequential-suite.ts'
import type { LabUser } from './user.ts'

export interface CommandTimer {
  /** Alternates `run` with the baseline, and keeps the medians. The user has `checkout` meanwhile. */
  measure(title: string, checkout: string, rounds: number, run: () => Promise<unknown>): Promise<void>
  print(): void
}

/** The nodes' own health check also starts these programs. */
const countStartsScript = `for name in ha-manager pct pvecm pvesh pvesm pvesr pveum qm; do
  printf '#!/bin/sh\\ngrep -q quorate-health /proc/self/cgroup || echo %s "$1 $2" >>/run/starts\\nexec %s "$@"\\n' $name "$(command -v $name)" >/usr/local/sbin/$name
  chmod 755 /usr/local/sbin/$name
done`

/** Proxmox VE makes these calls itself, whenever a replication is due. */
const replicationCall = /^(?:pvesm (?:import|export)|pvesr (?:prepare|finalize)-local-job)/

const median = (values: readonly number[]) => values.toSorted((a, b) => a - b)[Math.floor(values.length / 2)] ?? NaN

async function measureSeconds(run: () => Promise<unknown>): Promise<number> {
  const began = performance.now()
  await run()
  return (performance.now() - began) / 1000
}

/** Lays out a checkout's build as in an installed package, whose launcher does not look for changed sources. */
async function installCheckout(checkout: string): Promise<string> {
  const { freshBuild } = await import(pathToFileURL(join(checkout, 'scripts/build/build.js')).href)
  const folder = await createScratchFolder('installed')
  writeLab(folder, {
    'package.json': '{ "type": "module" }',
    'dist/quorate.js': `export * from ${JSON.stringify(await freshBuild())}`,
    'scripts/launcher.js': readFileSync(join(checkout, 'scripts/launcher.js'), 'utf8'),
  })
  return folder
}

export async function createCommandTimer(nodes: ProxmoxNodes, user: LabUser): Promise<CommandTimer> {
  const onAll = (script: string) => Promise.all(nodes.names.map((node) => nodes.sh(node, script)))
  await onAll(countStartsScript)

  const folder = await createScratchFolder('ssh')
  writeLab(folder, { known: nodes.twin.knownHosts })
  const login = ['-i', join(user.lab, '../../identity'), '-o', `UserKnownHostsFile=${join(folder, 'known')}`]
  const ssh = ['ssh', ...login, '-o', 'StrictHostKeyChecking=accept-new', 'root@192.0.2.11']
  const rows: string[] = []

  return {
    async measure(title, checkout, rounds, run) {
      const [baselines, times]: number[][] = [[], []]
      user.useCheckout(await installCheckout(checkout))
      for (let round = 0; round < rounds; round += 1) {
        baselines!.push(await measureSeconds(() => runProcessOrThrow([...ssh, 'pvesh get /cluster/resources'])))
        await onAll(': >/run/starts')
        times!.push(await measureSeconds(run))
      }
      const logged = (await onAll('cat /run/starts')).join('\n').match(/^.+/gm) ?? []
      const starts = logged.filter((line) => !replicationCall.test(line))
      user.useCheckout(repositoryRoot)

      const [time, baseline] = [median(times!), median(baselines!)]
      const figures = `${time.toFixed(1)} s, ${(time / baseline).toFixed(1)} × ${baseline.toFixed(1)} s, ${starts.length} starts`
      rows.push(`${title}${checkout === repositoryRoot ? '' : ' (compared version)'}: ${figures}`)
      printProgress(`${rows.at(-1)}\n  ${[...new Set(starts)].join('\n  ')}`)
    },
    print: () => void process.stdout.write(`\n${rows.join('\n')}\n`),
  }
}
