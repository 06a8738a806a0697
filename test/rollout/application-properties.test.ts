/** Follows the plans between random labs with applications step by step, and checks what Docker would refuse. */
import { test } from 'uvu'
import * as assert from 'uvu/assert'
import type { Application } from '../../renderers/shared/model/application.ts'
import { listApplications } from '../../scripts/lib/bundle/item-projects.ts'
import type { Rollout } from '../../scripts/lib/rollout/rollout.ts'
import { propertyRuns } from '../tools/cases.ts'
import { planSketches, planSketchRollback, renderSketch, type AppSketch, type LabSketch } from './application-labs.ts'
import { seededDice, type Dice } from './simulator/dice.ts'

const names = ['a', 'b', 'c', 'd']

/** Each application has a port of its own, and may use the network of `owner`. */
function rollLab(dice: Dice, owner: string): LabSketch {
  const ports = [81, 82, 83, 84, 85, 86]
  const present = names.filter(() => dice.chance(2, 3))
  const apps = present.map((name): [string, AppSketch] => {
    const isConnected = name === owner || (present.includes(owner) && dice.chance(1, 3))
    const web = {
      ports: [`${ports.splice(dice.below(ports.length), 1)[0]}:80`],
      ...(isConnected && { networks: ['edge'] }),
    }
    const edge = name === owner ? { name: 'edge' } : { external: true }
    return [name, { web, ...(isConnected && { compose: { networks: { edge } } }) }]
  })
  return {
    apps: Object.fromEntries(apps),
    items: dice.chance(1, 2) ? { motd: { files: { '/etc/motd': 'text\n' } } } : {},
  }
}

const listOnHost = (lab: LabSketch) => listApplications(renderSketch(lab).rendering.hosts['n1'])
const findPort = ({ services }: Application) => services[0]!.ports[0]!.first

function follow({ waves }: Rollout, from: LabSketch, to: LabSketch): void {
  const defined = new Map(listOnHost(from).map((app) => [app.name, app]))
  const running = new Set(defined.keys())
  const wanted = listOnHost(to)
  const findObstacle = (app: Application) => {
    const others = [...defined.values()].filter(({ name }) => name !== app.name)
    if (others.some((other) => running.has(other.name) && findPort(other) === findPort(app))) return 'its port is taken'
    const isDefined = (network: string) => others.some(({ networks }) => networks.includes(network))
    return app.externalNetworks.every(isDefined) ? null : 'its network is missing'
  }

  let hasProgram = defined.size > 0
  for (const wave of waves) {
    const { part, writes } = wave[0]!
    assert.is(wave.length, 1)
    if (part === 'apps') hasProgram = !hasProgram
    if (!part.startsWith('apps.')) continue

    assert.ok(hasProgram, `${part} lacks the program`)
    const own = part.slice('apps.'.length)
    const next = wanted.find(({ name }) => name === own)
    if (next === undefined) defined.delete(own)
    else defined.set(own, next)

    for (const act of writes[0]!.acts) {
      const [, verb, name = ''] = 'run' in act ? act.run : []
      const app = defined.get(name)
      running.delete(name)
      if (app === undefined || verb === 'pause') continue

      const obstacle = findObstacle(app)
      if (verb !== 'resume') assert.is(obstacle, null, `${name} cannot start, because ${obstacle}`)
      if (obstacle === null) running.add(name)
    }
  }
  assert.equal(
    [...running].toSorted(),
    wanted.map(({ name }) => name),
  )
}

test('no step finds its port taken, or its network or program missing, and neither does a rollback', () => {
  const { numRuns } = propertyRuns(600)
  for (let seed = 1; seed <= numRuns; seed += 1) {
    const dice = seededDice(seed)
    const owner = dice.pick(names)
    const [from, to] = [rollLab(dice, owner), rollLab(dice, owner)]
    try {
      follow(planSketches(from, to), from, to)
      follow(planSketchRollback(from, to), to, from)
    } catch (cause) {
      throw new Error(`seed ${seed}: ${(cause as Error).message}: ${JSON.stringify({ from, to })}`, { cause })
    }
  }
})

test.run()
