/**
 * A renderer for synthetic labs that gives each cell its own quorum. The corosync renderer supports only one cluster
 * per lab, so it cannot model many cells. This renderer provides what the planner needs and configures no real daemon.
 */
import {
  networkAttachmentId,
  serviceDefinition,
  serviceLabPath,
  type Lab,
  type PerHost,
  type Renderer,
} from '../../../renderers/renderer.ts'
import { definePart, defineFile } from '../../../renderers/shared/model/defaults.ts'
import { layers } from '../../../renderers/shared/model/part.ts'

type CellSettings = { readonly cell: string; readonly network: string; readonly hosts: readonly string[] }

type CellsService = Readonly<Record<string, { readonly network: string; readonly hosts: readonly string[] }>>

export const benchmarkQuorumCellsRenderer: Renderer<CellSettings> = {
  service: 'cells',
  version: 1,
  schema: {
    title: 'cells',
    description: 'The hosts that form a quorum, by cell.',
    type: 'object',
    additionalProperties: {
      type: 'object',
      description: 'One cell.',
      additionalProperties: false,
      required: ['network', 'hosts'],
      properties: {
        network: { title: 'Network', description: 'The network that carries the votes.', type: 'string' },
        hosts: {
          title: 'Hosts',
          description: 'The members of the cell.',
          type: 'array',
          items: { type: 'string', description: 'A host.' },
        },
      },
    },
  },
  problems: () => [],
  settings,
  parts: (host, { cell, hosts }) => [
    definePart({
      id: 'cells',
      layer: layers.clusterMembership,
      files: [
        defineFile({
          path: '/etc/cells/members.conf',
          text: [`cell ${cell}\n${hosts.map((member) => `member ${member}\n`).join('')}`],
          from: [serviceLabPath('cells', cell)],
          onChange: {
            acts: [{ unit: 'cells.service', do: 'restart' }],
            interrupts: [`cells.${cell}@${host}`],
            maxSeconds: 5,
          },
        }),
      ],
      onRemove: { acts: [], interrupts: [`cells.${cell}@${host}`], maxSeconds: 5 },
    }),
  ],
  groups: (all) =>
    [...new Map(Object.values(all).map((cellSettings) => [cellSettings.cell, cellSettings]))].map(([, cellSettings]) =>
      quorumGroup(cellSettings),
    ),
  transition: () => ({ kind: 'rolling' }),
}

function settings(lab: Lab): PerHost<CellSettings> {
  const cells = Object.entries(serviceDefinition<CellsService>(lab, 'cells') ?? {})
  return Object.fromEntries(
    cells.flatMap(([cell, { network, hosts }]) => hosts.map((host) => [host, { cell, network, hosts }] as const)),
  )
}

function quorumGroup({ cell, network, hosts }: CellSettings) {
  return {
    id: `cells.${cell}`,
    kind: 'quorum' as const,
    minimum: Math.floor(hosts.length / 2) + 1,
    soakSeconds: 15,
    members: hosts.map((host) => ({
      id: `cells.${cell}@${host}`,
      host,
      votes: 1,
      needs: [[networkAttachmentId(network, host)]],
      provides: [],
      up: [],
    })),
    agree: [],
  }
}
