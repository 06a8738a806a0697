import prefetchScript from '../../../../scripts/lib/proxmox/prefetch-storages.sh'
import { shippedDoubles, type ContractSection } from '../row.ts'

const json = '--output-format json'
const offline = 'dir: away\\n\\tpath /mnt/away\\n\\tcontent backup\\n\\tis_mountpoint yes'
const isolated = '--onboot 0 --protection 0 --tags restored --bwlimit 1024000'

const withoutModules = 'it has no Perl modules, so quorate asks pvesh'

/** Prints each query that the script has answered, and whether pvesh gives the same reply, apart from order and usage. */
const comparePrefetch = (args: string) => `normalize() {
    perl -MJSON -0777 -ne 'my $reply = decode_json($_); print sort map {
      delete @$_{qw(avail used used_fraction)}; $_->{content} = [sort split /,/, $_->{content}]; to_json($_, { canonical => 1 })
    } ref $reply eq "ARRAY" ? @$reply : $reply'
  }
  echo ${Buffer.from(prefetchScript.text).toString('base64')} | base64 -d | sh -s pve1 ${args} | LC_ALL=C sort |
  while IFS='\t' read -r query reply; do
    expected=$(pvesh get $query ${json} </dev/null | normalize)
    if [ "$(printf %s "$reply" | normalize)" = "\${expected:-nothing}" ]; then echo "same $query"; else echo "$query: $reply, not $expected"; fi
  done`

