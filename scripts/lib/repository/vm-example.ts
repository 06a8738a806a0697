/** The example VM of a new lab. Like the example container, it is commented out. */
import { chooseLabDebianRelease, type InitWizardAnswers } from './answers.ts'
import { findFreeExampleVmid } from './guest-example.ts'

export const exampleVmPath = 'guests/docker.yaml'

/** `schema` is the relative path to lab.schema.json. */
export function formatExampleVm(answers: InitWizardAnswers, address: string, network: string, schema: string): string {
  const { nodes, storage, shape } = answers
  const storages = [...(storage === undefined ? [] : [storage]), ...(nodes[0]?.storages ?? [])]
  const files = storages.find(({ content }) => content.includes('vztmpl'))?.id ?? 'local'
  const image = `debian-${chooseLabDebianRelease(answers)}-genericcloud-amd64.qcow2`
  const lanNote =
    "# Make sure that no other device has its address, and that your router's DHCP range does not include it.\n"
  return `# yaml-language-server: $schema=${schema}#/$defs/guest
# An example VM. The file name is the guest's name.
${shape === 'lan' ? lanNote : ''}# It needs a cloud image from https://cloud.debian.org/images/cloud/. Upload the image to the storage "${files}" under "Import",
# or have the node download it, with a dated URL and its published checksum:  image: { url: URL, sha512: CHECKSUM }
# For an Ubuntu image add "os: ubuntu". For a system that quorate must not log in to, add "os: other".
# To have the next deployment create the VM, uncomment the settings below, then run: npx --no-install quorate check
#
# type: vm
# vmid: ${findFreeExampleVmid(answers, findFreeExampleVmid(answers) + 1)}
# node: ${nodes[0]?.name}
# memory: 2GiB
# addresses:
#   ${network}: ${address}
# create:
#   image: ${files}:import/${image}
#   disk: 16GiB
#   cores: 2
`
}
