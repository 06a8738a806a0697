/** Commands that leave a word in the file /trace of a simulated host, and a service that has one of every kind. */
import { noEffect, serviceLabPath, type Probe, type Renderer } from '../../../renderers/renderer.ts'
import { defineFile, definePart, defineProbe } from '../../../renderers/shared/model/defaults.ts'
import { renderLab } from '../../../scripts/lib/bundle/render.ts'
import { buildBareLab } from './small-lab.ts'

export function traceCommand(word: string): readonly string[] {
  return ['/bin/sh', '-c', `echo ${word} >>"\${QUORATE_ROOT:?}/trace"; echo fine`]
}

export function traceProbe(word: string): Probe {
  return defineProbe({ title: `${word} is traced`, run: traceCommand(word) })
}

/** Another `release` changes only the command of the task's status, and needs a manual step. */
export function createTracedService() {
  const effect = { ...noEffect, acts: [{ run: traceCommand('action') }] }
  const file = defineFile({ path: '/etc/mill', text: ['on\n'], from: [serviceLabPath('mill')], onChange: effect })
  const task = { title: 'grinding', run: traceCommand('task'), retry: traceCommand('task'), help: 'wait' }
  const member = { id: 'mill@n1', host: 'n1', votes: 1, needs: [], provides: [], up: [traceProbe('up')] }
  const agreement = { title: 'the word', run: traceCommand('agree'), pick: 'fine', across: 'same' } as const

  const renderer: Renderer<string> = {
    service: 'mill',
    version: 1,
    schema: {},
    problems: () => [],
    settings: ({ services }) => ({ n1: services['mill'] as string }),
    parts: (_host, release) => [
      definePart({
        id: 'mill',
        layer: 1,
        files: [file],
        onRemove: effect,
        needs: { packages: {}, directories: [] },
        check: [traceProbe('check')],
        probe: [traceProbe('probe')],
        risk: { id: 'mill', what: 'it may jam', unless: traceProbe('risk') },
        task: { ...task, status: traceCommand(`status-${release}`) },
      }),
    ],
    groups: () => [{ id: 'yard', kind: 'pool', minimum: 0, soakSeconds: 0, members: [member], agree: [agreement] }],
    transition(before, after) {
      if (before['n1'] === undefined || before['n1'] === after['n1']) return { kind: 'rolling' }
      return { kind: 'by-hand', why: 'a new release', manual: 'Convert it.', done: traceProbe('done'), rest: 'goes-on' }
    },
  }
  const render = (release: string) =>
    renderLab({ ...buildBareLab(['n1']), services: { mill: release } }, [renderer], {}).rendering
  return { renderer, render }
}
