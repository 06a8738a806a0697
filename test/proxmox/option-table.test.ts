/** Compares the table of passed-through options with the schemas of the real qm and pct. */
import { isDeepStrictEqual } from 'node:util'
import { test } from 'uvu'
import * as assert from 'uvu/assert'
import { bindMountKind, pciKind } from '../../renderers/shared/guests/devices.ts'
import { diskKind, rootDiskKind } from '../../renderers/shared/guests/disks.ts'
import { nicKind } from '../../renderers/shared/guests/nics.ts'
import { findOptionKeyRefusal } from '../../renderers/shared/guests/option-checks.ts'
import { findOption, knownOptions, type OptionScope } from '../../renderers/shared/guests/option-table.ts'
import { findSubOptionRefusal } from '../../renderers/shared/guests/sub-options.ts'
import { bootNodes } from './harness/nodes.ts'

interface PveSchema {
  readonly type?: string
  readonly minimum?: number | string
  readonly maximum?: number | string
  readonly enum?: readonly string[]
  readonly pattern?: string
  readonly alias?: string
  readonly default_key?: number
  readonly format?: Readonly<Record<string, PveSchema>>
}

/** Prints the keys of VMs and of containers, each with the properties of its value. */
const script = String.raw`perl -MJSON -MPVE::QemuServer -MPVE::LXC -e '
sub describe {
  my ($all) = @_;
  return { map {
    my $schema = $all->{$_};
    my $format = ref $schema->{format} ? $schema->{format} : PVE::JSONSchema::get_format($schema->{format} // "");
    $_ => { %$schema, pattern => "$schema->{pattern}", format => ref $format eq "HASH" ? describe($format) : {} };
  } keys %$all };
}
print JSON->new->ascii->allow_unknown->allow_blessed->encode([map { describe($_) } PVE::QemuServer::json_config_properties({}), PVE::LXC::Config->json_config_properties({})])'`

const nodes = await bootNodes(1)
const [vm = {}, lxc = {}] = JSON.parse(await nodes.sh('pve1', script)) as Record<string, PveSchema>[]
test.after(() => nodes.twin.close())

const hardware = {
  scsi: [vm['scsi0'], diskKind],
  virtio: [vm['virtio0'], diskKind],
  sata: [vm['sata0'], diskKind],
  ide: [vm['ide0'], diskKind],
  rootfs: [lxc['rootfs'], rootDiskKind],
  mp: [lxc['mp0'], bindMountKind],
  'vm-net': [vm['net0'], nicKind],
  'lxc-net': [lxc['net0'], nicKind],
  hostpci: [vm['hostpci0'], pciKind],
} as const

const listSchemas = (scope: OptionScope) =>
  scope === 'vm' ? vm : scope === 'lxc' ? lxc : (hardware[scope][0]?.format ?? {})

/** The table keeps these values, because labs on earlier versions of Proxmox VE 9 can use them. */
const removedValues = ['ib700']

test('each option of the table has the type, range and values that Proxmox VE gives it', () => {
  assert.ok(knownOptions.length > 200)
  const differences = knownOptions.flatMap(({ scope, name, kind, range, values, digits, defaultKey }) => {
    const whole = listSchemas(scope)[name.replace('#', '0')]
    const schema = defaultKey === undefined ? whole : whole?.format?.[defaultKey]
    const { minimum = -Infinity, maximum = Infinity } = schema ?? {}
    if (digits !== undefined) assert.match(schema?.pattern ?? '', `{${digits}}`, name)

    const table = {
      type: ['boolean', 'integer', 'number'].includes(kind) ? kind : 'string',
      range: range ?? [-Infinity, Infinity],
      values: values?.filter((value) => !removedValues.includes(value) || schema?.enum?.includes(value)).toSorted(),
      isDefaultKey: defaultKey !== undefined,
    }
    const real = {
      type: schema?.type,
      range: [Number(minimum), Number(maximum)],
      values: schema?.enum?.map(String).toSorted(),
      isDefaultKey: schema?.default_key === 1 && schema !== whole && scope === 'vm',
    }
    return isDeepStrictEqual(table, real) ? [] : [{ option: `${name} of ${scope}`, table, real }]
  })
  assert.equal(differences, [])
})

test('each option of Proxmox VE is in the table, or is refused', () => {
  const scopes = new Set(knownOptions.map(({ scope }) => scope))
  const missing = [...scopes].flatMap((scope) =>
    Object.keys(listSchemas(scope)).flatMap((name) => {
      const refusal =
        scope === 'vm' || scope === 'lxc'
          ? findOptionKeyRefusal(scope, name)
          : findSubOptionRefusal(hardware[scope][1], name)
      return refusal === null && findOption(scope, name) === undefined ? `${name} of ${scope}` : []
    }),
  )
  // A VM has this one in ipconfigN, and check has a rule of its own for it.
  assert.equal(missing, ['ip6 of lxc-net'])
})

test.run()
