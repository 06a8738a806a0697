/** The shell functions that tell what an application's data is, and their input. */
import { unique } from '../collections.ts'
import type { Application, ApplicationMount } from '../model/application.ts'
import data from './data.sh'
import images from './images.sh'
import mounts from './mounts.sh'

/** Defines `describe_data`, which data.sh documents. */
export const describeDataScript: string = [images, mounts, data].map(({ text }) => text).join('')

/** Lines of the form "KEY VALUE". The declared mounts add those that no container has yet. */
export function renderDataRequest({ project, path, services, save }: Application): readonly string[] {
  const writable = services.flatMap(({ name, mounts: all }) =>
    all.filter(({ isWritable }) => isWritable).map((mount) => ({ service: name, mount })),
  )
  return [
    `project ${project}`,
    `path ${path}`,
    ...services.map(({ name, image }) => `service ${name} ${image}`),
    ...unique(writable.flatMap(({ service, mount }) => renderMount(service, mount))),
    ...(save === undefined ? [] : ['saves listed', ...save.map((selector) => `save ${selector}`)]),
  ]
}

function renderMount(service: string, { kind, source, target, backing }: ApplicationMount): readonly string[] {
  if (kind === 'external') return [`external ${source}`]
  const isUsable = kind !== 'anonymous' && !/\p{Cc}|\$\{/u.test(source + target)
  const declare = (type: string, place: string) => [`mounts ${[type, place, service, target].join('\t')}`]
  if (!isUsable) return []
  if (backing === undefined) return declare(kind, source)
  return backing.kind === 'folder' ? declare('bind', backing.path) : []
}
