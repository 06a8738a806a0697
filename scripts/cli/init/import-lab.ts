/** The part of `quorate init --import` that talks to the user: the servers, the age key and the report. */
import { listNodes, type Renderer } from '../../../renderers/renderer.ts'
import { findStorageForContent } from '../../../renderers/shared/guests/storage-servers.ts'
import { pluralize } from '../../../renderers/shared/words.ts'
import {
  chooseExampleGuestAddress,
  exampleGuestPath,
  hasExampleContainer,
} from '../../lib/repository/example-guests.ts'
import type { ImportAnswers } from '../../lib/repository/collect-answers.ts'
import {
  generateImportedLabFiles,
  importServers,
  locateImportedExamples,
  type ImportedServers,
} from '../../lib/repository/import-servers.ts'
import type { ServerLoginRequest } from '../../lib/repository/server-facts/verify-servers.ts'
import {
  buildImportJsonOutput,
  formatImportFindings,
  isImportedLabDeployable,
  type ImportJsonOutput,
} from '../../lib/review/text/import-text.ts'
import type { RedactingTerminal } from '../redacting-terminal.ts'
import { findOrOfferAgeKey } from '../set-up-age-key.ts'
import { printWarning } from '../print-result.ts'

export interface ImportedLab {
  /** By path relative to the lab's folder. */
  readonly files: Readonly<Record<string, string>>
  readonly recipients: readonly string[]
  /** Its paths are relative to the new repository. */
  readonly report: ImportJsonOutput
  readonly isDeployable: boolean
  readonly description: string
}

/** Writes nothing, except an age key if the user agrees. Afterwards, the terminal masks the servers' secrets. */
export async function importLab(
  request: ServerLoginRequest,
  answers: ImportAnswers,
  renderers: readonly Renderer[],
  terminal: RedactingTerminal,
): Promise<ImportedLab> {
  const imported = await importServers(request, answers, renderers)
  terminal.maskSecrets(imported.inventory.seenSecrets)
  for (const name of listPossibleGuests(imported))
    printWarning(terminal, `${name} is imported as a node, because Proxmox VE has no guest with that host name`)

  const needsKey = answers.recipients.length === 0 && imported.inventory.secrets.length > 0
  const ownKey = needsKey ? await findOrOfferAgeKey(request.ask, terminal) : null
  const recipients = ownKey === null ? answers.recipients : [ownKey]
  const { files, inventory, secrets } = await generateImportedLabFiles(imported, recipients)

  const report = buildImportJsonOutput('lab', inventory, secrets)
  const description = `${formatImportFindings(report, terminal.colour)}${describeLab(imported, hasExampleContainer(files))}`
  return { files, recipients, report, isDeployable: isImportedLabDeployable(report), description }
}

/** The nodes without Proxmox VE, in a lab whose other nodes have it. */
function listPossibleGuests({ inventory: { definition } }: ImportedServers): readonly string[] {
  const nodes = definition.lab === null ? [] : listNodes(definition.lab)
  const others = nodes.filter(({ platform }) => platform !== 'proxmox')
  return others.length === nodes.length ? [] : others.map(({ name }) => name)
}

function describeLab(imported: ImportedServers, hasExampleGuest: boolean): string {
  const { definition, lan } = imported.inventory
  if (definition.lab === null) return ''
  const hosts = Object.values(definition.lab.hosts)
  const nodes = hosts.filter(({ kind }) => kind === 'node').map(({ name }) => name)
  const guests = pluralize(hosts.length - nodes.length, 'guest')
  const lines = [`The lab has ${pluralize(nodes.length, 'node')} (${nodes.join(', ')}), ${guests}, and these networks:`]
  for (const { name, subnets, gateway = [], router } of Object.values(definition.lab.networks)) {
    const gateways = [...gateway, ...router].map((ip) => `gateway ${ip}`)
    lines.push(`  ${name}: ${[...subnets, ...gateways].join(', ') || 'no common subnet'}`)
  }
  const site = locateImportedExamples(imported)
  if (hasExampleGuest && site !== null) {
    const storage = findStorageForContent(definition.lab, site.nodes[0]!.name, 'rootdir')
    const disk = storage === undefined ? 'but no storage takes its disk' : `and the storage ${storage}`
    lines.push(`The example guest in lab/${exampleGuestPath} uses ${chooseExampleGuestAddress(site)}, ${disk}.`)
  } else if (lan === null) lines.push('The lab has no example guest, because its nodes are not on one private LAN.')
  else if (site === null) lines.push(`The lab has no example guest, because no guest can be created in "${lan}".`)
  else lines.push('The lab has no example container, because the name "wiki" or every address is taken.')
  return `\n${lines.join('\n')}\n`
}
