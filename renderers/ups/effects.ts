import { defineEffect, setDifference, type Lab, type LabEffect } from '../renderer.ts'
import { listFedNodes } from './definition.ts'

const shutdownAdded = defineEffect('ups-shutdown-added', 'info', 'Enables the shutdown on battery for', 'nodes')
const shutdownRemoved = defineEffect(
  'ups-shutdown-removed',
  'unprotected',
  'Disables the shutdown on battery for',
  'nodes',
)

export function describeUpsEffects(before: Lab, after: Lab): readonly LabEffect[] {
  const [fedBefore, fedAfter] = [listFedNames(before), listFedNames(after)]
  return [
    ...setDifference(fedAfter, fedBefore).map((node) =>
      shutdownAdded(node, 'The node and its guests are shut down before the battery of the UPS is empty.'),
    ),
    ...setDifference(fedBefore, fedAfter)
      .filter((node) => Object.hasOwn(after.hosts, node))
      .map((node) => shutdownRemoved(node, 'The node and its guests keep running until they lose power.')),
  ]
}

function listFedNames(lab: Lab): readonly string[] {
  return listFedNodes(lab).map(({ name }) => name)
}
