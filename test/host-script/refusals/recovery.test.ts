/** What the host script refuses during the recovery of guests. */
import { givenFailingProgram, givenFile, refusalSuite } from './refusal-cases.ts'

const { test, refuses } = refusalSuite('host script: recovery')
const mounted = givenFile('/etc/pve/.version')

refuses('a recovery is not recorded without a numeric VMID', {
  given: [mounted],
  call: ['recovery', 'guest ../100 {}'],
  says: 'input: invalid VMID',
})

refuses('a recovery is not reported as recorded while /etc/pve is not mounted', {
  call: ['recovery', 'guest 100 {}'],
  says: 'pmxcfs: cannot write to /etc/pve',
})

refuses('a guest that rejects a setting is not reported as configured', {
  given: [mounted, givenFile('/etc/pve/nodes/other/lxc/100.conf', 'cores: 1\n'), givenFailingProgram('pvesh')],
  call: ['configure pct 100', 'set cores:_2'],
  says: 'guests: guest 100 cannot get the settings of the lab',
})

refuses('no file is restored while /etc/pve is not mounted', {
  call: ['unarchive', 'file /etc/pve/mapping/usb.cfg 640 -'],
  says: 'pmxcfs: /etc/pve is not mounted',
})

refuses('a damaged file is not restored', {
  given: [mounted],
  call: ['unarchive', 'file /srv/hook 755 ?'],
  says: 'input: cannot decode /srv/hook',
})

refuses('a file that cannot be written is not reported as restored', {
  given: [mounted, givenFile('/srv/snippets')],
  call: ['unarchive', 'file /srv/snippets/hook 755 -'],
  says: 'state: cannot write /srv/snippets/hook',
})

test.run()
