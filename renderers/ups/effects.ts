import { defineEffect, setDifference, type Lab, type LabEffect } from '../renderer.ts'
import { listFedNodes, upsDefinition } from './definition.ts'

const shutdownAdded = defineEffect('ups-shutdown-added', 'info', 'Enables the shutdown on battery for', 'nodes')
const shutdownRemoved = defineEffect(
  'ups-shutdown-removed',
  'unprotected',
  'Disables the shutdown on battery for',
  'nodes',
)
const sourceChanged = defineEffect('ups-source-changed', 'info', 'Reads the state of the UPS from', 'servers')

export function describeUpsEffects(before: Lab, after: Lab): readonly LabEffect[] {
  const [fedBefore, fedAfter] = [listFedNames(before), listFedNames(after)]
  const [sourceBefore, source] = [nameSource(before), nameSource(after)]
  return [
    ...(sourceBefore === undefined || source === undefined || source === sourceBefore
      ? []
      : [sourceChanged(source, `The nodes ask ${source} about the UPS, instead of ${sourceBefore}.`)]),
    ...setDifference(fedAfter, fedBefore).map((node) =>
      shutdownAdded(node, `${node} and its guests are shut down before the battery of the UPS is empty.`),
    ),
    ...setDifference(fedBefore, fedAfter)
      .filter((node) => Object.hasOwn(after.hosts, node))
      .map((node) => shutdownRemoved(node, `${node} and its guests keep running until they lose power.`)),
  ]
}

function nameSource(lab: Lab): string | undefined {
  const ups = upsDefinition(lab)
  return ups?.host ?? ups?.server?.address
}

function listFedNames(lab: Lab): readonly string[] {
  return listFedNodes(lab).map(({ name }) => name)
}
