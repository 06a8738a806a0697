export { sanitizeForDisplay, showValue } from '../../../renderers/shared/display-value.ts'
