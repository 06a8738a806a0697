/** What the host script refuses when it installs packages, creates guests, runs long commands and generates keys. */
import {
  givenFailingProgram,
  givenFile,
  givenFolder,
  givenFullDisk,
  givenProgramHook,
  givenProgram,
  refusalSuite,
  hostStateFolder,
} from './refusal-cases.ts'

const { test, refuses } = refusalSuite('host script: packages, guests, tasks and keys')

const packages = `${hostStateFolder}/packages`
const script = 'script Og=='
const idle = givenProgramHook('systemctl', "'is-active quorate-packages.service'", 'echo inactive; exit 3')

refuses('a second installation does not start while one is running', {
  call: ['packages plan', 'package tinc'],
  says: 'busy: a package installation is already running',
})

refuses('an option of apt is not accepted as a package name', {
  given: [idle],
  call: ['packages plan', 'package --purge'],
  says: 'input: invalid package name',
})

refuses('packages refuses an unknown input line', {
  given: [idle],
  call: ['packages plan', 'dance tinc'],
  says: 'input: the packages command accepts only package, unit, path and script',
})

refuses('an installation does not start without its state folder', {
  given: [idle, givenFile(packages)],
  call: 'packages plan',
  says: 'state: cannot write to /var/lib/quorate/packages',
})

refuses('an installation does not start without its script', {
  given: [idle, givenFolder(`${packages}/host.sh.tmp`)],
  call: ['packages plan', script],
  says: 'state: cannot write the script that installs packages',
})

refuses('an installation does not start while the result of the last one is still there', {
  given: [idle, givenFolder(`${packages}/ended`)],
  call: 'packages plan',
  says: 'state: cannot write to /var/lib/quorate/packages',
})

refuses('an installation does not start if new units cannot be kept from starting', {
  given: [idle, givenFailingProgram('systemctl', 'daemon-reload')],
  call: ['packages install', 'package tinc'],
  says: 'state: cannot record which units must wait for their configuration',
})

refuses('an installation that systemd does not start is refused', {
  given: [idle, givenFailingProgram('systemd-run')],
  call: ['packages plan', 'package tinc'],
  says: 'unit: systemd failed to start quorate-packages.service: broken',
})

refuses('a new unit that cannot be disabled is reported', {
  given: [givenFailingProgram('systemctl', 'disable*')],
  call: ['held', 'off tinc.service'],
  says: 'failed: tinc.service cannot be stopped and disabled',
})

refuses('a list of disabled units that cannot be synced is reported', {
  given: [givenFile(`${packages}/held`, 'tinc.service\n'), givenFailingProgram('sync', '*/held.tmp')],
  call: 'held',
  says: 'state: cannot write to /var/lib/quorate/packages',
})

refuses('a guest is not created without a numeric VMID', {
  call: ['make wiki', script],
  says: 'input: invalid VMID',
})

refuses('a guest is not created without its script', {
  given: [givenFolder(`${hostStateFolder}/making/100.sh.tmp`)],
  call: ['make 100', script],
  says: 'state: cannot write to /var/lib/quorate',
})

refuses('a guest is not created if that cannot be recorded', {
  given: [givenFolder(`${hostStateFolder}/making/100.tmp`)],
  call: ['make 100', script],
  says: 'state: cannot record the start of the task',
})

refuses('the creation of a guest that systemd does not start is refused', {
  given: [givenFailingProgram('systemd-run')],
  call: ['make 100', script],
  says: 'unit: systemd failed to start quorate-make-100.service: broken',
})

refuses('a guest is not recorded without a numeric VMID', {
  given: [givenFile('/etc/pve/.version')],
  call: ['seen', 'guest ../100 wiki'],
  says: 'input: invalid VMID',
})

refuses('a guest is not reported as recorded while /etc/pve is not mounted', {
  call: ['seen', 'guest 100 wiki'],
  says: 'pmxcfs: cannot write to /etc/pve',
})

refuses('a migration is not recorded without a numeric VMID', {
  given: [givenFile('/etc/pve/.version')],
  call: ['relocations', 'finished ../guests/100'],
  says: 'input: invalid VMID',
})

refuses('a migration is not reported as recorded while /etc/pve is not mounted', {
  call: ['relocations', 'begun 100 move -'],
  says: 'pmxcfs: cannot write to /etc/pve',
})

refuses("a guest's files are not recorded without a numeric VMID", {
  given: [givenFile('/etc/pve/.version')],
  call: ['guestfiles', 'remove ../guests/100'],
  says: 'input: invalid VMID',
})

refuses("a guest's files are not reported as recorded while /etc/pve is not mounted", {
  call: ['guestfiles', 'write 100 0123456789abcdef {}'],
  says: 'pmxcfs: cannot write to /etc/pve',
})

refuses('a vendor file is not written without a numeric VMID', {
  call: ['vendor', 'known ../100 local:snippets/a.yaml YQ=='],
  says: 'input: invalid VMID',
})

refuses('a vendor file that cannot be written is reported', {
  call: ['vendor', 'new 100 absent YQ=='],
  says: 'guests: cannot write absent',
})

refuses('only pct and qm are run to stop a guest', {
  given: [givenFile('/etc/pve/.version')],
  call: ['stop true 100', 'name wiki'],
  says: 'input: the guest tool must be pct or qm',
})

refuses('a guest that does not shut down is not recorded as stopped', {
  given: [givenFile('/etc/pve/.version'), givenFailingProgram('pct')],
  call: ['stop pct 100', 'name wiki'],
  says: 'guests: pct shutdown 100: broken',
})

refuses('a stopped guest that cannot be recorded is reported', {
  given: [givenProgram('pct', 'exit 0')],
  call: ['stop pct 100', 'name wiki'],
  says: 'pmxcfs: cannot write to /etc/pve',
})

const task = ['task t1', 'run true']

refuses('a long command does not start while one of an earlier run is running', {
  given: [givenFile(`${hostStateFolder}/task/log`)],
  call: task,
  says: 'busy: a command from an earlier run is still running',
})

refuses('a long command does not start without its state folder', {
  given: [givenFile(`${hostStateFolder}/task`)],
  call: task,
  says: 'state: cannot write to /var/lib/quorate/task',
})

refuses('a long command that systemd does not start is refused', {
  given: [givenFailingProgram('systemd-run')],
  call: task,
  says: 'unit: systemd failed to start quorate-task.service: broken',
})

refuses('a key that cannot be generated is reported', {
  given: [givenFailingProgram('openssl')],
  call: ['keys', 'key vpn'],
  says: 'key: the key vpn cannot be generated: broken',
})

refuses('a damaged key is not reported as a public key', {
  given: [givenFile(`${hostStateFolder}/keys/vpn.pem`, 'damaged\n')],
  call: ['keys', 'key vpn'],
  says: `key: ${hostStateFolder}/keys/vpn.pem contains no key`,
})

refuses('an installation does not start if a package cannot be added to its list', {
  given: [idle, givenFullDisk(`${packages}/wanted`)],
  call: ['packages plan', 'package tinc'],
  says: 'state: cannot write to /var/lib/quorate/packages',
})

test.run()
