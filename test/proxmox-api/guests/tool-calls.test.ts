/** Every Proxmox VE program needs a second or more to start, so a new guest may cost only a few calls. */
import { mkdirSync, readFileSync, renameSync, writeFileSync } from 'node:fs'
import { dirname } from 'node:path'
import { test } from 'uvu'
import * as assert from 'uvu/assert'
import { renderers } from '../../../renderers/index.ts'
import type { DeployOutcome } from '../../../scripts/lib/engine/outcome.ts'
import { assertFailure } from '../../tools/assert-refused.ts'
import { useAndClose } from '../../tools/closing.ts'
import { expectSuccess } from '../../tools/succeeded.ts'
import { hostFilePath, startTestBench } from '../../deployment/bench.ts'
import { interceptMessages } from '../../deployment/intercept-messages.ts'
import { renderGuestLab } from '../../deployment/labs/guest-lab.ts'

/** A test double for the Perl modules that prefetch-storages.sh loads. It answers as the simulated pvesh does. */
const storageApiDouble = String.raw`use JSON::PP;
@JSON::ISA = "JSON::PP"; $INC{"JSON.pm"} = 1;
system "echo storage API >>$ENV{QUORATE_ROOT}/run/calls";
sub get { my $json = qx(pvesh.real get /nodes/pve1/storage$_[0]); die if $?; decode_json($json) }
sub PVE::INotify::nodename { "pve1" }
sub PVE::RPCEnvironment::setup_default_cli_env {}
sub PVE::API2::Storage::Status::index { get("") }
sub PVE::API2::Storage::Content::index { get("/$_[1]{storage}/content" . ($_[1]{vmid} ? " --vmid $_[1]{vmid}" : "")) }
sub PVE::API2::Storage::Content::info { get("/$_[1]{storage}/content/$_[1]{volume}") }
1;
`
/** Once for each node that gets a VM. */
const memoryQuery = 'pvesh get'
const storageCfg = 'dir: local\n\tpath /var/lib/vz\n\tcontent import,snippets,vztmpl\n'
const template = (version: string) => `var/lib/vz/template/cache/debian-13-standard_${version}_amd64.tar.zst`

const guest = (vmid: number, type = 'lxc', create = '') =>
  `type: ${type}\nvmid: ${vmid}\nnode: pve1\naddresses: { public: 192.0.2.${vmid} }\ncreate: { ${create} }\n`

interface CountingNode {
  readonly write: (path: string, text: string) => void
  /** `beforeCreation` runs before each guest's creation starts on the node. */
  readonly deploy: (beforeCreation?: () => Promise<void>) => Promise<DeployOutcome>
  readonly calls: () => readonly string[]
  readonly sleep: (ms: number) => Promise<void>
}

function withNewGuests(
  guests: Readonly<Record<string, string>>,
  use: (node: CountingNode) => Promise<void>,
  proxmox = '',
) {
  const files = Object.fromEntries(Object.entries(guests).map(([name, text]) => [`guests/${name}.yaml`, text]))
  const lab = renderGuestLab({
    'services/hosts.yaml': null,
    'nodes/pve2.yaml': null,
    'services/proxmox.yaml': `version: 9\n${proxmox}`,
    ...files,
  })
  const options = { proxmox: 'clustered', uncreatedGuests: Object.keys(guests) } as const
  return useAndClose(startTestBench(lab, 20, renderers, options), async (bench) => {
    const at = (path: string) => hostFilePath(bench, 'pve1', path)
    const write = (path: string, text: string) => {
      mkdirSync(dirname(at(path)), { recursive: true })
      writeFileSync(at(path), text, { mode: 0o755 })
    }
    for (const name of ['pct', 'qm', 'pvesh', 'pvesm', 'pveam']) {
      renameSync(at(`../.lab/bin/${name}`), at(`../.lab/bin/${name}.real`))
      write(`../.lab/bin/${name}`, `#!/bin/sh\necho "${name} $1" >>"$QUORATE_ROOT/run/calls"\nexec "$0.real" "$@"\n`)
    }
    write('usr/share/perl5/PVE/API2/Storage/Status.pm', storageApiDouble)
    write('etc/pve/storage.cfg', storageCfg)
    write(template('13.1-2'), '')
    await use({
      write,
      deploy: (beforeCreation) =>
        bench.deployOnce(lab, {
          connect: interceptMessages(bench.connect, async ({ verb }, send) => {
            if (verb === 'make') await beforeCreation?.()
            return await send()
          }),
        }),
      calls: () => readFileSync(at('run/calls'), 'utf8').trim().split('\n'),
      sleep: (ms) => bench.lab.clock.sleep(ms),
    })
  })
}

