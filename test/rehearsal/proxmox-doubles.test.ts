/** Checks the twin's test doubles for pmxcfs and pvecm against the behaviour of pve-cluster 9.1.6. */
import * as assert from 'uvu/assert'
import { namespaceNodesTest, runOnNamespaceNodes } from './namespaces/nodes.ts'

const create = `on 1 'pvecm create small --nodeid 1 --votes 1 --link0 10.9.0.1' >/dev/null\nuntil_writable 1\n`
const trust = `trust() {
  on 1 "echo '$(on "$1" 'cat /root/.ssh/id_rsa.pub')' >>/etc/pve/priv/authorized_keys"
  on "$1" 'echo 10.9.0.1 key >>/root/.ssh/known_hosts'
}
`
const join = (node: number) =>
  `trust ${node}\non ${node} 'pvecm add 10.9.0.1 --use_ssh 1 --nodeid ${node} --votes 1 --link0 10.9.0.${node}' | tail -n 1\n`

namespaceNodesTest('a standalone node has its own /etc/pve, with the links, modes and limits of pmxcfs', () => {
  const said = runOnNamespaceNodes(`
    on 1 'mkdir -p /etc/pve/nodes/pve1/lxc /etc/pve/nodes/pve1/qemu-server /etc/pve/priv/lock && echo a >/etc/pve/lxc/100.conf && cat /etc/pve/nodes/pve1/lxc/100.conf'
    on 2 'ls /etc/pve/nodes'
    on 1 'cd /etc/pve; stat -c %a . lxc/100.conf priv; chmod 0640 lxc/100.conf && chmod 0600 lxc/100.conf'
    on 1 'cd /etc/pve; echo b >qemu-server/100.conf; mv lxc/100.conf qemu-server/100.conf; ln -s a b; grep -o "100.*qemu" .vmlist'
    on 1 'cd /etc/pve; echo b >b; echo c >c; mv c b; cat b; head -c 1048577 /dev/zero >big; mv nodes/pve1 nodes/pve9'
    on 1 'cd /etc/pve; mkdir priv/lock/one; mkdir priv/lock/one; touch -d @0 priv/lock/one'
    on 1 'echo "totem { config_version: 1 }" >/etc/pve/corosync.conf; sleep 1; ls /etc/corosync/corosync.conf; echo x >/etc/pve/x && cat /etc/pve/x'
  `).map((line) => line.replace(/^sh: \d+: /, ''))
  assert.equal(said, [
    'a',
    'pve2',
    '755',
    '640',
    '700',
    "chmod: changing permissions of 'lxc/100.conf': Operation not permitted",
    'cannot create qemu-server/100.conf: File exists',
    "ln: failed to create symbolic link 'b': Operation not permitted",
    '100": { "node": "pve1", "type": "qemu',
    'c',
    'head: write error: File too large',
    "mv: cannot move 'nodes/pve1' to 'nodes/pve9': Directory not empty",
    "mkdir: cannot create directory 'priv/lock/one': File exists",
    "touch: setting times of 'priv/lock/one': Permission denied",
    "ls: cannot access '/etc/corosync/corosync.conf': No such file or directory",
    'x',
  ])
})

namespaceNodesTest(
  'three nodes form a cluster; an isolated node keeps a read-only /etc/pve, and catches up on its return',
  () => {
    const said = runOnNamespaceNodes(`${trust}
    on 2 'echo mine >/etc/pve/who'
    on 1 'echo one >/etc/pve/who'
    ${create}${join(2)}${join(3)}
    for n in 1 2 3; do until_true $n 'corosync-quorumtool -s | grep -q "^Total votes: *3"'; on $n 'cat /etc/pve/who'; done
    on 3 'cmp /etc/pve/corosync.conf /etc/corosync/corosync.conf; grep -o ".quorate.: ." /etc/pve/.members; grep -c online.:.1 /etc/pve/.members'
    ip link set port3 down
    on 3 'mkdir /etc/pve/first; mkdir /etc/pve/later; stat -c %a /etc/pve/who /etc/pve/nodes /etc/pve/local'
    until_true 1 'echo new >/etc/pve/who'
    on 3 'cat /etc/pve/who'
    ip link set port3 up
    until_true 3 'grep new /etc/pve/who'
    on 3 'sed "s/config_version: 3/config_version: 4/" /etc/pve/corosync.conf >/etc/pve/c; mv /etc/pve/c /etc/pve/corosync.conf'
    until_true 1 'corosync-cmapctl -g totem.config_version | grep "= 4"'
  `)
    assert.equal(said, [
      "successfully added node 'pve2' to cluster.",
      "successfully added node 'pve3' to cluster.",
      'one',
      'one',
      'one',
      '"quorate": 1',
      '3',
      "mkdir: cannot create directory '/etc/pve/first': Operation not permitted",
      "mkdir: cannot create directory '/etc/pve/later': Permission denied",
      '440',
      '555',
      '555',
      'one',
    ])
  },
)

namespaceNodesTest('pvecm refuses with the messages of the real program, and exits with 0 if its task fails', () => {
  const said = runOnNamespaceNodes(`${trust}${create}
    add='pvecm add 10.9.0.1 --use_ssh 1 --link0'
    on 1 'pvecm create other; echo $?'
    on 2 "$add 10.9.0.2; echo \\$?"
    trust 2
    on 2 "mkdir -p /etc/pve/nodes/pve2/lxc; echo a >/etc/pve/nodes/pve2/lxc/100.conf; echo key >/etc/corosync/authkey; $add 10.9.0.9"
    on 2 'rm /etc/pve/nodes/pve2/lxc/100.conf /etc/corosync/authkey'
    on 1 'pvecm addnode pve2 --link0 10.9.0.1; pvecm addnode pve2 --link0 10.9.0.2 --link1 10.9.1.2; pvecm addnode pve1 --link0 10.9.0.1 --votes 3; echo $?'
    on 1 'pvecm addnode pve2 --link0 10.9.0.2'
    until_true 1 'test "$(stat -c %a /etc/pve/local)" = 555'
    on 1 'pvecm delnode pve2; pvecm expected 1'
    until_true 1 'test "$(stat -c %a /etc/pve/local)" = 755'
    on 1 'pvecm delnode pve2 >/dev/null 2>&1; grep -c ring0 /etc/pve/corosync.conf; pvecm delnode pve1'
  `)
  assert.equal(said, [
    "cluster config '/etc/pve/corosync.conf' already exists",
    '255',
    'unable to copy ssh ID: exit code 255',
    '0',
    'detected the following error(s):',
    "* authentication key '/etc/corosync/authkey' already exists",
    '* this host already contains virtual guests',
    "* link0: cannot use IP '10.9.0.9', not found on local node!",
    'Check if node may join a cluster failed!',
    "corosync: address '10.9.0.1' already used on link ring0_addr by node 'pve1'",
    "corosync: link 1 specified for new node doesn't exist in cluster config",
    "can't add existing node 'pve1'",
    '255',
    'cluster not ready - no quorum?',
    '1',
    'Cannot delete myself from cluster!',
  ])
})

namespaceNodesTest.run()
