/** For a test's own program (see runInside): its lab deployed on a twin, and somebody who types quorate's commands at it. */
import { spawn } from 'node:child_process'
import { once } from 'node:events'
import { cpSync, readFileSync, renameSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import * as assert from 'uvu/assert'
import { deployBase, noFullSoaks } from '../../../../scripts/lib/twin/rehearsal-context.ts'
import { startSampling } from '../../../../scripts/lib/twin/sampling/sample-addresses-and-groups.ts'
import { wiringOf } from '../../../../scripts/lib/twin/machines/wiring.ts'
import { standInPrograms } from '../../../deployment/labs/stand-in-cluster.ts'
import { top } from '../../../house/source-tree.ts'
import { edit, type Edit } from '../../edited-lab.ts'
import { ownStage, type StageOrder } from './own-stage.ts'

const launcher = join(top, 'scripts/launcher.js')

export async function operator() {
  const stage = await ownStage()
  const { context, folder } = stage
  const { twin, nodes, groups } = context
  const order = JSON.parse(process.argv[2] ?? '') as StageOrder
  const lab = join(folder, 'repository/lab')
  cpSync(join(top, order.lab), lab, { recursive: true })
  for (const one of order.edits) edit(lab, one)
  writeFileSync(join(lab, 'known_hosts'), twin.knownHosts)
  writeFileSync(join(folder, 'identity'), twin.privateKey, { mode: 0o600 })
  await twin.startNodes(nodes)
  await deployBase(context)
  let former = stage.base
  return {
    ...stage,
    twin,
    nodes,
    async sh(host: string, script: string): Promise<string> {
      const { exit, stdout, stderr } = await twin.machine(host).exec(['/bin/sh', '-ec', `cd /; ${script}`])
      assert.is(exit, 0, `${host}: ${script}: ${stdout}${stderr}`)
      return stdout.trim()
    },
    /** `fatal`: it is killed a second after it has said this. */
    async quorate(line: string, fatal = /$^./) {
      const child = spawn(process.execPath, [
        launcher,
        ...line.split(' '),
        '--lab',
        lab,
        '--identity',
        join(folder, 'identity'),
      ])
      let out = ''
      child.stdout.on('data', (chunk: Buffer) => (out += chunk.toString()))
      child.stderr.on('data', (chunk: Buffer) => {
        process.stderr.write(chunk)
        const [, leaving] = /(\S+) +restarts: /.exec(chunk.toString()) ?? []
        if (leaving !== undefined) void twin.moveVisitors(leaving)
        if (fatal.test(chunk.toString())) setTimeout(() => child.kill('SIGKILL'), 1000)
      })
      const [exit] = (await once(child, 'close')) as [number | null]
      process.stderr.write(out)
      return { exit, out }
    },
    /** The lab of the beginning with these edits. */
    async deploy(edits: readonly Edit[], acceptKey: readonly string[] = [], exit = 0) {
      const target = await stage.changed(edits)
      const how = { former, acceptKey, adopt: true, without: [], fullSoaksFrom: noFullSoaks }
      const outcome = await context.deploy(stage.sideOf(target), how, context.event).outcome
      assert.is(outcome?.exit, exit, JSON.stringify(outcome?.failure))
      if (exit === 0) former = target
    },
    sample: () =>
      startSampling({
        twin,
        groups,
        wiring: wiringOf([stage.lab]),
        visitor: [process.execPath, launcher, 'rehearse-part', 'visitor'],
      }),
    /** Puts pve-guests.py in front of the twin's own stand-ins. */
    playGuests() {
      const text = readFileSync(join(import.meta.dirname, 'pve-guests.py'))
      for (const { root } of nodes.map(twin.machine)) {
        for (const path of ['bin/pvesh', 'sbin/pct', 'sbin/qm'])
          renameSync(`${root}/usr/${path}`, `${root}/usr/${path}.twin`)
        for (const name of standInPrograms) writeFileSync(`${root}/usr/bin/${name}`, text, { mode: 0o755 })
      }
    },
    /** An assertion that fails ends the program before it says this. */
    async pass() {
      await twin.close()
      process.stdout.write('passed\n', () => process.exit(0))
    },
  }
}
