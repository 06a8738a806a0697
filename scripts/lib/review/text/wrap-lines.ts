export * from '../../wrap-lines.ts'
