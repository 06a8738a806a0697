import { everyday, example } from './labs.ts'
import type { Mistake } from './mistake.ts'
import { custom, customFile } from './patches.ts'

const forwarding = (keys: string) => custom(`forwarding: { ${keys} }`)
const removeFile = (path: string) => `files/nodes${path}: null`
const conflictedMotd = String.raw`files/nodes/etc/motd: "<<<<<<< HEAD\na\n=======\nb\n>>>>>>> main\n"`
const sshdFile = (text: string) => [
  ...customFile('/etc/ssh/sshd_config.d/mine.conf', 'onChange: [{ unit: ssh.service, do: reload }]'),
  `files/nodes/etc/ssh/sshd_config.d/mine.conf: "${text}\\n"`,
]

const short = (keys: string) => custom(`mine: { hosts: [nodes], ${keys} }`)
const actions = (list: string) => [short(`packages: [htop], onChange: [${list}]`)]

export const customMistakes: readonly Mistake[] = [
  ['error item-empty', [short('')], 'packages: [htop]', short('packages: [htop]'), customFile('/etc/motd')],
  ['acceptable command-without-shell', actions('{ run: id -u }'), 'run: [id, -u]', actions('{ run: [id, -u] }')],
  [
    'acceptable command-not-template',
    actions("{ run: [id, '{{ host.name }}'] }"),
    /is not replaced/,
    actions('{ run: [id, root] }'),
  ],
  ['warning command-repeated', actions('{ run: id }, { run: id }'), /only once/],
  [
    'acceptable command-needs-removed-file',
    customFile('/opt/stop', 'onRemove: [{ run: [sh, /opt/stop] }]'),
    /already gone/,
    short('onRemove: [{ run: id }]'),
  ],
  [
    'acceptable script-not-executable',
    customFile('/etc/cron.daily/job'),
    "{ path: /etc/cron.daily/job, mode: '0755' }",
    short("files: [{ path: /etc/cron.daily/job, mode: '0755' }]"),
  ],
  [
    'acceptable template-without-extension',
    [...customFile('/etc/motd'), String.raw`files/nodes/etc/motd: "{{ host.name }}\n"`],
    'rename it to lab/files/nodes/etc/motd.njk',
    ['files/nodes/etc/motd: null', String.raw`files/nodes/etc/motd.njk: "{{ host.name }}\n"`],
  ],
  ['warning windows-line-endings', [...customFile('/etc/motd'), String.raw`files/nodes/etc/motd: "a\r\n"`], /CRLF/],
  [
    'error access-layer',
    [example, forwarding('files: [/etc/ssh/sshd_config.d/10-lab.conf]')],
    /controls access to the host, .*"forwarding" is in the layer "router"/,
  ],
  [
    'error bad-pattern',
    [example, forwarding('probe: [{ title: a, run: [id], stdout: ( }]')],
    /not a valid regular expression/,
  ],
  ['warning file-not-loaded', [everyday, ...customFile('/etc/nftables.conf')], /does not load/],
  [
    'warning file-not-loaded',
    customFile('/etc/default/ssh'),
    'onChange: [{ unit: ssh.service, do: restart }]',
    customFile('/etc/default/ssh', 'onChange: [{ unit: ssh.service, do: restart }]'),
  ],
  ['warning file-not-read', [everyday, ...customFile('/etc/sysctl.conf')], /Debian 13/],
  [
    'acceptable file-not-read',
    customFile('/etc/sudoers.d/my.rules'),
    'without a dot',
    [removeFile('/etc/sudoers.d/my.rules'), ...customFile('/etc/sudoers.d/rules')],
  ],
  [
    'acceptable file-not-read',
    customFile('/etc/ssh/sshd_config.d/mine'),
    '".conf"',
    [removeFile('/etc/ssh/sshd_config.d/mine'), ...customFile('/etc/ssh/sshd_config.d/mine.conf')],
  ],
  ['warning file-not-read', customFile('/etc/ssh/sshd_config.d/banner.txt'), /sshd ignores/],
  [
    'warning file-not-read',
    customFile('/etc/sysctl.conf'),
    '/etc/sysctl.d/60-lab.conf',
    [removeFile('/etc/sysctl.conf'), ...customFile('/etc/sysctl.d/60-lab.conf')],
  ],
  [
    'warning file-not-read',
    customFile('/etc/ntp.conf'),
    '/etc/ntpsec/ntp.conf',
    [removeFile('/etc/ntp.conf'), ...customFile('/etc/ntpsec/ntp.conf')],
  ],
  [
    'error file-taken',
    [example, custom('masquerade: { files: [/etc/sysctl.d/60-forwarding.conf] }')],
    /"forwarding" already writes/,
  ],
  [
    'error firewall-port',
    [
      example,
      'files/nodes/etc/nftables.conf.njk: "table inet x {\\n  chain y {\\n    type filter hook input priority 0\\n    tcp dport 22 drop\\n  }\\n}\\n"',
    ],
    /"tcp dport 22 drop" .* blocks port 22.* pve1/,
  ],
  ['acceptable merge-conflict', [everyday, ...customFile('/etc/motd'), conflictedMotd], /merge conflict/],
  ['acceptable merge-conflict', [...customFile('/etc/motd'), conflictedMotd], 'keep one side', customFile('/etc/motd')],
  ['error no-key', [example, forwarding('files: [/root/.ssh/authorized_keys]')], /no public key, .* pve1 as root/],
  ['error path-in-pmxcfs', [example, forwarding('files: [/etc/pve/storage.cfg]')], /cluster file system/],
  [
    'error path-in-pmxcfs',
    [
      custom('mine: { hosts: [nodes], title: Mine, layer: access, files: [/etc/pve/mine.cfg] }'),
      'files/nodes/etc/pve/mine.cfg: "x\\n"',
    ],
    'remove the entry',
    ['services/custom.yaml: null', 'files/nodes/etc/pve/mine.cfg: null'],
  ],
  [
    'error path-not-plain',
    [example, forwarding('files: [/etc/../root/.ssh/authorized_keys]')],
    /not a normalized path/,
  ],
  [
    'error secret-in-file',
    [example, 'files/nodes/etc/sysctl.d/60-forwarding.conf: "password=hunter22\\n"'],
    /looks like a plaintext secret/,
  ],
  [
    'error secret-in-file',
    [...customFile('/etc/app.conf'), 'files/nodes/etc/app.conf: "password = x7Kq9mPz2Lw8Rt4v\\n"'],
    'secrets: [password]',
    [
      removeFile('/etc/app.conf'),
      'files/nodes/etc/app.conf.njk: "password = {{ secrets.password }}\\n"',
      custom('mine: { files: [{ path: /etc/app.conf, secrets: [password] }] }'),
    ],
  ],
  [
    'error secret-without-template',
    [example, forwarding('files: [{ path: /etc/sysctl.d/60-forwarding.conf, secrets: [password] }]')],
    /is not a template/,
  ],
  ['error source-missing', [example, forwarding('files: [/etc/sysctl.d/60-forwardng.conf]')], /has no source/],
  ['warning source-unused', [example, custom('forwarding: null')], /60-forwarding\.conf is not used/],
  ['warning source-unused', ['files/nodes/etc/motd: "x\\n"'], 'or remove the file', 'files/nodes/etc/motd: null'],
  [
    'warning source-unused',
    [...customFile('/etc/motd'), 'files/nodes/etc/issue: "# empty\\n"'],
    'remove the file',
    removeFile('/etc/issue'),
    custom('mine: { files: [/etc/motd, /etc/issue] }'),
  ],
  [
    'error sshd-key',
    sshdFile('PubkeyAuthentication no'),
    'PubkeyAuthentication yes',
    sshdFile('PubkeyAuthentication yes'),
  ],
  ['error sshd-port', sshdFile('Port 2222'), 'add "Port 22"', sshdFile('Port 22')],
  [
    'error template-fails',
    [example, 'files/nodes/etc/nftables.conf.njk: "a\\n{{ nope }}\\n"'],
    /nftables\.conf\.njk:2: "nope" is not defined/,
  ],
  ['error unknown-host', [example, forwarding('hosts: [node]')], /no host and no group "node"/],
  [
    'acceptable unknown-interruption',
    customFile('/etc/motd', 'interrupts: [net:lam]'),
    /protects nothing/,
    short('interrupts: [net:lan]'),
  ],
]
