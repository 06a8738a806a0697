/** The host script's refusals while it sets up a quorum device. */
import { givenFailingProgram, givenFile, givenProgram, refusalSuite } from './refusal-cases.ts'

const { test, refuses } = refusalSuite('refusals: quorum device')

const givenQnetd = [
  givenFile('/usr/bin/corosync-qnetd'),
  givenFile('/etc/corosync/qnetd/nssdb/qnetd-cacert.crt'),
  givenProgram('corosync-qnetd-tool', 'exit 0'),
]

refuses('a certificate request that cannot be created is reported', {
  given: [givenFailingProgram('certutil')],
  call: ['cluster-request', 'cluster pair'],
  says: 'state: cannot create a certificate request for the quorum device: broken',
})

refuses('a corosync.conf that corosync rejects is not installed', {
  given: [
    givenFile('/etc/corosync/corosync.conf', 'quorum {\n}\nconfig_version: 1\n'),
    givenFailingProgram('corosync'),
  ],
  call: ['cluster-device', 'add device{}'],
  says: 'state: cannot add the quorum device: broken',
})

refuses('a failed installation of corosync-qnetd is reported', {
  given: [givenProgram('dpkg', 'exit 0'), givenFailingProgram('apt-get')],
  call: 'qnetd install',
  withoutFence: true,
  says: 'failed: corosync-qnetd cannot be installed: broken',
})

refuses('a corosync-qnetd that does not start is reported', {
  given: [...givenQnetd, givenFailingProgram('systemctl')],
  call: 'qnetd keep',
  withoutFence: true,
  says: 'unit: corosync-qnetd failed to start: broken',
})

refuses('a request that the device cannot sign is reported', {
  given: [...givenQnetd, givenProgram('systemctl', 'exit 0'), givenFailingProgram('corosync-qnetd-certutil')],
  call: ['qnetd keep', 'request pair Og=='],
  withoutFence: true,
  says: 'failed: the certificate request cannot be signed: broken',
})

test.run()
