/** The calls that a deployment, a rollback and a lockstep step send to each host, compared with a recording. */
import { test } from 'uvu'
import * as assert from 'uvu/assert'
import type { SshHostConnector } from '../../scripts/lib/ssh/remote.ts'
import { assertGolden } from '../tools/golden.ts'
import { startDeployedBench } from '../deployment/bench.ts'
import { startRouterLab } from '../deployment/labs/router-lab.ts'
import { renderSmallLab, webRenderer } from '../deployment/labs/small-lab.ts'

/** How often a probe is sent depends on timing, so the recording lists each once. Renewals of the lease are left out for the same reason. */
const repeated = /^probe/

function recorder(connect: SshHostConnector) {
  const calls = new Map<string, string[]>()
  const add = (host: string, call: string) => calls.set(host, [...(calls.get(host) ?? []), call])
  const recording: SshHostConnector = async (host, route) => {
    const remote = await connect(host, route)
    return {
      ...remote,
      exec(command, stdin, ms, ...rest) {
        const [call = '', ...input] = stdin.slice(stdin.lastIndexOf("main '") + 6, -"\nend'\n".length).split('\n')
        // Probes of the same moment share a call, so each is recorded on its own.
        if (call.startsWith('probe')) for (const line of input) add(host, `${call}\n  ${line}`)
        else if (call !== 'lease renew') add(host, [`${call} (${ms} ms)`, ...input].join('\n  '))
        return remote.exec(command, stdin, ms, ...rest)
      },
      put(files, ms) {
        add(host, `upload ${files.map(({ path }) => path.replace(/.*\/generations\//, '')).join(' ')} (${ms} ms)`)
        return remote.put(files, ms)
      },
    }
  }
  const text = () =>
    [...calls.keys()]
      .toSorted()
      .flatMap((host) => {
        const all = calls.get(host) ?? []
        const distinct = new Set(all.filter((call) => repeated.test(call)))
        return [`# ${host}`, ...all.filter((call) => !repeated.test(call)), ...[...distinct].toSorted(), '']
      })
      .join('\n')
      .replaceAll(/[0-9a-f]{64}/g, 'SHA256')
      .replaceAll('\t', ' | ')
  return { request: { connect: recording, token: 'token' }, text }
}

const one = renderSmallLab({ body: 'one' })

test('a deployment sends the recorded calls', async () => {
  const bench = await startDeployedBench(one, 20, [webRenderer])
  try {
    const { request, text } = recorder(bench.connect)
    assert.is((await bench.deploy(renderSmallLab({ body: 'two', more: true }), request)).exit, 0)
    assertGolden('hosts/golden/deployment.txt', text())
  } finally {
    await bench.close()
  }
})

test('a rollback sends the recorded calls', async () => {
  const bench = await startDeployedBench(one, 20, [webRenderer])
  try {
    const { request, text } = recorder(bench.connect)
    const failing = renderSmallLab({ body: 'two' }, { n2: { asks: 'missing.service' } })
    assert.is((await bench.deploy(failing, request)).exit, 3)
    assertGolden('hosts/golden/rollback.txt', text())
  } finally {
    await bench.close()
  }
})

test('a lockstep step sends the recorded calls', async () => {
  const lab = await startRouterLab(20)
  try {
    const { request, text } = recorder(lab.bench.connect)
    assert.is((await lab.deploy('young', request)).exit, 0)
    assertGolden('hosts/golden/lockstep.txt', text())
  } finally {
    await lab.bench.close()
  }
})

test.run()
