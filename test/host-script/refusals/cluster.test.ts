/** What the host script refuses when a node joins or leaves a cluster, and when HA is disarmed. */
import { mkdirSync, symlinkSync } from 'node:fs'
import { join } from 'node:path'
import { simulateHa } from '../../deployment/labs/ha-lab.ts'
import {
  givenFailingProgram,
  givenFile,
  givenFolder,
  givenProgram,
  refusalSuite,
  hostStateFolder,
  type HostSetup,
} from './refusal-cases.ts'

const { test, refuses } = refusalSuite('host script: cluster and HA')

const script = 'script Og=='
const move = ['cluster-move', script, 'run true']

refuses('a node does not start a second join while one is running', {
  given: [givenFile(`${hostStateFolder}/move`, 'begun\n')],
  call: move,
  says: 'busy: this node is already joining or creating a cluster',
})

refuses('a join does not start without the boot guard', {
  given: [givenFailingProgram('systemctl', '*quorate-guard.service')],
  call: move,
  says: 'state: cannot write to /var/lib/quorate',
})

refuses('a join does not start if it cannot be recorded', {
  given: [givenFolder(`${hostStateFolder}/move.tmp`)],
  call: move,
  says: 'state: cannot record the start of the task',
})

refuses('a join that systemd does not start is refused', {
  given: [givenFailingProgram('systemd-run')],
  call: move,
  says: 'unit: systemd failed to start quorate-cluster.service: broken',
})

refuses('a join stays unfinished if the new corosync.conf cannot be recorded', {
  given: [givenFile('/etc/pve/corosync.conf'), givenFolder(`${hostStateFolder}/formed.tmp`)],
  call: 'cluster-settled',
  says: 'state: cannot write to /var/lib/quorate',
})

refuses('a join stays unfinished if its record cannot be removed', {
  given: [givenFolder(`${hostStateFolder}/move`)],
  call: 'cluster-settled',
  says: 'state: cannot remove the record of the last cluster operation',
})

/** A join replaces /etc/pve, and with it this key. */
const keyInPmxcfs: HostSetup = (host) => {
  host.write('/etc/pve/priv/authorized_keys', 'ssh-ed25519 AAAA deployer\n')
  mkdirSync(join(host.root, 'root/.ssh'), { recursive: true })
  symlinkSync(join(host.root, 'etc/pve/priv/authorized_keys'), join(host.root, 'root/.ssh/authorized_keys'))
}

refuses('a join is refused if it would remove the only copy of the SSH key that sshd reads', {
  given: [keyInPmxcfs, givenProgram('sshd', 'echo authorizedkeysfile .ssh/authorized_keys')],
  call: ['cluster-enter', 'key AAAA'],
  says: 'way: sshd does not read /root/.ssh/authorized_keys2',
})

refuses('a join is refused if the SSH key cannot be saved outside /etc/pve', {
  given: [
    keyInPmxcfs,
    givenProgram('sshd', 'echo authorizedkeysfile .ssh/authorized_keys .ssh/authorized_keys2'),
    givenFolder('/root/.ssh/authorized_keys2.tmp'),
  ],
  call: ['cluster-enter', 'key AAAA'],
  says: 'state: cannot write /root/.ssh/authorized_keys2',
})

refuses('a join is refused if no SSH key can be generated for root', {
  given: [givenFailingProgram('ssh-keygen')],
  call: 'cluster-key',
  says: 'key: ssh-keygen failed to generate a key for root: broken',
})

refuses('a join is refused if the peer cannot authorize the new node', {
  given: [givenFolder('/root/.ssh/authorized_keys')],
  call: ['cluster-let', 'line LQ=='],
  says: 'state: cannot write /root/.ssh/authorized_keys',
})

refuses("a join is refused if the peer's host key cannot be saved", {
  given: [givenFolder('/root/.ssh/known_hosts.tmp')],
  call: ['cluster-known', 'known 192.0.2.1 ssh-ed25519 AAAA'],
  says: 'state: cannot write /root/.ssh/known_hosts',
})

refuses('a node whose corosync key cannot be read is not taken for one outside the cluster', {
  given: [
    givenProgram('pvecm', 'exit 0'),
    ...['/etc/pve/.members', '/etc/corosync/corosync.conf', '/etc/corosync/authkey'].map((at) => givenFile(at)),
    givenFailingProgram('sha256sum', "''"),
  ],
  call: 'inspect',
  withoutFence: true,
  says: 'state: /etc/corosync/authkey cannot be read',
})

