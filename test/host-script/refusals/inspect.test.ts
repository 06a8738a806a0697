/** The host script refuses to answer if it cannot read something, because an empty answer would be taken for a fact. */
import {
  givenFailingProgram,
  givenFile,
  givenProgramHook,
  managedFilePath,
  givenProgram,
  refusalSuite,
  hostStateFolder,
} from './refusal-cases.ts'

const { test, refuses } = refusalSuite('host script: inspecting')

const guest = '/etc/pve/nodes/n1/lxc/100.conf'
/** Only once, because base64 also encodes the refusal. */
const base64Fails = givenProgramHook('base64', '-w0', '! mkdir "$QUORATE_ROOT/failed" 2>/dev/null || exit 1')

refuses('a list of managed files that cannot be read is not taken for an empty one', {
  given: [givenFile(`${hostStateFolder}/files`), givenFailingProgram('cat', '*/quorate/files')],
  call: 'inspect',
  withoutFence: true,
  says: 'state: /var/lib/quorate/files cannot be read',
})

refuses('a damaged list of managed files without a copy is refused', {
  given: [givenFile(`${hostStateFolder}/files`, `${managedFilePath}\t0644\n`)],
  call: 'inspect',
  withoutFence: true,
  says: 'state: /var/lib/quorate/files is damaged and has no backup',
})

refuses('a guest whose configuration cannot be read is not taken for a missing one', {
  given: [givenFile(guest, 'memory: 512\n'), givenFailingProgram('awk', '*/100.conf')],
  call: ['inspect', `path ${guest}`],
  withoutFence: true,
  says: 'state: cannot process the guest configurations',
})

refuses('guests that cannot be read are not left out', {
  given: [givenFile('/etc/pve/.version'), givenFailingProgram('awk')],
  call: ['inspect', 'guest 100'],
  withoutFence: true,
  says: 'state: cannot read the configurations of the guests',
})

refuses("records of the guests' files that cannot be read are not left out", {
  given: [givenFile('/etc/pve/quorate/files/100'), givenFailingProgram('awk')],
  call: 'inspect',
  withoutFence: true,
  says: 'state: cannot read /etc/pve/quorate/files',
})

refuses('a file that cannot be read is not taken for an empty one', {
  given: [base64Fails],
  call: ['inspect', `text ${managedFilePath}`],
  withoutFence: true,
  says: `state: ${managedFilePath} cannot be read`,
})

refuses('a file whose mode cannot be read is not shown', {
  given: [givenFailingProgram('stat')],
  call: ['show', `path ${managedFilePath}`],
  withoutFence: true,
  says: 'state: cannot read the current files: broken',
})

refuses('inspect refuses an unknown query', {
  call: ['inspect', 'dance tango'],
  withoutFence: true,
  says: 'input: the supported queries are path, text, need, serial, key and guest',
})

refuses('probe refuses an unknown input line', {
  call: ['probe 20', 'dance true'],
  withoutFence: true,
  says: 'input: the probe command accepts only run',
})

refuses('a probe whose output cannot be read is not taken for a silent one', {
  given: [givenFailingProgram('wc')],
  call: ['probe 20', 'run echo hello'],
  withoutFence: true,
  says: 'scratch: cannot read the output of a command',
})

refuses('a list of sockets that cannot be read is not taken for an empty one', {
  given: [givenProgram('ss', 'exit 0'), base64Fails],
  call: 'sockets',
  withoutFence: true,
  says: 'state: the output of ss cannot be read',
})

test.run()
