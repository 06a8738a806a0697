/** The guests that a run makes: each when the first step comes that writes on it, and those without any at the end. */
import pLimit, { type LimitFunction } from 'p-limit'
import type { NewGuest } from '../../../../renderers/renderer.ts'
import { FailureError } from '../../failure.ts'
import { madeFor } from '../../rollout/steps/new-guests.ts'
import type { Step } from '../../rollout/rollout.ts'
import { allOf } from '../all-of.ts'
import { makeGuest, stopGuest } from '../guests/make.ts'
import { isAsked } from '../only.ts'
import { installLacked } from '../packages/install.ts'
import type { Facts } from '../state/facts.ts'
import { refuseUnfit, survey } from '../state/survey.ts'
import type { Course } from '../step/course.ts'
import type { Begun } from './run.ts'

export interface NewGuests {
  /** The course as it is for this step: the guests that it writes on are there. Throws a FailureError where one cannot be made. */
  before(step: Pick<Step, 'writes'>, course: Course): Promise<Course>
  /** Makes those that no step writes on. */
  rest(): Promise<void>
  /** Those that were made for a step and hold nothing after all are stopped. `isEmpty`: whether everything was taken back there. */
  stopEmpty(isEmpty: (host: string) => boolean): Promise<void>
}

export function newGuests(run: Begun, course: Course): NewGuests {
  const unmade = [...course.facts.values()].filter((fact) => fact.unmade === true && isAsked(run, fact.host))
  const wanted = madeFor(course.target.guests ?? {})
  const made = new Map<string, Promise<Facts>>()
  // Proxmox VE unpacks a template at full speed: two at a time would be slower, and guests that run would notice.
  const turns = new Map<string, LimitFunction>()
  const make = (host: string): Promise<Facts> => {
    const guest = placed(course, host)
    const turn = turns.get(guest.node) ?? pLimit(1)
    turns.set(guest.node, turn)
    const facts = made.get(host) ?? turn(() => makeOne(run, course, host, guest))
    made.set(host, facts)
    return facts
  }
  return {
    async before({ writes }, current) {
      const hosts = wanted(writes).filter((host) => unmade.some((fact) => fact.host === host))
      if (hosts.length === 0) return current
      const fresh = await allOf(hosts, async (host) => [host, await make(host)] as const)
      return { ...current, facts: new Map([...current.facts, ...fresh]) }
    },
    async rest() {
      await allOf(unmade, ({ host }) => make(host))
    },
    async stopEmpty(isEmpty) {
      await allOf([...made.keys()].filter(isEmpty), async (host) => {
        // Where it was not made, or cannot be stopped, the next run sees what there is.
        await (made.get(host) as Promise<Facts>).then(() => stopGuest(run, host, placed(course, host))).catch(known)
      })
    },
  }
}

function known(error: unknown): void {
  if (!(error instanceof FailureError)) throw error
}

/** On the node that has it, where one has: an earlier run began to make it there. */
function placed({ target, facts }: Course, host: string): NewGuest {
  const guest = target.guests?.[host]
  if (guest === undefined) throw new Error(`nothing says how ${host} is made`)
  return { ...guest, node: nodeWith(facts, guest) ?? guest.node }
}

function nodeWith(facts: Course['facts'], { vmid }: NewGuest): string | null {
  const said = [...facts.values()].flatMap(({ guests = [] }) => guests)
  return said.find((each) => each.vmid === vmid && each.node !== null)?.node ?? null
}

async function makeOne(run: Begun, course: Course, host: string, guest: NewGuest): Promise<Facts> {
  if (!course.facts.has(guest.node)) {
    const next = `bring ${guest.node} back, or give ${host} another node`
    throw new FailureError(
      {
        code: 'node-excluded',
        what: `${guest.node}, on which ${host} is to be made, takes no part in this run`,
        where: host,
        now: 'it was not made',
        next,
      },
      4,
    )
  }
  await makeGuest(run, host, guest, nodeWith(course.facts, guest) !== null)
  // Older runs are not to write on a host that has come to the lab meanwhile.
  await run.raiseFence(host)
  const brought = await installLacked(run, course.target, host)
  if (brought !== null) run.progress.installed.push(brought)
  const seen = await survey(run.session, course.target, [host])
  refuseUnfit(seen, course.target, [])
  return seen.facts.get(host) as Facts
}