refuses('the guests of a replaced node are not moved from outside /etc/pve', {
  call: ['cluster-rescue', 'name n2', 'move ../web/web.conf nodes/n1/lxc/100.conf'],
  says: 'input: invalid path of a guest configuration',
})

refuses('the replacement of a node stops if /etc/pve is read-only', {
  given: [givenFailingProgram('mkdir', '*/etc/pve/*')],
  call: ['cluster-rescue', 'name n2'],
  says: 'pmxcfs: /etc/pve rejected the write: broken',
})

const leave = ['cluster-leave', 'node n1']
const clusterFiles = [givenFile('/etc/corosync/corosync.conf'), givenFile('/etc/corosync/authkey')]
/** corosync runs until it is stopped. */
const member = [
  ...clusterFiles,
  givenProgram(
    'systemctl',
    'case "$*" in "stop corosync") : >"$QUORATE_ROOT/stopped" ;; is-active*) [ ! -e "$QUORATE_ROOT/stopped" ] ;; esac',
  ),
]

refuses('a node with guests does not leave the cluster', {
  given: [...member, givenFile('/etc/pve/nodes/n1/lxc/100.conf')],
  call: leave,
  says: 'guests: the node still has guests: n1:1',
})

refuses('a node does not leave the cluster if its cluster files cannot be saved', {
  given: [...member, givenFile(`${hostStateFolder}/adopted`)],
  call: leave,
  says: 'state: cannot create a folder for the old cluster configuration',
})

refuses('a node does not leave the cluster while its corosync runs', {
  given: clusterFiles,
  call: leave,
  says: 'state: corosync failed to stop',
})

refuses('a node is not reported as having left if pve-cluster does not start', {
  given: [...member, givenFailingProgram('systemctl', "'start pve-cluster'")],
  call: leave,
  says: 'state: pve-cluster failed to start',
})

const cannotLeave = [...member, givenFailingProgram('mv', '*/etc/corosync/authkey*')]
const notMoved = 'state: cannot move /etc/corosync/authkey away'

refuses('a node that cannot leave says so if its cluster files cannot be restored', {
  given: [...cannotLeave, givenFailingProgram('mv', '*/etc/corosync/corosync.conf')],
  call: leave,
  says: `${notMoved}; the old cluster configuration is in`,
})

refuses('a node that cannot leave says so if pve-cluster does not start again', {
  given: [...cannotLeave, givenFailingProgram('systemctl', "'start pve-cluster'")],
  call: leave,
  says: `${notMoved}; all files were restored, but pve-cluster failed to start`,
})

refuses('a node that cannot leave says so if corosync does not start again', {
  given: [...cannotLeave, givenFailingProgram('systemctl', "'start corosync'")],
  call: leave,
  says: `${notMoved}; all files were restored, but corosync failed to start`,
})

refuses('a failed restart of the cluster services is reported', {
  given: [givenFailingProgram('systemctl', 'restart*')],
  call: 'cluster-restart',
  says: 'state: corosync and pve-cluster failed to start',
})

const withHa: HostSetup = ({ root }) => simulateHa(join(root, '..'), ['root'])
const noteHa = ['note-ha s1 300', script]
const haNote = givenFile(`${hostStateFolder}/ha`, 's1 0 earlier-boot\n')

refuses('HA is not changed while another process changes it', {
  given: [withHa, givenFailingProgram('flock', '*5')],
  call: noteHa,
  says: 'busy: another process is sending an HA command and did not finish within 45 s',
})

refuses('HA is not disarmed without the boot guard', {
  given: [withHa, givenFailingProgram('systemctl', '*quorate-guard.service')],
  call: noteHa,
  says: 'state: cannot install the boot guard that rearms HA after a reboot',
})

refuses('HA is not disarmed without the timer that arms it again', {
  given: [withHa, givenFailingProgram('systemd-run')],
  call: noteHa,
  says: 'timer: systemd failed to start the timer: broken',
})

refuses('HA is not disarmed if that cannot be recorded', {
  given: [withHa, givenFolder(`${hostStateFolder}/ha.tmp`)],
  call: noteHa,
  says: 'state: cannot write the marker for rearming HA',
})

refuses('HA is not reported as armed if ha-manager fails', {
  given: [haNote, givenFailingProgram('ha-manager')],
  call: 'arm-ha s1',
  says: 'ha: ha-manager failed to arm HA: broken',
})

refuses('a record of disarmed HA that cannot be removed is reported', {
  given: [haNote, givenFailingProgram('rm', '*/quorate/ha')],
  call: 'forget-ha s1',
  says: 'state: cannot remove the marker for rearming HA',
})

test.run()
