/**
 * Runs the first server's start hook, as its unit does, against real sockets in a network namespace. k3s is a test
 * double: a listening port, or a script that lists nodes.
 */
import { test } from 'uvu'
import * as assert from 'uvu/assert'
import { k3s } from '../../../renderers/k3s/index.ts'
import { formatWithPlaceholders } from '../../../scripts/lib/bundle/text.ts'
import { testWithFakeCluster } from '../../deployment/labs/fake-cluster.ts'
import { testUnlessSkipped } from '../../tools/unless.ts'
import { loadTestLab } from '../lab-folder.ts'
import { daemonSkipReason, inNamespace } from './namespace.ts'

const settings = k3s.settings(await loadTestLab('trinity'))
const [k2, k3] = [settings['k2']!.address, settings['k3']!.address]
const [script = '', dropIn = ''] = k3s
  .parts('k1', settings['k1']!)
  .find(({ id }) => id === 'k3s.rejoin')!
  .files.map(({ text }) => formatWithPlaceholders(text))
const [, path = '', addresses = ''] = /^ExecStartPre=\/bin\/sh (\S+) (.*)$/m.exec(dropIn) ?? []

/** Returns the hook's exit code, followed by the options that it has written. */
function start(setup: string): string {
  const { stdout, stderr } = inNamespace(
    `set -e
mount -t tmpfs tmpfs /mnt
export QUORATE_ROOT=/mnt
etcd=/mnt/var/lib/rancher/k3s/server/db/etcd
mkdir -p /mnt/etc/rancher/k3s $etcd
printf %s "$1" >/mnt${path}
ip link set lo up
online() { ip address add "$1/32" dev lo; }
serving() {
  online "$1"
  python3 -c 'import os, socket, sys, time; s = socket.create_server((sys.argv[1], 6443)); os.fork() or time.sleep(60)' "$1" >/dev/null 2>&1
}
hook() { /bin/sh /mnt${path} ${addresses} >&2; }
${setup}
set +e
hook
echo "exit $?"
cat /mnt/etc/rancher/k3s/config.yaml.d/*.yaml 2>/dev/null`,
    script,
  )
  assert.match(stdout, /^exit /, stderr)
  return stdout
}

const it = testUnlessSkipped(daemonSkipReason('ip', 'bash', 'python3'), test)
const joins = (address: string) => `exit 0\ncluster-init: false\nserver: https://${address}:6443\n`

it('the first deployment creates the cluster, because no other server runs k3s', () => {
  assert.is(start(`online ${k2}; online ${k3}`), 'exit 0\n')
})

it('a first server without data joins any server that answers', () => {
  assert.is(start(`serving ${k3}`), joins(k3))
})

it('k3s does not start without data while another server is unreachable', () => {
  assert.is(start(`online ${k2}`), 'exit 1\n')
})

it('a first server with data starts without the other servers', () => {
  assert.is(start('mkdir -p $etcd/member/wal'), 'exit 0\n')
})

it('a first server that was removed from etcd joins again', () => {
  assert.is(start(`mkdir -p $etcd/member/wal; touch $etcd/tombstone; serving ${k2}`), joins(k2))
})

it('a first server that has found the cluster does not create one when k3s stops on the others', () => {
  const stopK3s = `ip link set lo down; exec unshare -n sh -c 'ip link set lo up; ip address add ${k2}/32 dev lo; ip address add ${k3}/32 dev lo
/bin/sh /mnt${path} ${addresses} >&2; echo "exit $?"; cat /mnt/etc/rancher/k3s/config.yaml.d/*.yaml'`
  assert.is(start(`serving ${k2}; hook; ${stopK3s}`), joins(k2))
})

testWithFakeCluster('the deployment waits until the API works and the old node is deleted', ({ on, write }) => {
  const { k1: _reinstalled, ...before } = settings
  const transition = k3s.transition(before, settings)
  if (transition.kind !== 'by-hand') throw new Error(transition.kind)
  const isDone = (kubectl: string) => {
    write('bin/k3s', `#!/bin/sh\n${kubectl}\n`)
    return on('k2', transition.done.run).exit === 0
  }
  assert.ok(isDone('exit 1'), 'an agent')
  write('var/lib/rancher/k3s/server/db/etcd/name', 'k2')
  assert.equal(
    ['exit 1', 'echo "k1   NotReady   etcd"', 'echo "k2   Ready   etcd"; echo "k10   NotReady   <none>"'].map(isDone),
    [false, false, true],
  )
})

test.run()
