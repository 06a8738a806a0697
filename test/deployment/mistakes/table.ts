/**
 * Ordinary mistakes that `check` cannot see. Each is made in the lab of the histories: the nodes pve1 and pve2, the
 * container wiki and the VM mail.
 */

/** By path in the lab. An object is merged into the YAML file, a string is the file's text, and null deletes. */
export type LabPatch = Readonly<Record<string, object | string | null>>

export interface Mistake {
  /** Deployed first. */
  readonly before?: LabPatch
  /** What the hosts have from elsewhere, by "host:path". */
  readonly hostFiles?: Readonly<Record<string, string>>
  /** No package can be downloaded while a container's configuration has this text. */
  readonly offlineWith?: string
  /** The change, with its mistake or corrected. */
  change(ok: boolean): LabPatch
  /** The mistake deploys, and takes its service down once the hosts have these files, by "host:path". */
  readonly later?: Readonly<Record<string, string>>
  /** Must match the reason of the failed deployment or, with `later`, what the repair prints. */
  readonly says: RegExp
}

/** Simulated hosts run commands on this machine, so a path needs the host's folder in front. */
const onHost = (script: string) => ['sh', '-c', script.replaceAll(' /', ' "$QUORATE_ROOT"/')]
const probe = (run: readonly string[], more: object = {}) => [{ title: 'it works', run, withinSeconds: 0, ...more }]
/** The test doubles of the daemons reject a file with this line. */
const syntax = (ok: boolean) => (ok ? '# valid\n' : '# embedded: refuse\n')
const installing = { 'lab.yaml': { packages: 'install' } }

function item(keys: object, files: Record<string, string> = { '/etc/app.conf': 'good\n' }, name = 'app'): LabPatch {
  const definition = { title: name, hosts: ['pve1'], layer: 'monitoring', files: Object.keys(files), ...keys }
  const sources = Object.entries(files).map(([path, text]) => [`files/all${path}`, text])
  return { 'services/custom.yaml': { [name]: definition }, ...Object.fromEntries(sources) }
}

function combine(...patches: LabPatch[]): LabPatch {
  const custom = Object.assign({}, ...patches.map((patch) => patch['services/custom.yaml']))
  return Object.assign({}, ...patches, { 'services/custom.yaml': custom })
}

const config = (ok: boolean, version = 1) => ({ '/etc/app.conf': `${ok ? 'good' : 'bad'} ${version}\n` })
const readConfig = onHost('grep -q good /etc/app.conf')
const service = (script: string, unit = 'app.service') =>
  item(
    { onChange: [{ unit, do: 'restart' }] },
    {
      '/etc/app.sh': `${script}\n`,
      '/etc/systemd/system/app.service':
        '[Service]\nType=oneshot\nRemainAfterExit=yes\nExecStart=/bin/sh /etc/app.sh\n[Install]\nWantedBy=multi-user.target\n',
    },
  )
/** Runs after the steps of the guests and of the other items. */
const lateItem = (ok: boolean) =>
  item({ layer: 'access', probe: probe([String(ok)]) }, { '/etc/late.conf': 'late\n' }, 'late')
const wiki = (keys: object) => ({ 'guests/wiki.yaml': keys })
const shop = (keys: object) => ({
  'guests/shop.yaml': {
    type: 'lxc',
    vmid: 130,
    node: 'pve1',
    memory: '1GiB',
    addresses: { public: '192.0.2.130' },
    create: {},
    ...keys,
  },
})

/** Works with a bad file until the host is under load. */
const pool = (ok: boolean, version: number, keys: object = {}) =>
  item(
    {
      hosts: ['nodes'],
      minimum: 1,
      soak: 0,
      onChange: [{ run: ['true'] }],
      probe: probe(onHost('test ! -e /var/load || grep -q good /etc/app.conf')),
      ...keys,
    },
    config(ok, version),
  )
const server = (admits: string) => item({}, { '/etc/server.conf': `${admits}\n` }, 'server')
const isAdmitted = onHost('grep -q wiki /../pve1/etc/server.conf')
const client = (keys: object, version = 1) =>
  item({ hosts: ['wiki'], onChange: [{ run: ['true'] }], probe: probe(isAdmitted), ...keys }, config(true, version))
const daemon = (text: string) =>
  combine(
    installing,
    item(
      { packages: { haproxy: '/usr/sbin/haproxy' }, onChange: [{ unit: 'haproxy.service', do: 'reload' }] },
      { '/etc/haproxy/haproxy.cfg': `# ${text}\n` },
    ),
  )

