import type { DebianRelease } from '../../../renderers/shared/model/lab.ts'

export const debianCodenames: Readonly<Record<DebianRelease, string>> = { 12: 'bookworm', 13: 'trixie' }
