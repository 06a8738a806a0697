/** A separate program that starts a lab, runs a long command on it, prints the command's PID and waits to be killed. */
import { existsSync, readFileSync } from 'node:fs'
import { join } from 'node:path'
import { startSimulatedLab } from '../../scripts/lib/simulator/lab.ts'
import { loginTestClient } from './client.ts'
import { smallNodeAddress, smallRendering } from './small-lab.ts'

const lab = await startSimulatedLab({ rendering: smallRendering(), folder: process.argv[2] ?? '', pace: 1 })
const client = await loginTestClient(lab, smallNodeAddress('pve1'))
void client.exec('/bin/sleep 600 & echo $! >pid.new; mv pid.new pid; wait')
const file = join(lab.folder('pve1'), 'pid')
while (!existsSync(file)) await lab.clock.sleep(10)
process.stdout.write(readFileSync(file, 'utf8'))
