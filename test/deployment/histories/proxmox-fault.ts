/** Makes one call of a Proxmox VE program fail or take long on simulated hosts. */
import { existsSync, mkdirSync, readFileSync, renameSync, rmSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { setTimeout as wall } from 'node:timers/promises'
import type { SimulatedLab } from '../../../scripts/lib/simulator/lab.ts'
import wrapper from './proxmox-fault.sh'

export type ProxmoxFault = { readonly among: 'any' | 'changing'; readonly nth: number } & (
  { readonly how: 'fails' | 'keeps-failing' | 'fails-afterwards' } | { readonly how: 'slow'; readonly seconds: number }
)

const sharedPath = (hosts: SimulatedLab, path: string) => join(hosts.folder('pve1'), '../.lab', path)

export function installProxmoxFaultSwitch(hosts: SimulatedLab): void {
  for (const name of ['pct', 'qm', 'pvesh', 'vzdump']) {
    const program = sharedPath(hosts, `bin/${name}`)
    renameSync(program, `${program}.real`)
    writeFileSync(program, wrapper.text, { mode: 0o755 })
  }
}

/** Returns the function that ends the fault, and says whether it has hit a call. */
export function startProxmoxFault(hosts: SimulatedLab, fault: ProxmoxFault): () => Promise<boolean> {
  const folder = sharedPath(hosts, 'fault')
  rmSync(folder, { recursive: true, force: true })
  mkdirSync(folder)
  writeFileSync(join(folder, 'plan'), `${fault.among} ${fault.nth} ${fault.how}\n`)
  const delay = fault.how === 'slow' ? delayCall(hosts, folder, fault.seconds) : null
  return async () => {
    rmSync(join(folder, 'plan'))
    await delay
    return existsSync(join(folder, 'hit'))
  }
}

/** timeout(1) counts real time, so it gets its signal from here if its limit passes in simulated time. */
async function delayCall({ clock }: SimulatedLab, folder: string, seconds: number): Promise<void> {
  const readParent = () => Number.parseInt(readIfExists(join(folder, 'hit')), 10)
  while (Number.isNaN(readParent())) {
    if (!existsSync(join(folder, 'plan'))) return
    await wall(20)
  }
  const readLimit = () => /^timeout\0(?:-k\0\d+\0)?(\d+)\0/.exec(readIfExists(`/proc/${readParent()}/cmdline`))?.[1]
  const limit = Number(readLimit() ?? Infinity)
  await clock.sleepDespiteWork(Math.min(seconds, limit) * 1000)
  if (limit < seconds && readLimit() !== undefined) process.kill(readParent(), 'SIGALRM')
  else writeFileSync(join(folder, 'release'), '')
}

function readIfExists(path: string): string {
  return existsSync(path) ? readFileSync(path, 'utf8') : ''
}
