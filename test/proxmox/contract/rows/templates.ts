import { shippedDoubles, type ContractSection } from '../row.ts'

const name = 'debian-12-standard_12.12-1_$(dpkg --print-architecture).tar.zst'

export const templates: ContractSection = {
  name: 'templates',
  nodes: 'one',
  given: 'storages; provide_images; refuse_downloads',
  rows: [
    {
      title: 'pveam list prints a header, and volume IDs in the first column',
      call: 'pveam list local',
      stdout: /^NAME +SIZE *\n(?:local:vztmpl\/\S+ +[\d.]+MB\n)+$/,
      doubles: shippedDoubles,
    },
    {
      title: 'pveam list has the archives in template/cache below the path of the storage, but no unfinished download',
      given: 'for name in a_1.tar.zst b_1.tar.zst.tmp_dwnl.1; do : | write "$R/var/lib/vz/template/cache/$name"; done',
      call: 'pveam list local',
      stdout: /^(?![^]*b_1)[^]*^local:vztmpl\/a_1\.tar\.zst /m,
      doubles: shippedDoubles,
    },
    {
      title: 'the content of a storage has its templates, unless it is asked for a VMID',
      call: 'pvesh get /nodes/pve1/storage/local/content --output-format json',
      json: { volid: /^local:vztmpl\//, content: 'vztmpl' },
      effect: ['pvesh get /nodes/pve1/storage/local/content --vmid 399 --output-format json', /^(?![^]*vztmpl)\[/],
      doubles: shippedDoubles,
    },
    {
      title: 'a template has a size',
      call: 'pvesh get "/nodes/pve1/storage/local/content/$template" --output-format json',
      json: { size: Number },
      doubles: shippedDoubles,
    },
    {
      title: 'asking for a file that does not exist is an error',
      call: 'pvesh get /nodes/pve1/storage/local/content/local:vztmpl/none.tar.zst --output-format json',
      exit: 'nonzero',
      stderr: /volume_size_info on 'local:vztmpl\/none.tar.zst' failed/,
      doubles: ['simulated'],
      except: { rehearsal: 'it has every file' },
    },
    {
      title: 'pct create fails for a storage without the content type rootdir',
      call: 'pct create 398 "$template" --rootfs local:1',
      exit: 'nonzero',
      stderr: /storage 'local' does not support container directories/,
      doubles: ['simulated'],
      except: { rehearsal: 'its storages take everything' },
    },
    {
      title: 'qm create fails for a storage without the content type images',
      call: 'qm create 398 --scsi0 local:1',
      exit: 'nonzero',
      stderr: /storage 'local' does not support vm images/,
      doubles: ['simulated'],
      except: { rehearsal: 'its storages take everything' },
    },
    {
      title: 'pveam list fails for an unknown storage',
      call: 'pveam list nowhere',
      exit: 'nonzero',
      stderr: /storage 'nowhere' does not exist/,
      doubles: shippedDoubles,
    },
    {
      title: 'pveam update exits 0 if it fails',
      call: 'pveam update',
      stderr: /^update failed - see \/var\/log\/pveam.log for details$/m,
      doubles: shippedDoubles,
    },
    {
      title: 'pveam available prints the section, the template and the architecture',
      call: 'pveam available --section system',
      stdout: /^system +debian-12-standard_12\.12-1_(\w+)\.tar\.zst +\1 *$/m,
      doubles: shippedDoubles,
    },
    {
      title: 'pveam download exits 0 if its task fails',
      call: `pveam download local "${name}"`,
      stderr: /download failed/,
      effect: ['ls "$R/var/lib/vz/template/cache"', /^(?![^]*debian-12)/],
      doubles: shippedDoubles,
    },
    {
      title: 'pveam download fails for an unknown template',
      call: 'pveam download local nothing_1_amd64.tar.zst',
      exit: 'nonzero',
      stderr: /no such template/,
      doubles: shippedDoubles,
    },
    {
      title: 'pveam download stores the template under its own name',
      given: 'serve_templates',
      call: `pveam download local "${name}"`,
      effect: ['ls "$R/var/lib/vz/template/cache"', /^debian-12-standard_12\.12-1_\w+\.tar\.zst$/m],
      doubles: shippedDoubles,
    },
  ],
}
