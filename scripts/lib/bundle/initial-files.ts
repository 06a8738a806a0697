import { initialFilesFolder } from '../../../renderers/shared/model/application.ts'
import type { HostConfigBundle } from './rendering.ts'

/** Whether an application lists this path of the host under `initial`, so that the file there belongs to the application. */
export function isInitialFile(bundle: HostConfigBundle | undefined, path: string): boolean {
  return (bundle?.parts ?? []).some(({ application, files }) => {
    if (application === undefined || !path.startsWith(`${application.path}/`)) return false

    const source = initialFilesFolder(application.name) + path.slice(application.path.length)
    return files.some((file) => file.path === source)
  })
}
