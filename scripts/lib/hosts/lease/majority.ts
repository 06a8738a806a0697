/** The lock needs a majority of all nodes, including those that count as down. Pure. */
import type { LabRendering } from '../../bundle/rendering.ts'

export function majorityCount(nodeCount: number): number {
  return Math.floor(nodeCount / 2) + 1
}

export function canLockWithout({ hosts }: LabRendering, down: readonly string[]): boolean {
  const nodes = Object.values(hosts).filter(({ kind }) => kind === 'node')
  return nodes.length === 0 || nodes.filter(({ host }) => !down.includes(host)).length >= majorityCount(nodes.length)
}
