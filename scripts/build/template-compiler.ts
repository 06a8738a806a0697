/** build.js imports this file by its path. Going through it lets the type checker follow a rename in renderers/. */
export { compileTemplateModule as compileTemplate } from '../../renderers/shared/templates/template.ts'