export const storage: ContractSection = {
  name: 'storage',
  nodes: 'one',
  given: `storages '${offline}'; vm 301`,
  rows: [
    {
      title: 'the list of storages has their type, content and space',
      call: `pvesh get /nodes/pve1/storage --enabled 1 ${json}`,
      json: { storage: /./, type: /./, content: /rootdir/, active: 1, shared: 0, avail: Number, total: Number },
      doubles: shippedDoubles,
    },
    {
      title: 'an offline storage is listed as enabled, but not active',
      call: `pvesh get /nodes/pve1/storage --content backup --enabled 1 ${json}`,
      json: { storage: 'away', enabled: 1, active: 0 },
      doubles: [],
      except: { simulated: 'tests supply this answer', rehearsal: 'all are online' },
    },
    {
      title: 'a storage of other nodes is listed despite --enabled',
      given: `storages '${offline}' 'dir: theirs\\n\\tpath /mnt/theirs\\n\\tcontent images\\n\\tnodes pve9'`,
      call: `pvesh get /nodes/pve1/storage --enabled 1 ${json}`,
      json: { storage: 'theirs', enabled: 0, active: 0 },
      doubles: [],
      except: { simulated: 'tests supply this answer', rehearsal: 'it omits the storage' },
    },
    {
      title: 'the content of an offline storage is an error, not an empty list',
      call: `pvesh get /nodes/pve1/storage/away/content ${json}`,
      exit: 'nonzero',
      stdout: /^$/,
      stderr: /unable to activate storage 'away'/,
      doubles: [],
      except: { simulated: 'tests supply this answer', rehearsal: 'all are online' },
    },
    {
      title: 'the content of an unknown storage is an error',
      call: `pvesh get /nodes/pve1/storage/nowhere/content ${json}`,
      exit: 'nonzero',
      stderr: /storage 'nowhere' does not exist/,
      doubles: shippedDoubles,
    },
    {
      title: 'the content for a VMID has its disks',
      call: `pvesh get /nodes/pve1/storage/disks/content --vmid 301 ${json}`,
      json: { volid: /^disks:\S*vm-301-disk-0/, vmid: 301, content: 'images' },
      doubles: shippedDoubles,
    },
    {
      title: 'the content for any VMID has the images to import, without a VMID',
      call: `pvesh get /nodes/pve1/storage/local/content --vmid 399 ${json}`,
      json: { volid: /^local:import\//, content: 'import', vmid: undefined },
      doubles: shippedDoubles,
    },
    {
      title: "a backup's time is the one in its name, read in the node's time zone",
      given:
        'ln -sfb /usr/share/zoneinfo/America/Phoenix "$R/etc/localtime"; echo data | write "$R/var/lib/vz/dump/vzdump-lxc-398-2026_05_12-21_00_00.tar"',
      call: `pvesh get /nodes/pve1/storage/local/content --content backup --vmid 398 ${json}`,
      json: { vmid: 398, ctime: Date.parse('2026-05-12T21:00:00-07:00') / 1000 },
      effect: ['mv "$R/etc/localtime~" "$R/etc/localtime"; rm "$R"/var/lib/vz/dump/*-398-*', /^$/],
      doubles: [],
      except: { simulated: "it reports the file's time", rehearsal: 'it has no backups' },
    },
    {
      title: 'an image has its virtual size in bytes',
      call: `pvesh get "/nodes/pve1/storage/local/content/$image" ${json}`,
      json: { size: Number },
      doubles: shippedDoubles,
    },
    {
      title: 'the API handlers, called in one process, answer as pvesh does for every online storage',
      call: `pvesh get /nodes/pve1/storage --enabled 1 ${json}`,
      effect: [
        comparePrefetch('301 "$image"'),
        /^same \S+ --enabled 1\nsame \S+disks\/content --vmid 301\nsame \S+local\/content --vmid 301\nsame \S+qcow2\n$/,
      ],
      doubles: [],
      except: { simulated: withoutModules, rehearsal: withoutModules },
    },
    {
      title: 'the API handlers list the backups as pvesh does',
      given: 'mkdir -p /var/lib/vz/dump; echo data >/var/lib/vz/dump/vzdump-qemu-301-2026_01_02-03_04_05.vma',
      call: `pvesh get /nodes/pve1/storage --enabled 1 ${json}`,
      effect: [
        `${comparePrefetch('backups')}; rm /var/lib/vz/dump/vzdump-qemu-301-2026_01_02-03_04_05.vma`,
        /^same \S+ --enabled 1\n(?:same .*\n)*same \S+local\/content --content backup\n(?:same .*\n)*$/,
      ],
      doubles: [],
      except: { simulated: withoutModules, rehearsal: withoutModules },
    },
  ],
}

export const backups: ContractSection = {
  name: 'backups',
  nodes: 'one',
  given: 'storages; container 310; vm 311',
  rows: [
    {
      title: 'backup jobs have their storage, and their VMIDs as text',
      given: `printf 'vzdump: quorate-daily\\n\\tenabled 0\\n\\tschedule 02:30\\n\\tstorage local\\n\\tvmid 310,311\\n' | write "$pve/jobs.cfg"`,
      call: `pvesh get /cluster/backup ${json}`,
      json: { storage: 'local', vmid: '310,311' },
      doubles: ['simulated'],
    },
    {
      title: 'a backup job says whether it is disabled, and to which node and pool it is limited',
      given: `printf 'vzdump: apps\\n\\tenabled 0\\n\\tnode pve1\\n\\tpool apps\\n\\tschedule 02:30\\n' | write "$pve/jobs.cfg"`,
      call: `pvesh get /cluster/backup ${json}`,
      json: { id: 'apps', enabled: 0, node: 'pve1', pool: 'apps' },
      doubles: ['simulated'],
    },
    {
      title: "vzdump says that it has finished, and logs the guest's name",
      given: 'mkdir -p "$R/var/lib/vz/dump"',
      call: 'vzdump 310 --storage local --mode snapshot --remove 0 --bwlimit 1024000',
      stdout: /^INFO: Finished Backup of VM 310 \(/m,
      effect: ['cat "$R"/var/lib/vz/dump/vzdump-lxc-310-*.log', /^[\d: -]+INFO: CT Name: \S+$/m],
      doubles: ['simulated'],
    },
    {
      title: 'vzdump fails if its task does',
      call: 'vzdump 310 --storage nowhere --mode snapshot --remove 0',
      exit: 'nonzero',
      stderr: /storage 'nowhere' does not exist/,
      doubles: ['simulated'],
    },
    {
      title: 'backups have their VMID and time',
      call: `pvesh get /nodes/pve1/storage/local/content --content backup --vmid 310 ${json}`,
      json: { volid: /^local:backup\/[\w.-]+$/, vmid: 310, ctime: Number },
      doubles: ['simulated'],
      except: { rehearsal: 'it has no backups' },
    },
    {
      title: 'pvesm extractconfig prints the configuration in a backup',
      call: 'pvesm extractconfig "$(backup_of 310)"',
      stdout: /^hostname: guest310\n[^]*^rootfs: disks:\S+,size=1G$/m,
      doubles: ['simulated'],
    },
    {
      title: 'pct restore refuses a VMID that is taken',
      call: 'pct restore 310 "$(backup_of 310)" --rootfs disks:1',
      exit: 'nonzero',
      stderr: /CT 310 already exists on node 'pve1'/,
      doubles: ['simulated'],
    },
    {
      title: 'pct restore prefers the given options to those in the backup',
      call: `pct restore 312 "$(backup_of 310)" --rootfs disks:1 --net0 name=eth0,bridge=vmbr0,link_down=1 ${isolated}`,
      effect: [
        'conf 312',
        /^(?=[^]*\nnet0: .*link_down=1)(?=[^]*\ntags: restored\n)[^]*\nrootfs: disks:\S*vm-312-disk-0/,
      ],
      doubles: ['simulated'],
    },
    {
      title: 'qm create --archive prefers the given options to those in the backup',
      given: 'back_up_vm 311',
      call: `qm create 313 --archive "$(backup_of 311)" --storage disks --unique 1 --net0 virtio,bridge=vmbr0,link_down=1 ${isolated}`,
      effect: [
        'conf 313',
        /^(?=[^]*\nnet0: .*link_down=1)(?=[^]*\ntags: restored\n)[^]*\nscsi0: disks:\S*vm-313-disk-0/,
      ],
      doubles: ['simulated'],
    },
    {
      title: 'a backup can be protected, and then is listed as such with its size',
      call: 'pvesh set "/nodes/pve1/storage/local/content/$(backup_of 310)" --protected 1',
      effect: [
        `pvesh get /nodes/pve1/storage/local/content --content backup --vmid 310 ${json}`,
        /"protected":1,"size":[1-9]/,
      ],
      doubles: ['simulated'],
    },
    {
      title: 'pvesm free removes a volume',
      call: `pvesm free "$(conf 312 | sed -n 's/^rootfs: \\([^,]*\\).*/\\1/p')"`,
      effect: [`pvesh get /nodes/pve1/storage/disks/content --vmid 312 ${json}`, /^\[\]$/m],
      doubles: ['simulated'],
    },
    {
      title: 'a failed pct restore leaves no configuration',
      given: 'break_backup 310',
      call: 'pct restore 314 "$(backup_of 310)" --rootfs disks:1',
      exit: 'nonzero',
      effect: ['conf 314', /^absent$/m],
      doubles: ['simulated'],
    },
    {
      title: 'a failed qm create --archive leaves at most a configuration without disks or tags',
      given: 'break_backup 311',
      call: 'qm create 315 --archive "$(backup_of 311)" --storage disks --unique 1 --tags restored',
      exit: 'nonzero',
      effect: ['conf 315', /^(?:absent\n|(?:lock: create\n|memory: 128\n)*\n*)$/],
      doubles: ['simulated'],
    },
  ],
}