test('creating a container takes four calls of Proxmox VE programs', () =>
  withNewGuests({ wiki: guest(110) }, async ({ deploy, calls }) => {
    await expectSuccess(deploy())
    assert.equal(calls(), ['storage API', 'pct create', 'pct start', 'pct exec'])
  }))

test('the guests of one run share the query of the storages', () =>
  withNewGuests(
    { wiki: guest(110), work: guest(120, 'vm', "image: 'local:import/debian.qcow2'") },
    async ({ deploy, calls }) => {
      await expectSuccess(deploy())
      const vm = ['qm create', 'qm disk', 'qm start', 'qm guest']
      assert.equal(calls(), ['storage API', memoryQuery, 'pct create', 'pct start', 'pct exec', ...vm])
    },
  ))

test('pvesm is not asked for a download or a vendor file that is already there', () => {
  const source = `image: { url: 'http://127.0.0.1:9/a.raw', sha256: ${'a'.repeat(64)} }, cloudInit: { packages: [htop] }`
  return withNewGuests({ wiki: guest(110, 'vm', source) }, async ({ deploy, write, calls }) => {
    write(`var/lib/vz/import/quorate-${'a'.repeat(64)}.raw`, '')
    await expectSuccess(deploy())
    // The one call is for writing the new vendor file.
    assert.equal(calls(), ['storage API', memoryQuery, 'pvesm path', 'qm create', 'qm disk', 'qm start', 'qm guest'])
  })
})

test('the storages are checked again for a guest that has waited a minute', () =>
  withNewGuests({ wiki: guest(110), work: guest(120) }, async ({ deploy, write, sleep }) => {
    const { failure } = await deploy(async () => {
      write('run/volumes/local-lvm.vm-120-disk-0', 'data')
      await sleep(61_000)
    })
    assertFailure(failure, 'guest-conflict', ['work', 'local-lvm:vm-120-disk-0'])
  }))

test('the storages are checked again after a step has changed them', () =>
  withNewGuests(
    { wiki: guest(110) },
    async ({ deploy, write }) => {
      write('run/volumes/more.vm-110-disk-0', 'data')
      assertFailure((await deploy()).failure, 'guest-conflict', ['more:vm-110-disk-0'])
    },
    'storage: { more: { dir: /srv, content: [rootdir] } }\n',
  ))

test('a share that the query itself mounts is searched too, although that call reports it as inactive', () =>
  withNewGuests({ wiki: guest(110) }, async ({ deploy, write, calls }) => {
    const mountingDouble = String.raw`
sub PVE::API2::Storage::Status::index {
  my $mounts = "$ENV{QUORATE_ROOT}/proc/mounts";
  return get("") if -s $mounts;
  system "echo share >$mounts";
  return [map { +{ %$_, active => $_->{storage} eq "local" ? 1 : 0 } } @{ get("") }];
}
1;`
    write('usr/share/perl5/PVE/API2/Storage/Status.pm', storageApiDouble + mountingDouble)
    write('proc/mounts', '')
    write('etc/pve/storage.cfg', `${storageCfg}\ndir: share\n\tpath /srv\n\tcontent rootdir\n`)
    write('run/volumes/share.vm-110-disk-0', 'data')
    assertFailure((await deploy()).failure, 'guest-conflict', ['share:vm-110-disk-0'])
    assert.equal(calls(), ['storage API'], 'the first query finds it')
  }))

test('a storage that the combined query cannot read does not count as empty', () =>
  withNewGuests({ wiki: guest(110) }, async ({ deploy, write, calls }) => {
    write('run/sim/api/nodes/pve1/storage/local/content/110.json', 'no answer')
    assert.is((await deploy()).exit, 4)
    assert.equal(calls(), ['storage API', 'pvesh get'])
  }))

test('pvesh is asked if the Perl modules have changed, and pveam if the storage has its own folders', () =>
  withNewGuests({ wiki: guest(110) }, async ({ deploy, write, calls }) => {
    write('usr/share/perl5/PVE/API2/Storage/Status.pm', 'die')
    write('etc/pve/storage.cfg', `${storageCfg}\tcontent-dirs vztmpl=templates\n`)
    await expectSuccess(deploy())
    assert.equal(calls().slice(0, 5), ['pvesh get', 'pvesh get', 'pvesh get', 'pveam list', 'pct create'])
  }))

test('the unfinished download of a newer template is not used', () =>
  withNewGuests({ wiki: guest(110) }, async ({ deploy, write }) => {
    write(`${template('13.2-1')}.tmp_dwnl.100`, '')
    write('../.lab/bin/pct', '#!/bin/sh\necho "$3" >&2\nexit 1\n')
    assertFailure((await deploy()).failure, 'guest-create-failed', ['debian-13-standard_13.1-2_amd64.tar.zst'])
  }))

test.run()
