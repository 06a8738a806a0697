/** Describes the services that a rollout interrupts, and those that it stops for good. Pure. */
import { defineEffect, type LabEffect } from '../../../renderers/renderer.ts'
import { unique } from '../../../renderers/shared/collections.ts'
import type { HostWrite, Step } from '../rollout/rollout.ts'
import { extractHostFromMemberId } from '../rollout/safety/interruption.ts'

const interrupted = defineEffect('service-interrupted', 'info', 'Interrupts', 'service')
const stopped = defineEffect('service-stopped', 'notice', 'Stops', 'service')

interface DownMember {
  readonly service: string
  readonly host: string
  readonly maxSeconds: number
  /** The write that removes the service from the host, if it does not come back. */
  readonly removal: HostWrite | undefined
}

/** One effect per service, with its longest interruption. Services on a rebooting guest are covered by the reboot. */
export function describeInterruptions(
  steps: readonly Step[],
  formatHosts: (hosts: readonly string[]) => string,
): readonly LabEffect[] {
  const effects: LabEffect[] = []
  for (const [service, members] of Map.groupBy(steps.flatMap(listDownMembers), (member) => member.service)) {
    const removed = members.filter(({ removal }) => removal !== undefined)
    const stopping = unique(removed.filter(({ removal }) => stopsService(removal!)).map(({ host }) => host))
    if (stopping.length > 0)
      effects.push(stopped(service, `${service} stops on ${formatHosts(stopping)}, and is not started again.`))

    const returning = members.filter(({ host }) => !removed.some((member) => member.host === host))
    if (returning.length === 0) continue
    const seconds = returning.reduce((longest, { maxSeconds }) => Math.max(longest, maxSeconds), 1)
    const hosts = unique(returning.map(({ host }) => host))
    const where = `${hosts.length > 1 ? 'each of ' : ''}${formatHosts(hosts)}`
    effects.push(interrupted(service, `${service} is interrupted for up to ${seconds} s on ${where}.`, seconds))
  }
  return effects
}

function listDownMembers(step: Step): readonly DownMember[] {
  const { interrupts, maxSeconds, writes, restarts = [], dependants = [] } = step
  if (maxSeconds === 0) return []

  return interrupts.flatMap((id) => {
    const host = extractHostFromMemberId(id)
    if (host === '' || id.includes(':') || id.startsWith('guest.')) return []
    if (restarts.includes(host) || dependants.includes(host)) return []

    const service = id.slice(0, -host.length - 1)
    const isOwn = service === step.part || service.startsWith(`${step.part}.`)
    const removal = writes.find((write) => isOwn && write.host === host && removesPart(write))
    return { service, host, maxSeconds, removal }
  })
}

/** A unit that serves other files too is restarted without those of the part. */
function removesPart({ changes, acts }: HostWrite): boolean {
  const isStarted = acts.some((act) => 'unit' in act && ['start', 'restart', 'reload'].includes(act.do))
  return !isStarted && changes.length > 0 && changes.every(({ kind }) => kind === 'removed')
}

/** Applications and the units of items have effects of their own, and nothing is known of a command. */
function stopsService({ acts, unusedUnits }: HostWrite): boolean {
  return unusedUnits === undefined && acts.some((act) => 'unit' in act && act.do === 'stop')
}
