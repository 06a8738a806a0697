/**
 * build.js imports this file by its path instead of importing from renderers/ directly. The type checker then notices
 * if the template compiler is renamed or moved.
 */
export { compileTemplateModule as compileTemplate } from '../../renderers/shared/templates/template.ts'
