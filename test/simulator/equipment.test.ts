/** A simulated host has no program and no NIC that a real one would lack. */
import { test } from 'uvu'
import * as assert from 'uvu/assert'
import { renderers } from '../../renderers/index.ts'
import { startTestBench } from '../deployment/bench.ts'
import { renderGuestLab } from '../deployment/labs/guest-lab.ts'
import { useAndClose } from '../tools/closing.ts'

test("a new node has only nic0 and none of the workstation's tools, and a guest lacks the node's programs", () => {
  const lab = renderGuestLab()
  return useAndClose(startTestBench(lab, 40, renderers, { uncreatedGuests: [] }), async (bench) => {
    for (const [host, command, expected] of [
      ['pve1', 'ip link show dev nic0 | grep nic0', 0],
      ['pve1', 'ip link show dev eno1 || ip link show dev eth0', 1],
      ['pve1', 'git --version', 127],
      ['wiki', 'pct status 110', 127],
      ['wiki', 'dnsmasq --test', 127],
    ] as const) {
      const remote = await bench.connect(host, lab.hosts[host]!.way)
      const { exit } = await remote.exec(command, '', 60_000).finally(() => remote.close())
      assert.is(exit, expected, command)
    }
  })
})

test.run()
