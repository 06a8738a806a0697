/** Generates labs in which many guests on a few nodes get the same change, and checks the rules for their batches. */
import type { RolloutLayer } from '../../../renderers/renderer.ts'
import { type GroupSketch, type PartSketch, sketchRendering, withGuests } from '../sketch.ts'
import { seededDice } from './dice.ts'
import type { SimulatorFacts } from './facts.ts'
import type { PlannerCase } from './lab-case.ts'
import type { SimulatedRun, SimulatedStep } from './run.ts'

export function randomGuestCase(seed: number): PlannerCase {
  const dice = seededDice(seed)
  const nodes = Array.from({ length: dice.pick([1, 3, 5]) }, (_, index) => `pve${index + 1}`)
  const guests = Array.from({ length: 4 + dice.below(8) }, (_, index) => ({
    name: `g${String.fromCodePoint(97 + index)}`,
    vmid: 100 + index,
    node: dice.pick(nodes),
    tool: 'pct' as const,
    addresses: [],
    ...(index > 0 && dice.chance(1, 8) && { after: ['ga'] }),
  }))
  const group = (id: string, share: number): GroupSketch => {
    const members = guests
      .filter(() => dice.chance(share, 4))
      .map(({ name }) => ({ id: `${id}@${name}`, needs: [[`net:lan@${name}`]] }))
    if (dice.chance(1, 6)) return { id, kind: 'quorum', minimum: Math.floor(members.length / 2) + 1, members }
    return { id, minimum: dice.below(Math.max(1, members.length - 1)), members }
  }
  const services = [group('web', 3), group('db', 2)]
  const voters = nodes.map((node) => ({ id: `vote@${node}` }))
  const cluster: GroupSketch = { id: 'vote', kind: 'quorum', minimum: (nodes.length + 1) / 2, members: voters }
  const attachments = guests.map(({ name, node }): GroupSketch => {
    const member = { id: `guest.lan@${name}`, needs: [[`net:lan@${node}`]], provides: [`net:lan@${name}`] }
    return { id: `guest@${name}`, minimum: 0, members: [member] }
  })
  const changed = ['web', 'db', 'tune'].filter(() => dice.chance(2, 3))
  const interrupts = dice.chance(2, 3)
  const layers = { web: dice.pick<RolloutLayer>([1, 3, 4]), db: dice.pick<RolloutLayer>([2, 5]), tune: 5 } as const
  const odd = dice.pick([...guests.map(({ name }) => name), 'none'])
  const antiAffinity = { pair: [100 + dice.below(4), 100 + dice.below(guests.length)] }
  const side = (version: string) => {
    const part = (name: keyof typeof layers, host: string, down: readonly string[]): PartSketch => {
      const text = changed.includes(name) ? `${version}${host === odd ? ' odd' : ''}` : 'same'
      const effect = { acts: [{ unit: `${name}.service`, do: 'restart' as const }], interrupts: down }
      return { host, part: name, layer: layers[name], files: text, settings: { text }, effect }
    }
    const parts = [
      ...services.flatMap(({ id, members }) =>
        members.map((member) => part(id as 'web', member.id.split('@')[1]!, interrupts ? [member.id] : [])),
      ),
      ...[...nodes, ...guests.map(({ name }) => name)].map((host) => part('tune', host, [])),
    ]
    return withGuests(sketchRendering(parts, [cluster, ...services, ...attachments]), {
      guestOrder: guests,
      antiAffinity,
    })
  }
  return { before: side('old'), after: side('new'), last: nodes, lost: [], acceptOutage: [] }
}

/** Returns one sentence for each rule that a wave breaks. */
export function findBatchErrors(facts: SimulatorFacts, run: SimulatedRun): readonly string[] {
  return run.waves.flatMap((wave, index) =>
    [
      ...['web', 'db', 'tune'].flatMap((part) =>
        findRelatedGuests(
          facts,
          wave.filter(({ job }) => job.part === part),
        ),
      ),
      ...findGroupsAtStake(facts, wave),
      ...wave.flatMap((simulated) => checkCanary(facts, simulated)),
    ].map((error) => `wave ${index + 1}: ${error}`),
  )
}

function findRelatedGuests({ after }: SimulatorFacts, steps: readonly SimulatedStep[]): readonly string[] {
  const changing = (after.guestOrder ?? []).filter(({ name }) => steps.some(({ job }) => job.hosts.includes(name)))
  const apart = Object.values(after.antiAffinity ?? {})
  return changing.flatMap((a) =>
    changing
      .filter((b) => a !== b)
      .filter(
        (b) => a.after?.includes(b.name) === true || apart.some((ids) => ids.includes(a.vmid) && ids.includes(b.vmid)),
      )
      .map((b) => `${a.name} and ${b.name} change together`),
  )
}

/** Lets every step of the wave fail as badly as its layer allows, and then each host too. */
function findGroupsAtStake(facts: SimulatorFacts, wave: readonly SimulatedStep[]): readonly string[] {
  const damage = ({ job }: SimulatedStep) => (job.layer < 4 ? job.own : job.hosts.flatMap((host) => facts.loss(host)))
  return facts.groups.flatMap(({ id, kind, before, ids }) => {
    const minimum = before?.minimum ?? 0
    const steps = wave.filter((simulated) => [...facts.fall(damage(simulated))].some((down) => ids.has(down)))
    if (minimum === 0 || steps.length < 2) return []
    const left = (failed: readonly SimulatedStep[], host?: string) => {
      const down = facts.fall([...failed.flatMap(damage), ...(host === undefined ? [] : facts.loss(host))])
      return [...ids].filter((member) => !down.has(member)).length
    }
    const hasSpare = (failed: readonly SimulatedStep[]) => facts.hosts.every((host) => left(failed, host) >= minimum)
    return [
      ...(kind === 'quorum' ? [`${steps.length} voters of ${id} change together`] : []),
      ...(left(steps) > minimum ? [] : [`${id} would have ${left(steps)} members, and needs ${minimum} and a spare`]),
      ...(!hasSpare(steps) && steps.some((step) => hasSpare([step]))
        ? [`${id} no longer survives a host's failure`]
        : []),
    ]
  })
}

/** A step that shares a group with others of its wave must follow the same change on another guest. */
function checkCanary({ after }: SimulatorFacts, { step, job, done }: SimulatedStep): readonly string[] {
  if (step.beside === undefined) return []
  const text = (host = '') => after.hosts[host]?.parts.find(({ id }) => id === job.part)?.files[0]?.content
  const isCanary = ({ part, hosts: [host = ''] }: typeof job) =>
    part === job.part && after.hosts[host]?.kind === 'guest' && text(host) === text(job.hosts[0])
  return [...done].some(isCanary) ? [] : [`${job.key} is in a batch, but has no canary`]
}
