/** Builds parts, files and probes with their usual values. */
import type { Part } from '../../renderer.ts'
import type { ManagedFile } from './managed-file.ts'
import type { Probe } from './group.ts'

type WithOptional<T, Keys extends keyof T> = Omit<T, Keys> & Partial<Pick<T, Keys>>

export function definePart(part: WithOptional<Part, 'reach' | 'needs' | 'check' | 'probe'>): Part {
  return { reach: 'host', needs: { packages: {}, directories: [] }, check: [], probe: [], ...part }
}

/** `onChange` has no default, because a plan is unsafe if it does not know what a change interrupts. */
export function defineFile(file: WithOptional<ManagedFile, 'mode' | 'owner' | 'store'>): ManagedFile {
  return { mode: '0644', owner: 'root:root', store: 'disk', ...file }
}

export function defineProbe(probe: WithOptional<Probe, 'exit' | 'withinSeconds'>): Probe {
  return { exit: [0], withinSeconds: 0, ...probe }
}