export const mistakes: Readonly<Record<string, Mistake>> = {
  'an item without files misspells its package': {
    before: installing,
    change: (ok) => ({
      'services/custom.yaml': { tools: { hosts: ['nodes', 'wiki'], packages: [ok ? 'htop' : 'htpo'] } },
    }),
    says: /htpo/,
  },
  "a new item's command fails on its file": {
    change: (ok) => item({ hosts: ['nodes'], onChange: [{ run: readConfig }] }, config(ok)),
    says: /grep -q good/,
  },
  "a new item's command is misspelt": {
    change: (ok) => item({ onChange: [{ run: [ok ? 'true' : 'ture'] }] }),
    says: /ture/,
  },
  "a new item's command does not return": {
    change: (ok) => item({ maxSeconds: 1, onChange: [{ run: ['sleep', ok ? '0' : '600'] }] }),
    says: /sleep|too slow|in time/,
  },
  'a unit name is misspelt': {
    change: (ok) => service('exit 0', ok ? 'app.service' : 'ap.service'),
    says: /ap\.service/,
  },
  'a new unit does not start': { change: (ok) => service(ok ? 'exit 0' : 'exit 1'), says: /app\.service/ },
  'an edit stops a running unit': {
    before: service('true'),
    change: (ok) => service(ok ? 'exit 0' : 'exit 1'),
    says: /app\.service/,
  },
  'an edit breaks a command that worked': {
    before: item({ onChange: [{ run: readConfig }] }, config(true)),
    change: (ok) => item({ onChange: [{ run: readConfig }] }, config(ok, 2)),
    says: /grep -q good/,
  },
  'a command that worked gets a wrong option': {
    before: item({ onChange: [{ run: ['date'] }] }, config(true)),
    change: (ok) => item({ onChange: [{ run: ['date', ok ? '--utc' : '--ucs'] }] }, config(true, 2)),
    says: /--ucs/,
  },
  'a probe expects another exit code': {
    change: (ok) => item({ probe: probe(['false'], { exit: [ok ? 1 : 0] }) }),
    says: /it works/,
  },
  'a probe expects other output': {
    change: (ok) => item({ probe: probe(['echo', 'ready'], { stdout: ok ? 'ready' : 'running' }) }),
    says: /running/,
  },
  "a probe's program is not installed": {
    change: (ok) =>
      combine(
        installing,
        item({
          probe: probe(onHost('test -x /usr/bin/tool')),
          ...(ok && { packages: { tool: '/usr/bin/tool' } }),
        }),
      ),
    says: /usr\/bin\/tool/,
  },
  "an item's check rejects its file": {
    change: (ok) => item({ check: probe(['haproxy', '-c', '-f', '/etc/app.conf']) }, { '/etc/app.conf': syntax(ok) }),
    hostFiles: { 'pve1:/usr/sbin/haproxy': '' },
    says: /haproxy -c/,
  },
  'a directory is misspelt': { change: (ok) => item({ directories: [ok ? '/etc' : '/ect'] }), says: /\/ect/ },
  'a file belongs to the administrator': {
    hostFiles: { 'pve1:/etc/app.conf': 'by hand\n' },
    change: (ok) => item({}, { [ok ? '/etc/app.d/lab.conf' : '/etc/app.conf']: 'good\n' }),
    says: /\/etc\/app\.conf/,
  },
  'a command works on the first node only': {
    change: (ok) => ({
      ...item({ hosts: ['nodes'], layer: 'access', onChange: [{ run: readConfig }] }),
      'files/all/etc/app.conf': null,
      'files/pve1/etc/app.conf': 'good\n',
      'files/pve2/etc/app.conf': ok ? 'good\n' : 'bad\n',
    }),
    says: /grep -q good/,
  },
  'a later item fails after a new command has run': {
    change: (ok) => combine(item({ onChange: [{ run: readConfig }] }), lateItem(ok)),
    says: /it works/,
  },
  'an item fails because of the file of an earlier one': {
    change: (ok) =>
      combine(
        item({}, config(ok)),
        item({ layer: 'access', probe: probe(readConfig) }, { '/etc/proxy': '\n' }, 'proxy'),
      ),
    says: /grep -q good/,
  },
  "an edit fails the probe of a group's first member": {
    before: item({ hosts: ['nodes'], minimum: 1, soak: 0, probe: probe(readConfig) }, config(true)),
    change: (ok) => ({ 'files/all/etc/app.conf': ok ? 'good 2\n' : 'bad 2\n' }),
    says: /grep -q good/,
  },
  'a package is needed, but the lab installs none': {
    change: (ok) => combine(ok ? installing : {}, item({ packages: { tool: '/usr/bin/tool' } })),
    says: /tool/,
  },
  'a package name is misspelt': {
    change: (ok) => combine(installing, item({ packages: { [ok ? 'tool' : 'toool']: '/usr/bin/tool' } })),
    says: /toool/,
  },
  'a package does not have the named path': {
    change: (ok) => combine(installing, item({ packages: { tool: ok ? '/usr/bin/tool' : '/usr/sbin/tool' } })),
    says: /usr\/sbin\/tool/,
  },
  "a package's installation script fails": {
    hostFiles: { 'wiki:/run/sim/archive/dkms-tool': 'path /usr/bin/dkms-tool\nbreaks it needs kernel headers\n' },
    change: (ok) =>
      combine(
        installing,
        item({ hosts: ['wiki'], packages: ok ? { tool: '/usr/bin/tool' } : { 'dkms-tool': '/usr/bin/dkms-tool' } }),
      ),
    says: /dkms-tool/,
  },
  'a package would remove another': {
    hostFiles: {
      'pve1:/run/sim/archive/exim': 'path /usr/sbin/exim\nremoves postfix\n',
      'pve1:/run/sim/dpkg/postfix': 'ii\n',
    },
    change: (ok) =>
      combine(installing, item({ packages: ok ? { tool: '/usr/bin/tool' } : { exim: '/usr/sbin/exim' } })),
    says: /postfix/,
  },
  'another file overrides a kernel parameter': {
    hostFiles: {
      'pve1:/etc/sysctl.d/zzz-app.conf': 'vm.swappiness = 99\n',
      'pve1:/run/sim/archive/procps': 'path /usr/sbin/sysctl\n',
      'pve2:/etc/sysctl.d/README': '',
    },
    change: (ok) => ({
      ...installing,
      'services/sysctl.yaml': { values: { [ok ? 'pve2' : 'nodes']: { 'vm.swappiness': 10 } } },
    }),
    says: /vm\.swappiness/,
  },
  'sshd rejects a drop-in': {
    change: (ok) =>
      item(
        { layer: 'access', onChange: [{ unit: 'ssh.service', do: 'reload' }] },
        { '/etc/ssh/sshd_config.d/50-app.conf': syntax(ok) },
      ),
    says: /sshd|ssh\.service/,
  },
  'a daemon does not start with its configuration': {
    change: (ok) =>
      combine(
        installing,
        item(
          { packages: { haproxy: '/usr/sbin/haproxy' }, onChange: [{ unit: 'haproxy.service', do: 'restart' }] },
          { '/etc/haproxy/haproxy.cfg': syntax(ok) },
        ),
      ),
    says: /haproxy/,
  },
  'nothing listens on the new SSH port': {
    change: (ok) => combine(item({}), { 'lab.yaml': { management: { port: ok ? 22 : 2222 } } }),
    says: /2222/,
  },
  "a node's address is mistyped": {
    change: (ok) =>
      combine(item({}), {
        'nodes/pve2.yaml': { addresses: { public: { address: ok ? '192.0.2.12' : '192.0.2.21' } } },
      }),
    says: /192\.0\.2\.21/,
  },
  'a shorter retention would prune backups': {
    change: (ok) => ({ 'services/proxmox.yaml': { backups: { keep: { days: ok ? 10 : 1 } } } }),
    says: /backups/,
  },
  'Proxmox VE rejects an option of a guest': {
    change: (ok) => wiki({ create: { options: { [ok ? 'cpuunits' : 'bogus']: 200 } } }),
    says: /bogus/,
  },
  'a guest does not start with a new feature': {
    hostFiles: { 'pve1:/run/sim/fails-to-start': 'keyctl=1\n' },
    change: (ok) => wiki({ create: { features: ['nesting', ok ? 'fuse' : 'keyctl'] } }),
    says: /startup for container|wiki/,
  },
  'a disk would shrink': { change: (ok) => wiki({ create: { disk: ok ? '10GiB' : '1GiB' } }), says: /shrink/ },
  'a step fails after a disk has grown': {
    change: (ok) => combine(wiki({ create: { disk: '16GiB' } }), lateItem(ok)),
    says: /it works/,
  },
  'a step fails after a guest has migrated': {
    change: (ok) => combine(wiki({ node: 'pve2' }), lateItem(ok)),
    says: /it works/,
  },
  'a renamed guest gets a wrong file': {
    change: (ok) => ({
      ...item({ hosts: ['docs'], probe: probe(readConfig) }, config(ok)),
      'guests/wiki.yaml': null,
      'guests/docs.yaml': {
        ...shop({ vmid: 110, backup: 'daily', addresses: { public: '192.0.2.110' } })['guests/shop.yaml'],
        create: { disk: '8GiB', features: ['nesting'] },
      },
    }),
    says: /grep -q good/,
  },
  'a new guest gets a wrong file': {
    change: (ok) => combine(shop({}), item({ hosts: ['shop'], probe: probe(readConfig) }, config(ok))),
    says: /grep -q good/,
  },
  "a new guest's gateway is wrong, so that it gets no packages": {
    offlineWith: 'gw=192.0.2.254',
    change: (ok) =>
      combine(
        installing,
        shop({ addresses: { public: { address: '192.0.2.130', gateway: ok ? '192.0.2.1' : '192.0.2.254' } } }),
        item({ hosts: ['shop'], packages: { tool: '/usr/bin/tool' } }),
      ),
    says: /Failed to fetch/,
  },
  "a new guest's template does not exist": {
    change: (ok) => shop({ create: { template: ok ? 'debian-13-standard' : 'debian-13-standart' } }),
    says: /standart.*it offers .*debian-13-standard/,
  },
  "a new guest's storage does not exist": {
    change: (ok) => shop({ create: { storage: ok ? 'local-lvm' : 'local-zfs' } }),
    says: /local-zfs/,
  },
  'Proxmox VE rejects an option of a new guest': {
    change: (ok) => shop({ create: { options: { [ok ? 'cpuunits' : 'bogus']: 200 } } }),
    says: /bogus/,
  },
  'a new guest does not start': {
    hostFiles: { 'pve1:/run/sim/fails-to-start': 'keyctl=1\n' },
    change: (ok) => shop({ create: { features: ['nesting', ok ? 'fuse' : 'keyctl'] } }),
    says: /startup for container/,
  },
  "a new guest's VMID is in use": {
    hostFiles: {
      'pve1:/etc/pve/nodes/pve1/lxc/131.conf':
        'hostname: other\nmemory: 512\nrootfs: local-lvm:vm-131-disk-0,size=4G\n',
    },
    change: (ok) => shop({ vmid: ok ? 130 : 131 }),
    says: /131/,
  },
  "a new guest's bridge does not exist": {
    change: (ok) => ({
      ...shop({ addresses: { public: '192.0.2.130', dmz: '198.51.100.130' } }),
      'networks.yaml': { dmz: { carrier: 'physical', subnets: ['198.51.100.0/24'], bridge: ok ? 'vmbr1' : 'vmbr7' } },
    }),
    hostFiles: { 'pve1:/run/sim/bridges': 'vmbr0\nvmbr1\n' },
    says: /vmbr7/,
  },
  'an edit later takes all members of a group down': {
    before: pool(true, 1),
    change: (ok) => pool(ok, 2),
    later: { 'pve1:/var/load': '', 'pve2:/var/load': '' },
    says: /custom\.app@pve1 was down[^]*custom\.app@pve2 was down/,
  },
  'an edit later takes down the member that is changed last': {
    before: pool(true, 1),
    change: (ok) => pool(ok, 2),
    later: { 'pve2:/var/load': '' },
    says: /custom\.app@pve2 was down/,
  },
  'a new group later goes down': {
    change: (ok) => pool(ok, 1),
    later: { 'pve1:/var/load': '', 'pve2:/var/load': '' },
    says: /custom\.app@pve1 was down/,
  },
  'an edit that also restarts its guest later takes a service down': {
    before: pool(true, 1, { hosts: ['wiki', 'pve1'] }),
    change: (ok) =>
      combine(
        pool(ok, 2, { hosts: ['wiki', 'pve1'] }),
        wiki({ create: { features: ['nesting', ok ? 'fuse' : 'keyctl'] } }),
      ),
    later: { 'wiki:/var/load': '' },
    says: /custom\.app@wiki was down/,
  },
  "a guest's service goes down after it has migrated": {
    before: pool(true, 1, { hosts: ['wiki', 'pve1'] }),
    change: (ok) => combine(pool(ok, 2, { hosts: ['wiki', 'pve1'] }), wiki({ node: 'pve2' })),
    later: { 'wiki:/var/load': '' },
    says: /custom\.app@wiki was down/,
  },
  'a daemon that is only reloaded later crashes': {
    before: daemon('first'),
    change: (ok) => daemon(ok ? 'stable' : 'unstable'),
    later: { 'pve1:/run/sim/units/haproxy.service': 'ActiveState=failed\n' },
    says: /reload haproxy\.service/,
  },
  'a probe is misspelt in a commit that changes no file': {
    before: pool(true, 1),
    change: (ok) => (ok ? pool(true, 2) : pool(true, 1, { probe: probe(onHost('grep -q good /etc/pap.conf')) })),
    later: {},
    says: /confirmed in/,
  },
  'the server on another host does not admit a new client': {
    before: server('nobody'),
    change: (ok) => combine(server(ok ? 'wiki' : 'nobody'), client({})),
    says: /server\.conf/,
  },
  "an edit of the server on another host locks out a group's member": {
    before: combine(server('wiki'), client({ minimum: 0, soak: 0, layer: 'names' })),
    change: (ok) =>
      combine(server(ok ? 'shop wiki' : 'shop'), client({ minimum: 0, soak: 0, layer: 'names' }, ok ? 2 : 1)),
    later: {},
    says: /confirmed in/,
  },
}
