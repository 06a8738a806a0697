/** Runs the start hook that finds flannel's interface on real interfaces. k3s itself does not run. */
import { join } from 'node:path'
import { test } from 'uvu'
import * as assert from 'uvu/assert'
import { testUnlessSkipped } from '../../tools/unless.ts'
import { withFilledFiles } from '../filled-files.ts'
import { loadTestLab } from '../lab-folder.ts'
import { withLabValue } from '../with-lab-value.ts'
import { daemonSkipReason, inNamespace } from './namespace.ts'

const trinity = await loadTestLab('trinity')
const outside = { ...trinity.hosts['w1']!.addresses['apps']!, network: 'lan', addresses: [], byDhcp: true }
const lab = withLabValue(trinity, ['hosts', 'w1', 'addresses', 'lan'], outside)

const script = `export QUORATE_ROOT=$1; cd "$1/etc/rancher/k3s"
start() { sh quorate-flannel.sh 2>/dev/null; echo $? $(cat config.yaml.d/* 2>/dev/null); }
ip link add ens18 type veth peer name ens19
ip addr add 10.8.0.3/24 dev ens18
start
ip addr add 10.8.0.31/24 dev ens19
start
sed -i /flannel-iface/d config.yaml
start`

const it = testUnlessSkipped(daemonSkipReason('ip'), test)

it("k3s waits for its address, gets that address's interface, and loses the option after a rollback", () =>
  withFilledFiles(lab, (folder) => {
    const { stdout, stderr } = inNamespace(script, join(folder, 'w1'))
    assert.is(stdout, '1\n0 flannel-iface: "ens19"\n0\n', stderr)
    return Promise.resolve()
  }))

test.run()
